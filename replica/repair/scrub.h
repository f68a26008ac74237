// Looking for damage: a slow pass over all rows of a shard that compares them
// with the digest, and a quick one over those of which somebody waits for it.
//
//   found      rows of a digest leaf, or of a piece of one, do not decode or do
//              not add up: what is unreadable is removed, and the place is
//              remembered as lost
//   meanwhile  the partition takes writes and answers no reads
//   mended     an owner whose rows add up says what belongs there, and what
//              only this node's log has is replayed over it (RangeSync); and
//              all of the partition has been looked at, for where there was
//              damage there may be more
//
// A partition in which a reader met damage refuses everything (quarantine)
// until all of it has been looked at; then it goes on as above, by itself.
// Where the disk does not let go of some, its table has to go first
// (lost_tables.h). An owner that held some of a partition when a ring gave it
// the rest has all of it looked at before it says that it is complete
// (filling.h).
#ifndef DOVETAIL_REPLICA_REPAIR_SCRUB_H_
#define DOVETAIL_REPLICA_REPAIR_SCRUB_H_

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>

#include "absl/time/time.h"
#include "replica/measure/transfer_pace.h"
#include "replica/repair/scrub_pace.h"
#include "replica/repair/scrub_reader.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class Scrub final : public ShardPart {
 public:
  explicit Scrub(ShardCore& core)
      : core_(core), pace_(core.options, core.identity.shards) {}

  // Loads the position of the slow pass.
  absl::Status Open();
  // Looks at rows and entries of the index, in slices over the round, as many
  // as ShardOptions::scrub_period needs. Without load, some more
  // (scrub_pace.h).
  void Round(Now now) override;
  // Goes on where somebody waits for it: ShardOptions::look_rows_per_turn, and
  // no faster than data may move.
  void OnTimers(Now now) override;
  void OnRequestTimes(const RequestTimes& times) override;
  absl::Duration next_deadline() const override {
    return std::min(next_look_, next_slice_);
  }
  // Goes on with leaves that became big without pieces.
  void DivideLeaves();
  // The index names `object`: is it there? If not, the entry goes.
  void LookAtEntry(const crdt::ObjectId& object);
  // Looks at everything.
  void All();

 private:
  // A pass over one partition that somebody waits for.
  struct Pass {
    ScrubPlace place;
    uint64_t look = 0;  // Partition::looks() when it began
  };

  // Looks at about `rows` rows from `place` on, and moves that behind them.
  // False if they cannot be read.
  bool Look(Partition& partition, ScrubPlace& place, uint64_t rows,
            bool with_index = true);
  // Looks at so many entries of the index, if that is for this shard to do.
  void LookAtIndex(uint64_t entries);
  void LookAtSlice(Now now);
  // Returns false while it waits for the reader.
  bool LookAtRows(Now now);
  void SavePosition();
  void LookWhereDue(Now now);
  // Goes on with that partition; takes what it reads off `rows`. Returns false
  // to wait for the reader, or for the next round.
  bool LookAtAll(Partition& partition, uint64_t& rows, Now now);

  // The first step out of quarantine. Returns whether the fold table is intact.
  bool RepairFolds(Partition& partition, uint64_t& rows);
  void LookAtFold();

  ShardCore& core_;
  size_t next_folds_ = 0;  // a partition
  size_t partition_ = 0;   // where the slow pass is
  ScrubPlace place_;
  std::string index_at_;  // the key from which the pass over the index goes on
  ScrubPace row_pace_;
  ScrubPace index_pace_;
  SliceLimit look_limit_;
  absl::Duration next_slice_ = absl::InfiniteDuration();
  std::map<PartitionId, Pass> passes_;
  size_t next_pass_ = 0;  // whose turn it is first
  absl::Duration next_look_ = absl::InfiniteDuration();
  TransferPace pace_;
  bool loaded_ = false;  // since the last round
  uint64_t rounds_ = 0;
  // When the pass over the index may go on; infinite while it reads.
  absl::Duration index_due_ = -absl::InfiniteDuration();
  absl::Duration fold_due_ = -absl::InfiniteDuration();  // likewise
  ScrubReader slice_reader_{core_,
                            [this](Now now) { next_slice_ = now.steady; }};
  ScrubReader look_reader_{core_, [this](Now now) { next_look_ = now.steady; }};
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_SCRUB_H_
