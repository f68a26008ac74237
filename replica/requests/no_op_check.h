// Confirms a write that has changed nothing, before it is acknowledged.
//
// Such a write has no delta, so no replica acknowledges it. But the coordinator
// may be alone in finding nothing to do, because an earlier attempt of the same
// delete was applied only there. So it reads the owners once more. One counts
// if it holds the same, or else once it has the coordinator's events.
#ifndef DOVETAIL_REPLICA_REQUESTS_NO_OP_CHECK_H_
#define DOVETAIL_REPLICA_REQUESTS_NO_OP_CHECK_H_

#include <cstddef>
#include <cstdint>
#include <map>

#include "absl/status/statusor.h"
#include "replica/request.h"
#include "replica/requests/read_coordinator.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class NoOpCheck {
 public:
  struct Write {
    RequestId id{};
    RequestOptions options;  // with the time that is left
    PartitionId partition{};
    WriteRequest request;
    WriteReply reply;
  };

  // The references must outlive it.
  NoOpCheck(ShardCore& core, ReadCoordinator& reads)
      : core_(core), reads_(reads) {}

  // `sequence` names its read, as in ReadCoordinator::ForRemoval.
  void Start(uint64_t sequence, Write write);
  // Replies to the write. False: the read is not one of its own.
  bool OnRead(uint64_t sequence,
              const absl::StatusOr<ReadCoordinator::RemovalRead>& read);
  size_t size() const { return waiting_.size(); }

 private:
  struct Waiting {
    RequestId id{};
    WriteReply reply;
  };

  ShardCore& core_;
  ReadCoordinator& reads_;
  std::map<uint64_t, Waiting> waiting_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_NO_OP_CHECK_H_
