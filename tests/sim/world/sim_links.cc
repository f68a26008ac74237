// The links of a simulated cluster as its nodes see them: which process they
// believe to be at the other end, which may be true no longer, or not yet.
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/wire/frame.h"
#include "tests/sim/world/seat.h"
#include "tests/sim/world/sim_cluster.h"

namespace dovetail::sim {

using replica::Envelope;
using replica::Message;
using replica::NodeId;

namespace {
constexpr crdt::ActorId kNobody{};
}  // namespace

void SimCluster::CutBetween(uint32_t from, uint32_t to, int64_t for_us) {
  network_.Cut(from, to, scheduler_.now_us() + for_us);
  if (plan_.options.tcp_links != 0) {
    scheduler_.After(for_us, [this, from, to] {
      ReconsiderLater(from, to, plan_.options.connect_us);
    });
    return ReconsiderLater(from, to, plan_.options.detect_us);
  }
  for (const int64_t after : {plan_.options.detect_us, for_us + 1'000}) {
    if (after > kNever / 4) continue;  // for ever: somebody will heal it
    ReconsiderLater(from, to, after);
    ReconsiderLater(to, from, after);
  }
}

void SimCluster::Blink(uint32_t id, uint32_t peer) {
  if (!nodes_[id].running() || nodes_[id].believes[peer] == kNobody) return;
  Believe(id, peer, kNobody);
  if (plan_.options.tcp_links != 0 && nodes_[peer].running())
    Believe(peer, id, kNobody);
  ReconsiderLater(id, peer, 5'000);
}

void SimCluster::ReconsiderAll(uint32_t id, int64_t after_us) {
  for (uint32_t peer = 0; peer < size(); ++peer) {
    if (peer == id) continue;
    ReconsiderLater(id, peer, after_us);
    ReconsiderLater(peer, id, after_us);
  }
}

void SimCluster::ReconsiderLater(uint32_t id, uint32_t peer, int64_t after_us) {
  const int64_t jitter =
      static_cast<int64_t>(chance_.Below(static_cast<uint64_t>(after_us) + 1));
  scheduler_.After(after_us + jitter, [this, id, peer] {
    Reconsider(id, peer);
    if (plan_.options.tcp_links != 0) Reconsider(peer, id);
  });
}

void SimCluster::Reconsider(uint32_t id, uint32_t peer) {
  Node& node = nodes_[id];
  if (!node.running()) return;
  const bool up =
      nodes_[peer].running() && !network_.IsCut(id, peer) &&
      !network_.IsCut(peer, id) &&
      std::max(node.frozen_until_us, nodes_[peer].frozen_until_us) <= now_us();
  const crdt::ActorId now = up ? nodes_[peer].process->actor : kNobody;
  if (node.believes[peer] == now) return;
  // Another process means that the link to the last one broke.
  if (node.believes[peer] != kNobody) Believe(id, peer, kNobody);
  if (up) Believe(id, peer, now);
}

// With a ring, membership makes of it who can be reached.
void SimCluster::Believe(uint32_t id, uint32_t peer, crdt::ActorId process) {
  Node& node = nodes_[id];
  const bool up = process != kNobody;
  node.believes[peer] = process;
  ++node.connections[peer];
  if (up) node.linked_to_start[peer] = nodes_[peer].starts;
  trace_.Add(scheduler_.now_us(), up ? "link-up" : "link-down", id, peer, up,
             [&] { return absl::StrCat("node ", id, " of node ", peer); });
  if (!first_ring_) return PushToAll(id, LinkOf(id, peer));
  std::optional<replica::Announcement> hello;
  if (up && plan_.options.founders != 0)
    hello = control(peer).cluster().announcements().Of(NodeId{peer});
  control(id).Queue([peer, up, hello, process](replica::ControlPlane& plane,
                                               replica::Now now) {
    if (hello) plane.HandleHello(NodeId{peer}, *hello, process, now);
    plane.HandleLink(NodeId{peer}, up, now);
  });
}

net::PeerChange SimCluster::LinkOf(uint32_t id, uint32_t peer) const {
  const crdt::ActorId process = nodes_[id].believes[peer];
  return {NodeId{peer}, process != kNobody, process};
}

void SimCluster::Mend(uint32_t from, uint32_t to) {
  network_.Mend(from, to);
  ReconsiderLater(from, to, plan_.options.connect_us);
}

void SimCluster::HealLinks() {
  network_.HealLinks();
  for (uint32_t id = 0; id < size(); ++id) ReconsiderAll(id, 1'000);
}

// --- Frames ------------------------------------------------------------------

std::vector<std::pair<uint32_t, std::string>> SimCluster::Encode(
    uint32_t id, const std::vector<Envelope>& messages,
    const replica::RingStamp& ring) {
  std::vector<std::vector<const Message*>> by_peer(size());
  for (const Envelope& envelope : messages) {
    Envelope shown = envelope;
    whole_.MakeWhole(shown.message);
    if (observer_.OnSend(id, shown) && !IsLost(id, envelope)) {
      by_peer[SeatOf(envelope.to)].push_back(&envelope.message);
    }
  }
  std::vector<std::pair<uint32_t, std::string>> frames;
  for (uint32_t to = 0; to < size(); ++to) {
    if (by_peer[to].empty()) continue;
    auto bytes = net::EncodeMessages(by_peer[to], ring);
    if (!bytes.ok()) {
      observer_.OnViolation(
          absl::StrCat("messages of node ", id,
                       " do not encode: ", bytes.status().ToString()));
      continue;
    }
    frames.emplace_back(to, *std::move(bytes));
  }
  return frames;
}

bool SimCluster::IsLost(uint32_t from, const Envelope& envelope) {
  const auto& body = envelope.message.body;
  const uint32_t to = SeatOf(envelope.to);
  const bool has_writes = std::holds_alternative<replica::Replicate>(body) ||
                          std::holds_alternative<replica::SyncDeltas>(body) ||
                          std::holds_alternative<replica::RangeAnswer>(body);
  return (has_writes && nodes_[to].starved_until_us > now_us()) ||
         (nodes_[from].fades_until_us > now_us() && !chance_.OneIn(3)) ||
         (drops && drops(from, to, envelope.message));
}

void SimCluster::SendFrame(uint32_t from, uint32_t to, std::string bytes,
                           bool reliable) {
  if (plan_.options.tcp_links == 0) {
    network_.Send(from, to, std::move(bytes), nodes_[from].starts, reliable);
  } else if (nodes_[to].believes[from] == nodes_[from].process->actor) {
    network_.Send(from, to, std::move(bytes), nodes_[to].connections[from],
                  reliable);
  }
}

void SimCluster::OnFrame(uint32_t from, uint32_t to, const Frame& frame) {
  Node& node = nodes_[to];
  trace_.Add(scheduler_.now_us(), "frame", from, to, HashOf(frame->bytes), [&] {
    return absl::StrCat("node ", from, " to node ", to, ", ",
                        frame->bytes.size(), " bytes",
                        node.running() ? "" : ", nobody there");
  });
  if (!node.running()) return;
  // No real frame outlives its connection. These survive a restart, but a node
  // with a new disk relies on hearing nothing older than the loss.
  if (history_.LostDiskSince(to, frame->sent_us + 1)) return;
  // A connection to a process is closed before the next one's is up.
  if (plan_.options.tcp_links != 0 ? frame->start != node.connections[from] ||
                                         node.believes[from] == kNobody
                                   : frame->start < node.linked_to_start[from])
    return;
  net::FrameParser parser(net::kPeerFrameBytesMax);
  absl::string_view rest = frame->bytes;
  auto words = parser.Next(rest);
  DOVETAIL_CHECK(words.ok() && words->has_value() && rest.empty());
  auto decoded = net::DecodePeerFrame(**words, partitions());
  if (!decoded.ok()) {
    return observer_.OnViolation(
        absl::StrCat("a frame of node ", from,
                     " does not decode: ", decoded.status().ToString()));
  }
  if (auto* gossip = std::get_if<net::PeerGossip>(&*decoded)) {
    return OnGossip(from, to, std::move(*gossip));
  }
  auto& messages = std::get<net::PeerMessages>(*decoded);
  // Not ahead of the hello of its connection.
  if (plan_.options.tcp_links != 0 && first_ring_ && control(to).has_tasks()) {
    return control(to).Queue(
        [this, from, to, messages](replica::ControlPlane&, replica::Now) {
          OnMessages(from, to, messages);
        });
  }
  OnMessages(from, to, std::move(messages));
}

void SimCluster::OnMessages(uint32_t from, uint32_t to,
                            net::PeerMessages messages) {
  using Verdict = replica::ControlPlane::Frame;
  const Verdict verdict =
      first_ring_ ? control(to).plane().CheckFrame(NodeId{from}, messages.ring)
                  : Verdict::kKnownRing;
  if (verdict == Verdict::kRejected) return;
  if (verdict == Verdict::kNewRing) {
    control(to).Queue([from, ring = messages.ring](replica::ControlPlane& plane,
                                                   replica::Now now) {
      plane.HandlePeerRing(NodeId{from}, ring, now);
    });
  }
  for (Message& message : messages.messages) {
    const uint32_t lane = LaneOf(to, message.partition);
    Push(to, lane, PeerInput{NodeId{from}, std::move(message)});
  }
}

void SimCluster::OnGossip(uint32_t from, uint32_t to, net::PeerGossip gossip) {
  if (gossip.kind == replica::ClusterEnvelope::Kind::kConfig &&
      nodes_[to].misses_configs_until_us > now_us())
    return;
  // On a real link nothing comes before the hello.
  if (plan_.options.founders != 0 && nodes_[to].believes[from] == kNobody)
    return;
  control(to).Queue([this, from, to, gossip = std::move(gossip)](
                        replica::ControlPlane& plane, replica::Now now) {
    const absl::Status handled =
        plane.HandleMessage(NodeId{from}, gossip.kind, gossip.bytes, now);
    if (!handled.ok() && on_refusal) return on_refusal(from, to, handled);
    if (handled.ok()) return;
    observer_.OnViolation(absl::StrCat("node ", to, " refuses what node ", from,
                                       " gossips: ", handled.ToString()));
  });
}

}  // namespace dovetail::sim
