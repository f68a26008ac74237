#include "src/server/system/memory.h"

#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "src/files/files.h"
#include "src/server/settings/config.h"
#include "src/server/system/cgroup.h"

// Of jemalloc, which builds for sanitizers go without.
extern "C" __attribute__((weak)) int mallctl(const char* name, void* old_value,
                                             size_t* old_size, void* new_value,
                                             size_t new_size);

namespace dovetail::server {
namespace {

constexpr uint64_t kMachineMbMin = 192;
constexpr uint64_t kMachineMbIfUnknown = 1024;

struct CacheShare {
  uint32_t& mb;
  uint64_t wanted;
  uint64_t least;
};

uint64_t Resident() {
  const auto pages = files::ReadFile("/proc/self/statm");
  if (!pages.ok()) return 0;
  const std::vector<absl::string_view> numbers = absl::StrSplit(*pages, ' ');
  uint64_t resident = 0;
  if (numbers.size() < 2 || !absl::SimpleAtoi(numbers[1], &resident)) return 0;
  return resident * static_cast<uint64_t>(::sysconf(_SC_PAGESIZE));
}

// The limit of the cgroup that this process is in, or of one around it.
// 0: none.
uint64_t CgroupLimit() {
  uint64_t least = 0;
  std::vector<std::string> limits = ReadOfCgroups("memory.max");
  // Above this one, the kernel throttles the process without end.
  for (std::string& text : ReadOfCgroups("memory.high"))
    limits.push_back(std::move(text));
  if (limits.empty()) limits = ReadOfCgroups("memory.limit_in_bytes", "memory");
  for (const std::string& text : limits) {
    uint64_t bytes = 0;  // "max" is no number
    if (absl::SimpleAtoi(text, &bytes)) {
      least = least == 0 ? bytes : std::min(least, bytes);
    }
  }
  return least;
}

}  // namespace

uint64_t MemoryInUse() {
  uint64_t epoch = 1;  // refreshes the numbers
  size_t allocated = 0;
  size_t size = sizeof(allocated);
  if (mallctl == nullptr ||
      mallctl("epoch", nullptr, nullptr, &epoch, sizeof(epoch)) != 0 ||
      mallctl("stats.allocated", &allocated, &size, nullptr, 0) != 0) {
    return Resident();
  }
  return allocated;
}

uint64_t MemoryOfMachine() {
  const long pages = ::sysconf(_SC_PHYS_PAGES);
  const long page = ::sysconf(_SC_PAGESIZE);
  if (pages <= 0 || page <= 0) return 0;
  const uint64_t all =
      static_cast<uint64_t>(pages) * static_cast<uint64_t>(page);
  const uint64_t limit = CgroupLimit();
  return limit == 0 ? all : std::min(all, limit);
}

absl::Status SizeMemory(Config& config, uint64_t machine_bytes) {
  const uint64_t machine =
      machine_bytes == 0 ? kMachineMbIfUnknown : machine_bytes >> 20;
  if (machine < kMachineMbMin) {
    return absl::InvalidArgumentError(
        absl::StrCat("this process is limited to ", machine,
                     " MiB of memory; a node needs at least ", kMachineMbMin));
  }
  const bool has_budget = config.memory_budget_mb > 0;
  const uint64_t budget =
      has_budget ? config.memory_budget_mb : machine * 3 / 4;
  const uint64_t memory = std::min(machine, budget * 4 / 3);
  // The rest is for requests and connections.
  const uint64_t for_caches = budget - std::min<uint64_t>(256, budget / 3);
  // Most memory is left to the page cache, which holds compressed blocks.
  CacheShare caches[] = {
      {config.block_cache_mb, memory / 8, 8},
      {config.row_cache_mb, memory / 32, 1},
      {config.memtables_mb,
       std::min(memory / 4, std::clamp<uint64_t>(memory / 64, 512, 2048)), 48}};
  uint64_t needed = 0;
  for (const CacheShare& cache : caches)
    needed += cache.mb > 0 ? cache.mb : cache.least;
  if (needed > for_caches && has_budget) {
    return Wrong(
        "memory_budget_mb",
        absl::StrCat(budget, " is too low: it leaves ", for_caches,
                     " MiB for caches and memtables, which need ", needed));
  }
  config.caches_reduced |= needed > for_caches;
  uint64_t spare = for_caches;
  uint64_t wanted = 0;  // above the least
  for (CacheShare& cache : caches) {
    if (cache.mb > 0) cache.wanted = cache.mb;
    if (cache.mb > 0 && needed <= for_caches) cache.least = cache.mb;
    spare -= cache.least;
    wanted += cache.wanted - cache.least;
  }
  for (CacheShare& cache : caches) {
    cache.mb = static_cast<uint32_t>(
        wanted <= spare
            ? cache.wanted
            : cache.least + (cache.wanted - cache.least) * spare / wanted);
  }
  config.memory_budget_mb = static_cast<uint32_t>(budget);
  if (config.journal_mb == 0)
    config.journal_mb =
        static_cast<uint32_t>(std::min<uint64_t>(32, memory / 32));
  if (config.disk_reserve_mb == 0) config.disk_reserve_mb = config.memtables_mb;
  return absl::OkStatus();
}

}  // namespace dovetail::server
