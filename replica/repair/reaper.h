// Removes what has expired (crdt/expiry.h): one owner, by an ordinary delete of
// what it observes, so that replicas differ by nothing but events.
//
//   Round        once a second: each partition whose first whole owner in reach
//                is this node, and which has something that expired more than
//                `expiry_grace` ago: is this clock right? Then a quorum of the
//                owners is asked about each such object
//   OnTimers     those of which all who answered hold the same are deleted; a
//                large one in parts. Else it is asked again in a later round.
//                If the time is cancelled for any of them, only the time is
//                removed, and that event makes all replicas agree
//
// It also waits for what other nodes are known to have, and for a restore: a
// history that is still arriving shows times that its end has extended. And it
// waits for intents, whose deltas were built while the object was there.
//
// The clock is right if a majority of the partition's owners, this node among
// them, agree to within `expiry_clock_agreement`. Otherwise nothing is removed,
// and `clock_differs` says so. The grace is longer than clocks that agree may
// differ, and than a write is mostly on its way: an extension that was
// acknowledged in time is seen by the quorum.
//
// What expires is found by an index by time. A pass over a partition begins at
// a lower bound of its entries, so it does not step over their tombstones. Two
// nodes may take themselves for the first owner for a while; both deletes
// observe the same.
//
// The rate doubles with each round that ends with a backlog, up to 16 times. On
// top of that, two objects are looked at for each time that is set meanwhile,
// so that no rate of writes outruns it.
#ifndef DOVETAIL_REPLICA_REPAIR_REAPER_H_
#define DOVETAIL_REPLICA_REPAIR_REAPER_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "crdt/type.h"
#include "replica/partition/partition.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class Reaper final : public ShardPart {
 public:
  // These start a read (ReadCoordinator::ForReaper) and a write, which end in
  // OnReplies.
  using Ask =
      std::function<void(RequestId, PartitionId, const crdt::ObjectId&, Now)>;
  using Remove =
      std::function<void(RequestId, PartitionId, crdt::Operation, Now)>;
  using Backlog = std::function<crdt::EventSet(PartitionId)>;  // Sync::Backlog
  using Objects = absl::StatusOr<std::set<crdt::ObjectId>>;
  // ConditionalWrites::FindPendingObjects
  using Pending = std::function<Objects(PartitionId)>;

  Reaper(ShardCore& core, Ask ask, Remove remove, Backlog backlog,
         Pending pending)
      : core_(core),
        ask_(std::move(ask)),
        remove_(std::move(remove)),
        backlog_(std::move(backlog)),
        pending_(std::move(pending)) {}

  void OnReplies(const std::vector<ClientReply>& replies);
  void Round(Now now) override;
  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override;
  // What is on disk may not be what was seen.
  void OnTurnFailed(const FailedTurn& why) override;

 private:
  struct Pass {
    bool running = false;
    // No entry is earlier. While it runs: none that it has come across.
    uint64_t earliest_ms = 0;
    uint64_t until_ms = 0;
    // So that objects which cannot be removed hold up none behind them.
    std::string next_key;
    bool held_back = false;  // by the clock
  };
  // What was here when a majority was asked.
  struct Question {
    crdt::ExpiryTimes times;
    std::shared_ptr<const crdt::EventSet> backlog;
  };
  struct Request {
    PartitionId partition{};
    crdt::ObjectId object;
    bool removes = false;
  };
  struct Answer {
    PartitionId partition{};
    crdt::ObjectId object;
    std::optional<uint64_t> expires_ms;  // nullopt: they have not agreed
  };
  struct Entries {
    std::vector<std::string> due;  // keys
    std::string next_key;          // empty: no more are due
    uint64_t earliest_ms = UINT64_MAX;
  };
  static absl::StatusOr<Entries> ReadEntries(Storage& storage,
                                             PartitionId partition,
                                             const Pass& pass, size_t max);

  // The first owner in reach that has all of it.
  bool IsMine(const Partition& partition) const;
  // Any clock may be the wrong one.
  uint64_t LatestClockMs(Now now) const;
  void BeginPass(Partition& partition, Now now);
  // Grants a part of the round's budget, so that no turn is long.
  void Refill(Now now);
  bool CanRead() const;
  void ReadNext();
  void OnEntries(PartitionId id, const absl::StatusOr<Entries>& entries,
                 Now now);
  absl::Status AskIfDue(Partition& partition, const std::string& key,
                        std::shared_ptr<const crdt::EventSet> backlog, Now now);
  RequestId Open(Request request);
  void OnAnswer(const Answer& answer, const Objects& pending, Now now);
  // Until when what expires may be removed now; 0: nothing.
  uint64_t UntilMs(PartitionId partition, Now now) const;

  ShardCore& core_;
  const Ask ask_;
  const Remove remove_;
  const Backlog backlog_;
  const Pending pending_;
  std::map<PartitionId, Pass> passes_;
  std::deque<PartitionId> queue_;  // running, and not being read
  // Asked about, or being removed.
  std::map<crdt::ObjectId, Question> busy_;
  std::map<RequestId, Request> open_;
  // They wait for a turn in which it may write.
  std::vector<Answer> answers_;
  uint64_t next_request_ = 1;
  size_t left_ = 0;  // objects that this round may still look at
  absl::Duration next_turn_ = absl::InfiniteDuration();
  size_t budget_ = 0;   // until the next turn
  size_t reading_ = 0;  // objects, at most
  int speedup_ = 1;
  uint64_t expiries_set_ = 0;  // as of the last turn
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_REAPER_H_
