#include "src/server/memory.h"

#include <unistd.h>

#include <algorithm>
#include <cstddef>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "src/files/files.h"
#include "src/server/cgroup.h"
#include "src/server/config.h"

// Of jemalloc, which builds for sanitizers go without.
extern "C" __attribute__((weak)) int mallctl(const char* name, void* old_value,
                                             size_t* old_size, void* new_value,
                                             size_t new_size);

namespace dovetail::server {
namespace {

constexpr uint64_t kRoomMin = uint64_t{kMemoryForClientsMb} << 20;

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
  for (const std::string& text : ReadOfCgroups("memory.max")) {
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

uint64_t MemoryBudgetDefault(uint64_t machine, uint64_t caches) {
  return std::max(machine / 4 * 3, caches + kRoomMin);
}

}  // namespace dovetail::server
