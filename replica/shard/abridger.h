// Delta-encodes the sets of applied events in messages to peers. In a partition
// with thousands of writers, that set takes 100 KB, and summaries go out every
// second. So a node sends a peer the whole set once, as a *base*. Summaries and
// replies to reads and ranges then carry only their difference from a base
// (Abridgement, message.h).
//
// Invariant: the receiver restores exactly the sender's set, or drops the
// message. The rest of the shard sees only whole sets.
//
//  - A summary can set a new base, at most twice per sync period. Replies can
//    overtake summaries, so they refer to a base that is not new, and both ends
//    keep the last two.
//  - A message with an unknown base is treated as lost. The receiver replies
//    with BaseUnknown, and the sender's next summary is whole.
//  - Whole sets are paced, because every partition sends one after a start.
//
// A base is identified by its sender's process and a number. With a hash, a
// client could craft two sets that collide.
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
