#include "replica/cluster/control_plane.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/cluster/placement_of.h"
#include "replica/dispatch.h"
#include "replica/maybe.h"

namespace dovetail::replica {
namespace {

constexpr absl::Duration kSaveRetry = absl::Seconds(5);
constexpr absl::Duration kHoldingsPeriod = absl::Seconds(1);

}  // namespace

std::shared_ptr<const Placement> NodeIo::PlacementFor(
    const ClusterEvent::NewRing& ring) {
  return std::make_shared<const Placement>(PlacementOf(
      *ring.ring, ring.lineage, ring.before.get(), ring.gone, ring.voted));
}

ControlPlane::ControlPlane(Setup setup, NodeIo& io, Now now)
    : io_(io),
      handed_over_(std::move(setup.handed_over)),
      placed_(setup.config.ring->stamp(),
              setup.config.ring->before().has_value()),
      poll_at_(now.steady),
      saved_announcements_(setup.stored),
      cluster_([&] {
        setup.stored.Record(setup.self.id, setup.own);
        setup.voting.save_config =
            std::bind_front(&ControlPlane::SaveConfig, this);
        return Cluster(setup.membership, std::move(setup.self),
                       setup.incarnation, setup.seed, std::move(setup.config),
                       now.steady, std::move(setup.stored),
                       std::move(setup.voting), std::move(setup.compute));
      }()) {}

absl::Status ControlPlane::Do(Input input, Now now) {
  cluster_.voting().SetWallClock(now.wall_ms);
  absl::Status status = input(cluster_, now.steady);
  status.Update(Drain(now));
  return status;
}

// In these, a failure to store is logged and retried, and is no fault of the
// peer.
void ControlPlane::HandleHello(NodeId peer, const Announcement& hello,
                               crdt::ActorId process, Now now) {
  cluster_.HandleHello(peer, hello, crdt::ActorBits(process), now.steady);
  Drain(now).IgnoreError();
}

void ControlPlane::HandleLink(NodeId peer, bool up, Now now) {
  up ? cluster_.HandleLinkUp(peer, now.steady)
     : cluster_.HandleLinkDown(peer, now.steady);
  Drain(now).IgnoreError();
}

absl::Status ControlPlane::HandleMessage(NodeId from,
                                         ClusterEnvelope::Kind kind,
                                         absl::string_view bytes, Now now) {
  cluster_.voting().SetWallClock(now.wall_ms);
  if (kind == ClusterEnvelope::Kind::kGossip) {
    if (const auto time = round_trips_.OnGossip(from, bytes, now.steady))
      io_.Post(ShardControl::RoundTrip{from, *time});
  }
  absl::Status handled = cluster_.HandleMessage(from, kind, bytes, now.steady);
  Drain(now).IgnoreError();
  return handled;
}

void ControlPlane::HandlePeerRing(NodeId from, const RingStamp& ring, Now now) {
  cluster_.HandlePeerRing(from, ring, now.steady);
  Drain(now).IgnoreError();
}

void ControlPlane::HandleTimers(Now now) {
  cluster_.voting().SetWallClock(now.wall_ms);
  if (cluster_.next_deadline() <= now.steady) cluster_.HandleTimers(now.steady);
  const bool polls = poll_at_ <= now.steady;
  if (polls) poll_at_ = absl::InfiniteDuration();
  Drain(now).IgnoreError();
  if (polls) has_left_ ? handed_over_() : PollHoldings();
}

ControlPlane::Frame ControlPlane::CheckFrame(NodeId from,
                                             const RingStamp& ring) const {
  if (!cluster_.IsAdmitted(from)) return Frame::kRejected;
  return ring == cluster_.ring_stamp() && cluster_.EpochOf(from) == ring.epoch
             ? Frame::kKnownRing
             : Frame::kNewRing;
}

void ControlPlane::RefreshHoldings(std::function<void(bool, Now)> done) {
  // The shards answer by this ring, or by a later one.
  io_.CollectStats([this, ring = cluster_.ring_stamp(), done = std::move(done)](
                       const std::vector<ShardStats>& shards, Now now) {
    Holdings holdings;
    holdings.ring = ring;
    bool emptying = false;
    uint64_t stranded = 0;
    for (const ShardStats& shard : shards) {
      holdings.data |= shard.held > 0;
      holdings.incomplete += static_cast<uint32_t>(shard.incomplete);
      emptying |= shard.emptying > 0;
      stranded += shard.stranded;
    }
    holdings.stranded = stranded > 0 && stranded == holdings.incomplete;
    if (ring == cluster_.ring_stamp())
      cluster_.SetHoldings(holdings, now.steady);
    Drain(now).IgnoreError();
    done(!holdings.data && !emptying, now);
  });
}

void ControlPlane::PollHoldings() {
  RefreshHoldings([this](bool empty, Now now) {
    // Data is dropped once every owner has it on stable storage (hints.h).
    has_left_ = empty && handed_over_;
    if (has_left_) cluster_.Leave(now.steady);
    poll_at_ = now.steady + kHoldingsPeriod;
    Drain(now).IgnoreError();
  });
}

absl::Status ControlPlane::Drain(Now now) {
  for (const ClusterEvent::Any& event : cluster_.TakeEvents())
    Dispatch(event, now.steady);
  if (cluster_.TakeUnsaved()) {
    io_.UpdateHello(cluster_.applicant());
    unsaved_ = true;
    save_at_ = now.steady;
  }
  absl::Status saved = SaveIfDue(now.steady);
  for (ClusterEnvelope& envelope : cluster_.TakeMessages())
    io_.Send(std::move(envelope));
  for (const Ping& ping : round_trips_.TakePings(now.steady))
    io_.Send({ping.target, ClusterEnvelope::Kind::kGossip,
              EncodeGossip({ping, {}})});
  io_.WakeAt(
      std::min({cluster_.next_deadline(), round_trips_.next_deadline(),
                poll_at_, unsaved_ ? save_at_ : absl::InfiniteDuration()}));
  return saved;
}

void ControlPlane::Dispatch(const ClusterEvent::Any& event,
                            absl::Duration now) {
  using Event = ClusterEvent;
  DispatchOn(
      event,
      [&](const Event::NewRing& ring) {
        const std::pair placed(ring.lineage.ring, ring.before != nullptr);
        if (std::exchange(placed_, placed) != placed)
          io_.Post(
              ShardControl::NewPlacement{io_.PlacementFor(ring), placed.first});
      },
      [&](const Event::NewBuckets& it) {
        io_.Post(ShardControl::NewBuckets{it.buckets});
      },
      [&](const Event::NewIndexes& it) {
        io_.Post(ShardControl::NewIndexes{it.indexes});
      },
      [&](const Event::NewFlags& it) {
        io_.Post(ShardControl::NewFlags{it.flags});
      },
      [&](const Event::PauseTransfers& it) {
        io_.Post(ShardControl::PauseTransfers{it.paused});
      },
      [&](const Event::Restoring& it) {
        io_.Post(ShardControl::Restoring{it.restoring});
      },
      [&](const Event::Reachable& it) {
        round_trips_.OnReachable(it.node, now);
        io_.Post(io_.LinkTo(it.node));
      },
      [&](const Event::Unreachable& it) {
        round_trips_.OnUnreachable(it.node);
        io_.Post(ShardControl::PeerChange{it.node});
      },
      [&](const Event::Adopt&) {
        RefreshHoldings([this, event](bool empty, Now) {
          if (empty) io_.Notify(event);
        });
      },
      [](const Event::NewRights&) {}, [](const Event::KnownPeer&) {},
      [](const Event::LogLine&) {});
  if (!std::holds_alternative<Event::Adopt>(event)) io_.Notify(event);
}

// A node that cannot store what it heard keeps running: after a restart, it
// hears it again from any peer.
absl::Status ControlPlane::SaveIfDue(absl::Duration now) {
  if (!unsaved_ || now < save_at_) return absl::OkStatus();
  absl::Status saved = SaveConfig(cluster_.config());
  if (saved.ok() && saved_announcements_ != cluster_.announcements()) {
    saved = io_.Save(cluster_.announcements());
    if (saved.ok()) saved_announcements_ = cluster_.announcements();
  }
  unsaved_ = !saved.ok();
  if (saved.ok()) return saved;
  save_at_ = now + kSaveRetry;
  io_.Notify(ClusterEvent::LogLine{absl::StrCat(
      "cannot persist the cluster configuration: ", saved.message(),
      "; trying again")});
  return MarkMaybe(absl::UnavailableError(
      absl::StrCat("the change takes effect, but this node cannot persist it: ",
                   saved.message())));
}

absl::Status ControlPlane::SaveConfig(const ClusterConfig& config) {
  // Gossip also changes what is not stored, once a second while data moves.
  std::vector<MemberRecord> peers = cluster_.KnownPeers();
  if (saved_ && saved_->first == config && saved_->second == peers)
    return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(io_.Save(config, peers));
  saved_.emplace(config, std::move(peers));
  return absl::OkStatus();
}

}  // namespace dovetail::replica
