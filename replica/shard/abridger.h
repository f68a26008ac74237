// Keeps large contexts off the wire. A partition that thousands have written to
// has an E of 100 KB, and summaries go out each second. So a node tells a peer
// all of it once, as a *base*, and from then on what differs from that, in
// summaries and in the answers to reads and ranges (Abridgement, message.h).
//
// It stands at the door of the shard: the other parts see whole sets only.
//
//   a new base     with a summary, twice a sync period at the most. Answers may
//                  overtake summaries, so they go by a base that is not new;
//                  both ends keep the last two
//   unknown base   the message counts as lost, and the sender is told
//                  (BaseUnknown): its next summary is whole
//   whole          these are paced, for after a start all partitions have one.
//                  So are those to peers that know no abridgements
//
// A base is named by its sender's process and a number, not by a hash: no
// client can bring about two sets of one name.
#ifndef DOVETAIL_REPLICA_SHARD_ABRIDGER_H_
#define DOVETAIL_REPLICA_SHARD_ABRIDGER_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "replica/ids.h"
#include "replica/protocol/message.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

// The E in a message, and how it is abridged; null in those that have none.
struct EventsInMessage {
  crdt::EventSet* applied = nullptr;
  std::optional<Abridgement>* abridged = nullptr;
};
EventsInMessage EventsIn(Message& message);

class Abridger final : public ShardPart {
 public:
  // `tell(peer, partition)` sends a summary.
  Abridger(ShardCore& core, std::function<void(NodeId, PartitionId)> tell)
      : core_(core), tell_(std::move(tell)) {}

  // What a turn lets out. Summaries that have to wait are taken away.
  void Abridge(std::vector<Envelope>& messages);
  // What comes in. False: it counts as lost.
  bool Expand(NodeId from, Message& message);
  void OnBaseUnknown(NodeId from, PartitionId partition,
                     const BaseUnknown& unknown);

  void OnPeerDown(NodeId peer, Now now) override;
  void OnPlacement(Now now) override;
  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override;

 private:
  struct Base {
    uint64_t number = 0;  // 0: there is none
    crdt::EventSet events = {};
  };
  // In one direction, between two processes.
  struct Bases {
    crdt::ActorId peer{};
    Base last = {};
    Base before = {};
    void Add(Base base) { before = std::exchange(last, std::move(base)); }
  };
  struct Told {
    Bases bases;
    absl::Duration last_at = {};
    uint64_t whole = 0;  // the number of the first base
  };
  struct Pace {
    absl::Duration free_at = -absl::InfiniteDuration();
    std::set<PartitionId> waiting;
    PartitionId last{};  // they take turns
  };
  using Key = std::pair<PartitionId, NodeId>;

  bool IsLarge(const crdt::EventSet& events) const;
  bool IsSettled(const Told& told) const;
  // Null if the present process of that peer has no base from here.
  Told* ToldTo(const Key& key);
  // False: it has to wait.
  bool AbridgeSummary(const Key& key, Summary& summary);
  bool TakeRoomForWhole(const Key& key, const crdt::EventSet& events);
  absl::Duration TimeOfWhole(const crdt::EventSet& events) const;
  Abridgement Against(const Base& base, crdt::EventSet& events) const;
  // Null if it is not here.
  const crdt::EventSet* FindBase(const Key& key, const Abridgement& abridged);
  void KeepBase(const Key& key, const Abridgement& abridged,
                const crdt::EventSet& events);

  ShardCore& core_;
  const std::function<void(NodeId, PartitionId)> tell_;
  std::map<Key, Told> told_;
  std::map<Key, Bases> heard_;
  std::map<NodeId, Pace> paces_;
  uint64_t next_number_ = 1;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_ABRIDGER_H_
