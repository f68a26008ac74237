#include "src/server/system/cores.h"

#include <sched.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/numbers.h"
#include "absl/strings/str_split.h"
#include "src/server/system/cgroup.h"

namespace dovetail::server {

uint32_t CoresOfMachine() {
  cpu_set_t allowed;
  // It fails on a machine with more processors than the set has room for.
  uint32_t cores = ::sched_getaffinity(0, sizeof allowed, &allowed) == 0
                       ? static_cast<uint32_t>(CPU_COUNT(&allowed))
                       : std::thread::hardware_concurrency();
  std::vector<std::string> limits = ReadOfCgroups("cpu.max");
  const auto quotas = ReadOfCgroups("cpu.cfs_quota_us", "cpu");
  const auto periods = ReadOfCgroups("cpu.cfs_period_us", "cpu");
  for (size_t i = 0; i < std::min(quotas.size(), periods.size()); ++i)
    limits.push_back(quotas[i] + " " + periods[i]);
  for (const std::string& text : limits) {
    cores = std::min(cores, CoresOfQuota(text).value_or(cores));
  }
  return cores;
}

std::optional<uint32_t> CoresOfQuota(absl::string_view text) {
  const std::pair<absl::string_view, absl::string_view> words =
      absl::StrSplit(text, ' ');
  uint32_t quota = 0;  // "max" is no number
  uint32_t period = 0;
  if (!absl::SimpleAtoi(words.first, &quota) ||
      !absl::SimpleAtoi(words.second, &period) || quota == 0 || period == 0) {
    return std::nullopt;
  }
  return (quota - 1) / period + 1;
}

// The other half is for sockets, RocksDB's threads and the kernel. One thread
// of sockets feeds no more than 8 (docs/decisions.md).
uint32_t ShardsDefault(uint32_t cores) { return std::clamp(cores / 2, 2u, 8u); }

// Without spare cores, handing work to another thread only adds to it.
uint32_t IoThreadsDefault(uint32_t cores) {
  return cores < 8 ? 0 : std::min(cores / 4, 8u);
}

// On Linux each thread has a nice value, and the process that of its first.
bool LetThisThreadGiveWay() {
  const int nice = ::getpriority(PRIO_PROCESS, static_cast<id_t>(::getpid()));
  return ::setpriority(PRIO_PROCESS, static_cast<id_t>(::gettid()), nice + 5) ==
         0;
}

}  // namespace dovetail::server
