// Does the reads of a request without its effects, on private copies of the
// rows. It shares nothing with the shard, so it can run on any thread.
#ifndef DOVETAIL_REPLICA_SHARD_DRY_RUN_H_
#define DOVETAIL_REPLICA_SHARD_DRY_RUN_H_

#include <cstdint>
#include <vector>

#include "absl/status/status.h"
#include "crdt/delta.h"
#include "replica/partition/object_rows.h"
#include "replica/protocol/command_request.h"
#include "replica/protocol/follow_message.h"
#include "replica/request.h"

namespace dovetail::replica {

class DryRun {
 public:
  struct Setup {
    const ShardOptions& options;
    PartitionId partition;
    uint32_t partitions;
    uint64_t now_ms;
    size_t work_bytes_max;  // of commands; beyond it, ResourceExhausted
    Pieces::LeafBits uncached_pieces = {};
  };
  // For commands, `storage` must not change meanwhile.
  DryRun(const Setup& setup, Storage& storage);

  // Each stops at the first error.
  absl::Status Run(const crdt::ReadSpec& read);
  absl::Status Run(const std::vector<crdt::Operation>& operations);
  absl::Status Run(const std::vector<crdt::DeltaLeaf>& leaves);
  absl::Status Run(const CommandBatch& batch);
  absl::Status Run(const ListRequest& list);
  // Requires: it asks for a comparison.
  absl::Status Run(const FollowAsk& ask);

  const RowStore& rows() const { return rows_; }

 private:
  // Those that a write to `object` updates.
  absl::Status ReadPieces(const crdt::ObjectId& object);

  Setup setup_;
  Storage& storage_;
  RowStore rows_;
  Pieces pieces_;
  ObjectRows objects_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_DRY_RUN_H_
