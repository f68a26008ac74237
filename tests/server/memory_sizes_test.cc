#include <doctest/doctest.h>

#include <cstdint>

#include "src/server/settings/config.h"
#include "src/server/system/memory.h"

namespace dovetail::server {
namespace {

uint64_t CachesMb(const Config& config) {
  return uint64_t{config.block_cache_mb} + config.row_cache_mb +
         config.memtables_mb;
}

TEST_CASE("Memory: caches follow the machine, and leave room for requests") {
  for (const uint64_t mb : {192, 256, 2 << 10, 64 << 10, 1 << 20}) {
    for (const uint32_t block_cache_mb : {0, 16, 4096}) {
      CAPTURE(mb);
      CAPTURE(block_cache_mb);
      Config config;
      config.block_cache_mb = block_cache_mb;
      REQUIRE(SizeMemory(config, mb << 20).ok());
      CHECK(config.memory_budget_mb == mb * 3 / 4);
      CHECK(CachesMb(config) + 48 <= config.memory_budget_mb);
      CHECK(config.caches_reduced == (block_cache_mb > mb));
      if (config.caches_reduced) continue;
      CHECK(config.block_cache_mb ==
            (block_cache_mb == 0 ? mb / 8 : block_cache_mb));
    }
  }
  Config config;
  CHECK(absl::IsInvalidArgument(SizeMemory(config, 100 << 20)));
}

TEST_CASE("Memory: the least budgets of earlier releases are still accepted") {
  for (const uint32_t block_cache_mb : {8, 128, 20'000}) {
    Config config;
    config.block_cache_mb = block_cache_mb;
    config.memory_budget_mb = block_cache_mb + 64 + 512;
    REQUIRE(SizeMemory(config, uint64_t{64} << 30).ok());
    CHECK(config.block_cache_mb == block_cache_mb);
    CHECK(CachesMb(config) < config.memory_budget_mb);
  }
}

}  // namespace
}  // namespace dovetail::server
