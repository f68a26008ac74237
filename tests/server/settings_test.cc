#include "src/server/settings/settings.h"

#include <doctest/doctest.h>

#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/files/files.h"

namespace dovetail::server {
namespace {

TEST_CASE("Settings: docs/reference.md has the default and range of each") {
  const std::string page = files::ReadFile(DOVETAIL_REFERENCE_MD).value();
  for (const Setting& setting : SettingTable()) {
    if (setting.help.empty()) continue;
    const std::string start = absl::StrCat("\n| `", setting.key, "` |");
    CAPTURE(start);
    const size_t at = page.find(start);
    REQUIRE(at != std::string::npos);
    const std::string row = page.substr(at, page.find('\n', at + 1) - at);
    if (!setting.default_value.empty()) {
      CHECK(
          absl::StartsWith(row, start + " `" + setting.default_value + "` |"));
    }
    if (!setting.range.empty()) {
      CHECK(absl::StrContains(row, "| " + setting.range + " |"));
    }
  }
}

TEST_CASE("Settings: each number is accepted within its range only") {
  for (const Setting& setting : SettingTable()) {
    if (setting.range.empty()) continue;
    CAPTURE(setting.help);
    const std::pair<std::string, std::string> ends =
        absl::StrSplit(setting.range, " to ");
    Config config;
    for (const auto& [end, beyond] :
         {std::pair(ends.first, -1), std::pair(ends.second, 1)}) {
      CHECK(Set(config, setting.key, end).ok());
      CHECK_FALSE(
          Set(config, setting.key, absl::StrCat(std::stoll(end) + beyond))
              .ok());
    }
  }
}

TEST_CASE("Settings: defaults and given values reach the options of the node") {
  Config config;
  REQUIRE(Set(config, "shards", "4").ok());
  REQUIRE(Set(config, "row_cache_mb", "64").ok());
  REQUIRE(Set(config, "transfer_yield_ms", "0").ok());
  net::Node::Config node;
  ApplySettings(config, node);
  CHECK(node.host.shards == 4);
  CHECK(node.shard.row_cache_bytes == 16 << 20);
  CHECK(node.shard.transfer_bytes_per_second == 32 << 20);
  CHECK(node.shard.transfer_uses_spare_capacity);
  CHECK(node.shard.transfer_yield_floor == absl::InfiniteDuration());

  REQUIRE(Set(config, "transfer_mb_per_second", "32").ok());
  ApplySettings(config, node);
  CHECK_FALSE(node.shard.transfer_uses_spare_capacity);
}

}  // namespace
}  // namespace dovetail::server
