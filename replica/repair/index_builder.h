// Builds the secondary indexes of a shard's partitions in the background
// (partition/secondary_indexes.h), and deletes the entries of dropped ones.
//
// A pass builds all unfinished indexes of one bucket, in these phases:
//
//   sweep    deletes the entries that no partition keeps
//   count    counts the bucket's keys, to tell the progress
//   keys     indexes the documents in the key index
//   orphans  indexes those that are not in it, because their root has not come
//
// Each step is a turn of its own, and reads on a reader thread. Any change of
// the indexes, and a failed turn, end the pass; the next one goes on from what
// the partitions have recorded.
#ifndef DOVETAIL_REPLICA_REPAIR_INDEX_BUILDER_H_
#define DOVETAIL_REPLICA_REPAIR_INDEX_BUILDER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"
#include "replica/store/field_index.h"

namespace dovetail::replica {

class IndexBuilder final : public ShardPart {
 public:
  // `core` must outlive it.
  explicit IndexBuilder(ShardCore& core) : core_(core) {}

  void Open();
  // To ShardCore::indexes. Until the first call, partitions keep theirs.
  void Define();
  // After the commit of each turn, also if it has failed.
  void OnTurnEnded() {
    for (const PartitionId id : core_.touched) NoteChange(core_.Get(id));
    if (turn_matters_) AfterCommit();
  }

  void Round(Now now) override;
  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override { return next_step_; }
  void OnTurnFailed(const FailedTurn& why) override;

 private:
  enum class Phase : uint8_t { kSweep, kCount, kKeys, kOrphans };
  struct Pass {
    std::string bucket;
    std::set<PartitionId> partitions;  // none: it only sweeps
    Phase phase = Phase::kSweep;
    std::vector<KeyRange> ranges = {};  // what is left of the phase
    std::string first_key = {};
    uint64_t keys = 0;
    uint64_t keys_done = 0;
    uint64_t steps = 0;
    std::vector<crdt::ObjectId> orphans = {};
  };
  struct Slice {
    std::vector<KeyRange> left;
    uint64_t keys = 0;
    uint64_t keys_before = 0;  // of those, before Pass::first_key
    std::vector<std::pair<PartitionId, std::string>> entries = {};
    std::vector<std::pair<PartitionId, crdt::ObjectId>> documents = {};
  };
  class SliceReader;

  void NoteChange(Partition& partition) {
    if (partition.rows().objects().indexes().TakeChanged()) Cancel();
  }
  void Cancel();
  void AfterCommit();
  void Publish();
  bool MayBuild(PartitionId partition) const;
  // Whether the pass is still valid.
  bool CheckPass();
  std::optional<Pass> NextPass();
  std::vector<KeyRange> RangesToSweep() const;
  void Step();
  absl::Status Apply(Slice slice);
  void NextPhase();
  absl::Status IndexOrphans();
  absl::Status IndexDocument(PartitionId id, const crdt::ObjectId& object);
  void Advance(const std::optional<std::string>& next);

  ShardCore& core_;
  bool defined_ = false;
  std::map<IndexId, uint32_t> published_;
  bool redefine_ = false;  // after a failed turn
  bool sweep_due_ = false;
  std::optional<Pass> pass_;
  uint64_t attempt_ = 0;
  bool reading_ = false;
  bool turn_matters_ = false;
  bool idle_ = true;  // nothing was left to do, and nothing has changed since
  absl::Duration next_step_ = absl::InfiniteDuration();
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_INDEX_BUILDER_H_
