// Rebuilds derived data from the rows, after a table of it was lost. Reads and
// writes go on meanwhile.
//
// The key index and the expiry index are rebuilt by a pass over the rows, which
// is recorded before the table is dropped and resumes after a restart. Listings
// are left to other owners during a pass for the key index. Stale entries that
// reappear from under the table are removed by the scrub and the reaper.
//
// Order trees and pieces are only invalidated here, and rebuilt on demand. So
// are secondary indexes, for index_builder.h.
#ifndef DOVETAIL_REPLICA_REPAIR_INDEX_REBUILD_H_
#define DOVETAIL_REPLICA_REPAIR_INDEX_REBUILD_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class IndexRebuild final : public ShardPart {
 public:
  explicit IndexRebuild(ShardCore& core) : core_(core) {}

  absl::Status Open();
  // The turn must be fsynced before the table is dropped.
  void OnDamaged(const DamagedTable& table);
  void OnDropped(const DamagedTable& table);

  void Round(Now now) override;
  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override { return next_slice_; }
  void OnTurnFailed(const FailedTurn& why) override;

 private:
  struct Pass {
    KeyRanges index;  // what is lost of the key index
    bool expiry = false;
    std::string next_row;
    std::string committed_row;  // `next_row` before the last slice
    bool at_end = false;
  };
  struct Slice {
    std::vector<crdt::ObjectId> objects;  // whose entries may be lost
    std::string next;                     // empty: the partition has ended
  };
  absl::Status Load(Partition& partition);
  void Save(Partition& partition, const Pass& pass);
  void InvalidateOrders(Partition& partition);
  static absl::StatusOr<Slice> Read(Storage& storage, const KeyRange& rows,
                                    uint64_t count, const Pass& pass);
  absl::Status Write(Partition& partition, const absl::StatusOr<Slice>& slice);
  void CancelSlice();
  void Finish(Partition& partition);

  ShardCore& core_;
  std::map<PartitionId, Pass> passes_;
  std::set<uint64_t> awaited_;  // tables
  uint64_t attempt_ = 0;
  bool reading_ = false;
  absl::Duration next_slice_ = absl::InfiniteDuration();
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_INDEX_REBUILD_H_
