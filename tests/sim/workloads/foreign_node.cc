#include "tests/sim/workloads/foreign_node.h"

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/cluster/ring_plan.h"
#include "tests/sim/world/seat.h"
#include "tests/sim/world/sim_ring.h"

namespace dovetail::sim {
namespace {

replica::RingMember ForeignMember(uint64_t id) {
  return {.id = replica::NodeId{id},
          .zone = "",
          .region = "",
          .name = absl::StrCat("n", id)};
}

}  // namespace

replica::ControlPlane::Setup ForeignNode::MakeSetup(int64_t kind) {
  replica::RingSpec spec;
  spec.partitions = world_.partitions();
  for (int64_t i = 0; i <= kind / 2 % 3; ++i)
    spec.members.push_back(ForeignMember(id_ + i));
  replica::ControlPlane::Setup setup;
  setup.self = {replica::NodeId{id_},
                spec.members.front().name,
                "127.0.0.1:6999",
                "",
                "",
                "",
                ""};
  setup.incarnation = 1;
  setup.seed = crdt::ActorBits(process_);
  setup.config.ring = replica::FirstRing(spec, {}).value();
  setup.own = {.founder = true, .nonce = setup.seed};
  return setup;
}

ForeignNode::ForeignNode(Driver& world, uint32_t id, int64_t kind)
    : world_(world),
      id_(id),
      has_data_(kind % 2 == 1),
      process_(
          crdt::MakeActorId(crdt::ActorKind::kNode, world.random().Next())),
      plane_(MakeSetup(kind), *this, Clocks()) {
  DOVETAIL_CHECK(plane_.Start(Clocks()).ok());
  const replica::NodeId self{id};
  // Its ring can be newer than the cluster's.
  for (int64_t epoch = 0; epoch < kind / 6; ++epoch) {
    DOVETAIL_CHECK(plane_
                       .Do(
                           [&](replica::Cluster& cluster, absl::Duration now) {
                             DOVETAIL_RETURN_IF_ERROR(cluster.Stage(
                                 replica::SetWeight(
                                     self, static_cast<uint32_t>(1 + epoch)),
                                 now));
                             return CommitAsRelease040(
                                 cluster, now, replica::CommitRule::kForce);
                           },
                           Clocks())
                       .ok());
  }
  for (uint32_t peer = 0; peer < world.size(); ++peer) {
    if (peer == id || !world.runs(peer) ||
        world.node(peer).believes[id] != crdt::ActorId{} ||
        !world.cluster(peer).config().origin)
      continue;
    const replica::NodeId its{peer};
    links_[peer] = {world.process(peer), ++world.node(peer).connections[id]};
    AtPeer(peer,
           [this, self, hello = *plane_.cluster().announcements().Of(self)](
               replica::ControlPlane& plane, replica::Now now) {
             plane.HandleHello(self, hello, process_, now);
             plane.HandleLink(self, true, now);
           });
    plane_.HandleHello(its, *world.cluster(peer).announcements().Of(its),
                       world.process(peer), Clocks());
    plane_.HandleLink(its, true, Clocks());
  }
  world.After(absl::Milliseconds(20), [this] { Stop(); });
}

bool ForeignNode::IsLinked(uint32_t peer) const {
  const auto link = links_.find(peer);
  return link != links_.end() &&
         link->second == std::pair(world_.process(peer),
                                   world_.node(peer).connections[id_]);
}

void ForeignNode::AtPeer(uint32_t peer, const SimControl::Task& task) {
  if (IsLinked(peer)) world_.sim().control(peer).Queue(task);
}

void ForeignNode::Send(replica::ClusterEnvelope envelope) {
  AtPeer(SeatOf(envelope.to), [this, envelope](replica::ControlPlane& plane,
                                               replica::Now now) {
    const replica::NodeId self{id_};
    const replica::ClusterConfig before = plane.cluster().config();
    plane.HandleMessage(self, envelope.kind, envelope.bytes, now)
        .IgnoreError();  // the refusal
    if (plane.cluster().config() != before || plane.cluster().IsAdmitted(self))
      world_.Violate(absl::StrCat("node ", SeatOf(envelope.to),
                                  " admits a node of another cluster"));
  });
}

bool ForeignNode::Receive(size_t from, size_t to,
                          const replica::ClusterEnvelope& message) {
  if (stopped_ || to != id_ || !IsLinked(static_cast<uint32_t>(from)))
    return false;
  const replica::RingSpec& theirs = world_.cluster(from).ring().spec();
  should_adopt_ |= message.kind == replica::ClusterEnvelope::Kind::kConfig &&
                   !has_data_ && plane_.cluster().config().epoch() == 1 &&
                   theirs.members.size() > 1 &&
                   FindMember(theirs, replica::NodeId{id_}) != nullptr;
  plane_
      .HandleMessage(replica::NodeId{from}, message.kind, message.bytes,
                     Clocks())
      .IgnoreError();  // the refusal
  return true;
}

void ForeignNode::CollectStats(OnStats done) {
  world_.After({}, [this, done = std::move(done)] {
    std::vector<replica::ShardStats> shards(1);
    shards.front().held = has_data_ ? 1 : 0;
    done(shards, Clocks());
  });
}

void ForeignNode::Notify(const replica::ClusterEvent::Any& event) {
  adopted_ |= std::holds_alternative<replica::ClusterEvent::Adopt>(event);
  if (adopted_ && has_data_)
    world_.Violate("a node of another cluster is told to discard its data");
  if (std::holds_alternative<replica::ClusterEvent::Reachable>(event))
    world_.Violate("a node of another cluster admits a member");
}

void ForeignNode::Stop() {
  stopped_ = true;
  for (const auto& [peer, link] : links_) {
    AtPeer(peer, [this](replica::ControlPlane& plane, replica::Now now) {
      plane.HandleLink(replica::NodeId{id_}, false, now);
    });
  }
  world_.After(absl::Milliseconds(1), [this] {
    world_.Trace(absl::StrCat("the foreign n", id_, " met ", links_.size(),
                              adopted_ ? " nodes, and would join" : " nodes"));
    if (should_adopt_ && !adopted_)
      world_.Violate(
          "an empty node is not told to join the cluster that lists it");
  });
}

}  // namespace dovetail::sim
