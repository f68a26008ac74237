// Takes away what is left of counters that were reset: entries that show
// nothing any more (crdt/types/counter.h).
//
//   Round      once a second: takes the rows that partitions have noted, and
//              retires what was reset `kRetireAfter` ago
//   OnTimers   more of the same while there is more, in slices
//
// A process that lives retires its own entries, whatever its node is to the
// partition. Those of processes that are over are retired by complete owners,
// once a roll has been called (roll_caller.h): by the first one in reach, and
// by the others only if it has left them for a while; two at once do no harm.
// Those of sessions and devices are retired by whoever has their last word
// (crdt/last_word.h).
// What is forgotten here is found again by the scrub, which reads all rows.
#ifndef DOVETAIL_REPLICA_REPAIR_RETIRE_H_
#define DOVETAIL_REPLICA_REPAIR_RETIRE_H_

#include <cstddef>
#include <deque>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "replica/repair/roll_caller.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

// How long a row with a reset entry is left alone: a limiter's key that is used
// again soon would lose its entry for nothing. 10 s: most are used by then.
inline constexpr absl::Duration kRetireAfter = absl::Seconds(10);
// How long others are left alone with what is for them to retire: a process
// with its own entries, the first complete owner with those of who is over.
inline constexpr absl::Duration kOthersRetireIn = absl::Minutes(1);
// Rows of one delta: some ten milliseconds of work, and 45 KB with keys of 24
// bytes.
inline constexpr size_t kRetireRowsAtOnce = 1'000;
// Rows that a shard keeps in mind, about 200 bytes each.
inline constexpr size_t kRetireRowsMax = 100'000;

// Row keys that wait for their time, in order, each once.
class ResetRows {
 public:
  // False: it waits already.
  bool Add(std::string row, absl::Duration since);
  // At most `max` of those that have waited since `until` or longer.
  std::vector<std::string> TakeUntil(absl::Duration until, size_t max);
  bool AnyUntil(absl::Duration until) const {
    return !waiting_.empty() && waiting_.front().first <= until;
  }
  size_t size() const { return waiting_.size(); }

 private:
  std::set<std::string> rows_;
  std::deque<std::pair<absl::Duration, std::set<std::string>::iterator>>
      waiting_;
};

class Retirer final : public ShardPart {
 public:
  explicit Retirer(ShardCore& core) : core_(core), rolls_(core) {}

  void Round(Now now) override;
  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override { return next_turn_; }

  void OnQuestion(NodeId from, PartitionId partition,
                  const RollQuestion& question) {
    rolls_.OnQuestion(from, partition, question);
  }
  void OnAnswer(NodeId from, PartitionId partition, const RollAnswer& answer,
                Now now);
  void OnPeerUp(NodeId peer, Now /*now*/) override { rolls_.OnPeerUp(peer); }
  void OnRing(Now /*now*/) override { rolls_.OnPlacement(); }

 private:
  // Of one partition.
  struct Known {
    ResetRows noted;
    // Looked at once: they keep an entry of a process that lives.
    ResetRows of_living;
    // They keep an entry of which nobody here knows whether its writer is over.
    std::set<std::string> kept;
    absl::Duration kept_since;
    bool left_by_others = false;  // looked at twice
    size_t rows() const {
      return noted.size() + of_living.size() + kept.size();
    }
  };

  bool HasAll(const Partition& partition) const;
  size_t RowCount() const;
  void CollectRows(Now now);
  void CallRolls(Now now);
  // It is known now who is over.
  void OnRollCalled(Known& known, absl::Duration now);
  void LookAgain(Known& known, absl::Duration now);
  // One delta, of one partition.
  void Turn(Now now);
  bool IsDue(const Known& known, absl::Duration now) const;
  void RetireSome(Partition& partition, Known& known, absl::Duration now);
  void Keep(const Partition& partition, Known& known, KeptRow row,
            bool second_look, absl::Duration now);
  void Publish(const Partition& partition, const MutateOutcome::Minted& minted);

  ShardCore& core_;
  RollCaller rolls_;
  std::map<PartitionId, Known> known_;
  size_t next_partition_ = 0;  // whose turn it is first
  absl::Duration next_turn_ = absl::InfiniteDuration();
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_RETIRE_H_
