// The processors that this process may use, and the shards that suit them.
#ifndef DOVETAIL_SRC_SERVER_SYSTEM_CORES_H_
#define DOVETAIL_SRC_SERVER_SYSTEM_CORES_H_

#include <cstdint>
#include <optional>

#include "absl/strings/string_view.h"

namespace dovetail::server {

// Those of its affinity, or what its cgroup allows if that is less.
uint32_t CoresOfMachine();

// By the text of a cgroup's cpu.max, rounded up. nullopt: it sets no limit.
std::optional<uint32_t> CoresOfQuota(absl::string_view text);

uint32_t ShardsDefault(uint32_t cores);
uint32_t IoThreadsDefault(uint32_t cores);

// From now on it gets a third of what another thread gets of a busy core.
// False: the system does not allow it.
bool LetThisThreadGiveWay();

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SYSTEM_CORES_H_
