// Runs the same steps against another store, so that both can be measured side
// by side. Closed loop; each operation in flight has a connection of its own.
//
//   redis   GET; SET and, once that is answered, WAIT 1: two copies, like W = 2
//   etcd    range and put of its JSON gateway, which is slower than its gRPC
//   door    GET and SET at the redis_listen of our nodes, whose SET waits for W
//   http    GET and PUT of a register at their http_listen
#ifndef DOVETAIL_SRC_BENCH_OTHER_STORE_H_
#define DOVETAIL_SRC_BENCH_OTHER_STORE_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/bench/runner.h"
#include "src/bench/workload.h"

namespace dovetail::bench {

enum class OtherStore : uint8_t { kRedis, kEtcd, kDoor, kHttp };

// Errors: InvalidArgument (no such store; it cannot run that).
absl::StatusOr<OtherStore> OtherStoreFor(absl::string_view name,
                                         const Workload& workload,
                                         const RunOptions& options);

// As Runner::Load and Runner::Run. Errors: Unavailable (no connection, or one
// broke or stayed silent); InvalidArgument (an address, or a process).
absl::StatusOr<Report> LoadOther(OtherStore store, const RunOptions& options,
                                 const Workload& workload, uint64_t records);
absl::StatusOr<Report> RunOther(OtherStore store, const RunOptions& options,
                                const Workload& workload, uint64_t records);

}  // namespace dovetail::bench

#endif  // DOVETAIL_SRC_BENCH_OTHER_STORE_H_
