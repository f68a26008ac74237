// Memory of the machine and of this process.
#ifndef DOVETAIL_SRC_SERVER_SYSTEM_MEMORY_H_
#define DOVETAIL_SRC_SERVER_SYSTEM_MEMORY_H_

#include <cstdint>

#include "absl/status/status.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

// What the process has allocated, in bytes, without what is merely kept for the
// next allocation. Some 100 µs.
uint64_t MemoryInUse();

// Of the machine, or what its cgroup allows if that is less. 0: unknown.
uint64_t MemoryOfMachine();

// Sets the sizes that `config` leaves open, from its memory budget or else the
// machine's memory. Errors: InvalidArgument if the node cannot run in that.
absl::Status SizeMemory(Config& config, uint64_t machine_bytes);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SYSTEM_MEMORY_H_
