// Who is asked in a sync by ranges (range_sync.h): answers from what this node
// holds in that turn, and remembers nothing about who asks but a row that goes
// in slices (row_slices.h).
//
// What the asker takes for the truth is compared with the digest first: a row
// that was lost here would be removed there. So an answer is about no more rows
// than can be compared without holding up requests, and says where the rest
// begins. Questions wait while answers have taken as much as they may
// (transfer_pace.h): one for each partition and asker, which asks again when it
// has waited too long. Who does not any more has asked another one meanwhile:
// an answer would be thrown away, and others would wait for it.
//
// What the asker claims on the strength of an answer must not be lost here. So
// an answer waits until the events of its context are on stable storage, by an
// fsync beside the turns where there is such (ShardOptions::background_fsync):
// requests that share the turn do not wait for it.
//
// Who is being filled or mended itself is a source where nobody better can be
// asked: else owners that have all lost something would wait for one another.
// One that is whole is no better if the asker has all of it already.
// It tells what it has, with the context of that, which removes nothing but
// what was removed; who asked knows by the words of others what it still lacks
// (filling.h). Only what was damaged here, and is not mended yet, says nothing:
// there the context knows of more than the rows.
#ifndef DOVETAIL_REPLICA_REPAIR_RANGE_SOURCE_H_
#define DOVETAIL_REPLICA_REPAIR_RANGE_SOURCE_H_

#include <cstdint>
#include <deque>
#include <map>
#include <utility>
#include <vector>

#include "replica/measure/transfer_pace.h"
#include "replica/repair/row_slices.h"
#include "replica/repair/sync.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class RangeSource final : public ShardPart {
 public:
  // Rows that are compared with the digest for one answer, about: a few ms.
  static constexpr uint64_t kRowsPerAnswer = 1024;

  RangeSource(ShardCore& core, const Sync& sync)
      : core_(core),
        sync_(sync),
        pace_(core.options, core.identity.shards, core.identity.shard,
              core.identity.moving) {}

  void OnQuery(NodeId from, PartitionId partition, RangeQuery query, Now now);
  void OnTimers(Now now) override;
  void OnPeerDown(NodeId peer, Now now) override;
  // What was committed when the last fsync began is on stable storage.
  void OnFsynced();
  void OnTurnFailed(const FailedTurn& why) override;
  // Forgets slices that nobody asks for.
  void Round(Now now) override;
  bool WaitsForFsync() const { return !unsynced_.empty(); }
  // What is asked meanwhile waits.
  absl::Duration next_deadline() const override { return ask_again_at_; }
  void OnRequestTimes(const RequestTimes& times) override {
    pace_.OnRequestTimes(times);
  }
  const TransferPace& pace() const { return pace_; }

 private:
  struct Waiting {
    NodeId from{};
    PartitionId partition{};
    RangeQuery query;
    absl::Duration asked_at;  // last
  };

  // An answer whose events are not on stable storage yet.
  struct Unsynced {
    NodeId to{};
    PartitionId partition{};
    RangeAnswer answer;
    crdt::EventSet events;
    int fsyncs = 0;  // that have ended since
  };

  struct Sliced {
    SlicedAnswer answer;
    absl::Duration asked_at;  // last
  };

  bool MayAnswer(Now now) const;
  void SetDeadline(Now now);
  // Whether what is here is a part, and who asks can get more elsewhere.
  bool AnotherIsBetter(NodeId from, PartitionId partition) const;
  absl::Status MayTell(NodeId from, const Partition& partition,
                       const RangeQuery& query) const;
  void Answer(NodeId from, PartitionId partition, const RangeQuery& query,
              Now now);
  void AnswerSlice(NodeId from, PartitionId partition, const RangeQuery& query,
                   Now now);
  // `answer`, or the first of its slices.
  RangeAnswer SliceIfLarge(NodeId to, PartitionId partition, RangeAnswer answer,
                           Now now);
  void CountSent(const RangeAnswer& answer, Now now);
  // `ask`'s answer, or that to the front of it.
  absl::StatusOr<RangePart> PartOf(Partition& partition, const RangeAsk& ask,
                                   uint64_t salt, size_t bytes_max,
                                   uint64_t& rows_left, uint64_t& sum_rows);

  ShardCore& core_;
  const Sync& sync_;
  TransferPace pace_;
  std::deque<Waiting> waiting_;
  absl::Duration ask_again_at_ = absl::InfiniteDuration();
  std::vector<Unsynced> unsynced_;
  std::map<std::pair<NodeId, PartitionId>, Sliced> sliced_;
  uint64_t rows_sliced_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_RANGE_SOURCE_H_
