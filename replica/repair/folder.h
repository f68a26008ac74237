// Makes folds (replica/causality/fold.h), and spreads them among the owners.
//
//   making    the first complete owner in reach folds events of clients that
//             are in its E and no longer in its log, and sends the fold to the
//             others
//   fetching  an owner that meets an unknown fold asks the node that named it
//   adopting  a known fold enters E once E covers its events, which then leave
//             E. Its maker waits until another owner has it, so that no token
//             or cursor depends on one disk
//
// Folds need no agreement: they may overlap, and every owner ends up with all.
//
// A writer that lives on must not get an entry in every fold. So it is *due*
// only while it is in fewer than two, after its last word, or with many gaps in
// its numbers. Otherwise it joins a fold with probability 2^-k, if it is in k.
#ifndef DOVETAIL_REPLICA_REPAIR_FOLDER_H_
#define DOVETAIL_REPLICA_REPAIR_FOLDER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replica/repair/sync.h"
#include "replica/shard/round_slices.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class Folder final : public ShardPart {
 public:
  Folder(ShardCore& core, Sync& sync) : core_(core), sync_(sync) {}

  // Whether all folds in a set that `from` has sent are known. An owner asks
  // for the others.
  bool Fetch(NodeId from, PartitionId id, const crdt::EventSet& events);
  // `from` has applied `events`: fetches or adopts the folds among them.
  void OnPeerHas(NodeId from, PartitionId id, const crdt::EventSet& events);
  void OnMessage(NodeId from, PartitionId id, const FoldMessage& message);

  void Round(Now now) override;
  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override {
    return again_.empty() ? slices_.due() : std::min(again_at_, slices_.due());
  }
  void OnTurnFailed(const FailedTurn& why) override;

 private:
  struct State {
    uint64_t made = 0;  // never set back: a fold has one meaning
    std::optional<crdt::Dot> unconfirmed;  // at no other owner yet
    size_t not_due = 0;  // foldable intervals at the last look

    NodeId source{};
    crdt::EventSet wanted;
    int rounds_missing = 0;  // in which no peer has sent a corrupt fold again
    absl::Duration ask_again_at = -absl::InfiniteDuration();

    // Known folds that the current pass has yet to try to adopt.
    crdt::EventSet untried;
    uint64_t tried_version = 0;  // of the partition, when that pass began
  };

  void Maintain(Partition& partition);
  bool MayWrite(const Partition& partition) const;
  void Make(Partition& partition, State& state);
  void MakeAgainSoon(PartitionId id);
  // Empty if too few writers are due.
  absl::StatusOr<crdt::EventSet> Choose(Partition& partition,
                                        State& state) const;
  // Sends the unconfirmed fold to the other owners.
  void Offer(Partition& partition, State& state);
  // Tries some of `folds`, and removes those. Returns whether E has changed.
  bool AdoptSome(Partition& partition, crdt::EventSet& folds);
  void Ask(const Partition& partition, State& state);
  void Answer(NodeId to, const Partition& partition,
              const crdt::EventSet& wanted);
  void FetchMissing(Partition& partition);

  ShardCore& core_;
  Sync& sync_;
  RoundSlices slices_{core_};
  std::map<PartitionId, State> states_;
  std::set<PartitionId> again_;  // may have more to fold
  absl::Duration again_at_;
  absl::Duration rests_until_ = -absl::InfiniteDuration();
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_FOLDER_H_
