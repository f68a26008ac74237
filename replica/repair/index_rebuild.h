// Rebuilds a range of the index from the rows, after a table of it was lost.
//
// Reads and writes go on meanwhile; only listings are left to other owners. The
// range is recorded in every partition before the table is dropped, so that a
// restart begins the rebuild again. Entries of deleted objects that reappear
// from under the table are removed by the scrub.
#ifndef DOVETAIL_REPLICA_REPAIR_INDEX_REBUILD_H_
#define DOVETAIL_REPLICA_REPAIR_INDEX_REBUILD_H_

#include <cstddef>
#include <cstdint>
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
  void OnDropped(uint64_t table) { awaited_.erase(table); }

  void Round(Now now) override;
  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override { return next_slice_; }
  void OnTurnFailed(const FailedTurn& why) override;

 private:
  struct Slice {
    std::vector<crdt::ObjectId> objects;  // whose entries are in `lost_`
    std::string next;                     // empty: the partition has ended
  };
  static absl::StatusOr<Slice> Read(Storage& storage, const KeyRange& rows,
                                    uint64_t count, const KeyRanges& lost);
  absl::Status Write(Partition& partition, const absl::StatusOr<Slice>& slice);
  void StartOver();
  void Finish();

  ShardCore& core_;
  KeyRanges lost_;
  std::set<uint64_t> awaited_;  // tables
  uint64_t attempt_ = 0;
  size_t partition_ = 0;
  std::string next_row_;
  bool reading_ = false;
  absl::Duration next_slice_ = absl::InfiniteDuration();
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_INDEX_REBUILD_H_
