// Makes seals (replica/causality/seal.h), takes over those of others, and puts
// them into session tokens.
//
//   making     an owner seals what it has once so many intervals of clients lie
//              outside of its last seal
//   learning   a summary names the sender's seals beside its E. Who has all
//              events of clients in that E has these seals too
//   using      once a majority of the owners has said that it has the seal, so
//              that no session depends on its maker; sooner only where a token
//              would be large without it
//
// Which seals a replica has is on its disk. What its own stand for is in memory
// alone: after a start it makes new ones.
#ifndef DOVETAIL_REPLICA_REQUESTS_SEALER_H_
#define DOVETAIL_REPLICA_REQUESTS_SEALER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>

#include "absl/time/time.h"
#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "replica/ids.h"
#include "replica/protocol/message.h"
#include "replica/shard/round_slices.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class Sealer final : public ShardPart {
 public:
  // `tell(partition)` sends summaries to its other owners.
  Sealer(ShardCore& core, std::function<void(PartitionId)> tell)
      : core_(core), tell_(std::move(tell)) {}

  // What the token of an answer says. `answered`: the events and the seals of
  // those who have answered.
  crdt::EventSet Shorten(PartitionId id, crdt::EventSet answered);

  void OnSummary(NodeId from, PartitionId id, const Summary& summary);
  void Round(Now now) override;
  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override { return slices_.due(); }
  void OnTurnFailed(const FailedTurn& why) override;

 private:
  // It stands for Own::recent without `since`. An old copy of E would do, but
  // soon shares no memory with E any more.
  struct Sealed {
    crdt::Dot seal;
    crdt::EventSet since = {};
  };
  struct Own {
    uint64_t made = 0;           // never set back: a seal has one meaning
    crdt::EventSet recent = {};  // events of clients, as of CatchUp
    std::optional<Sealed> used = {};
    std::optional<Sealed> fresh = {};  // too few have it yet
    std::set<NodeId> have_fresh = {};
    uint64_t version = 0;  // of the partition, at the last round
  };
  // Seals of a peer, which become this node's once it has `events`.
  struct Offer {
    crdt::EventSet seals;
    crdt::EventSet events;
  };

  // Without what a failed turn, or giving the partition up, has taken back.
  Own& OwnOf(PartitionId id);
  void CatchUp(PartitionId id, Own& own);
  // Requires: CatchUp has just run.
  Sealed Make(PartitionId id, Own& own);
  void Renew(PartitionId id);
  // How many intervals of `recent` the seal in use leaves out.
  static size_t Unsealed(const Own& own);
  bool MayWrite(PartitionId id) const;
  bool MostHaveFresh(PartitionId id, const Own& own) const;
  // False: events are lacking for it.
  bool Take(PartitionId id, const Offer& offer);

  ShardCore& core_;
  const std::function<void(PartitionId)> tell_;
  RoundSlices slices_{core_};
  absl::Duration rests_until_ = -absl::InfiniteDuration();
  std::map<PartitionId, Own> own_;
  std::map<std::pair<PartitionId, NodeId>, Offer> offers_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_SEALER_H_
