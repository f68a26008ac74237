#include "tests/sim/world/sim_control.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/wire/peer_codec.h"
#include "tests/sim/world/seat.h"
#include "tests/sim/world/sim_cluster.h"

namespace dovetail::sim {
namespace {

using replica::ClusterEvent;
using replica::ControlPlane;

// A second of the defaults is a period here.
replica::MembershipOptions MembershipOf(const PlanOptions& plan) {
  const absl::Duration period = absl::Microseconds(plan.gossip_period_us);
  const double scale = absl::ToDoubleSeconds(period);
  replica::MembershipOptions options;
  options.probe_period = period;
  options.probe_timeout *= scale;
  options.stall_min *= scale;
  options.exchange_period *= scale;
  options.reconnect_period *= scale;
  return options;
}

}  // namespace

std::optional<NodeFiles> NodeFiles::ReadFrom(const SimDisk& disk) {
  if (disk.file().empty()) return std::nullopt;
  crdt::Reader in(disk.file());
  NodeFiles files{
      in.Varint(),
      replica::DecodeClusterConfig(in.Bytes(in.remaining())).value()};
  files.announcements = replica::Announcements::ReadFrom(in);
  if (in.remaining() > 0) files.vote = replica::VoteState::ReadFrom(in);
  DOVETAIL_CHECK(in.Finish().ok());
  return files;
}

void NodeFiles::WriteTo(SimDisk& disk) const {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Varint(incarnation);
  out.Bytes(EncodeClusterConfig(config));
  announcements.AppendTo(out);
  if (vote != replica::VoteState()) vote.AppendTo(out);
  disk.SetFile(std::move(bytes));
}

template <class Content>
absl::Status SimControl::Store(bool works, Content& file,
                               const Content& content) {
  if (!works || node_.disk_full_until_us > world_.now_us())
    return absl::ResourceExhaustedError("the disk is full");
  if (file == content) return absl::OkStatus();
  file = content;
  files_.WriteTo(node_.disk);
  return absl::OkStatus();
}

SimControl::SimControl(SimCluster& world, uint32_t id, NodeFiles files,
                       replica::DiskId disk)
    : world_(world),
      id_(id),
      node_(world.node(id)),
      files_(std::move(files)),
      plane_(MakeSetup(disk), *this, world.NowAt(node_)) {}

ControlPlane::Setup SimControl::MakeSetup(replica::DiskId disk) {
  const PlanOptions& options = world_.plan_.options;
  const Machine& machine = node_.machine;
  files_.incarnation =
      std::max(files_.incarnation + 1, world_.NowAt(node_).wall_ms);
  ControlPlane::Setup setup;
  setup.membership = MembershipOf(options);
  setup.self = {replica::NodeId{id_},
                absl::StrCat("n", id_),
                absl::StrCat("127.0.0.1:", machine.first_port + id_),
                absl::StrCat("127.0.0.1:", 8000 + id_),
                machine.zone,
                machine.region,
                ""};
  setup.incarnation = files_.incarnation;
  setup.seed = crdt::ActorBits(node_.process->actor);
  setup.config = files_.config;
  setup.compute = std::bind_front(&SimCluster::RingOf, &world_);
  // Without votes, a wiped disk gets the same nonce and rejoins by its member
  // list.
  if (options.founders != 0) setup.own = {.founder = true, .nonce = id_ + 1};
  setup.voting.save_vote = [this](const replica::VoteState& vote) {
    return Store(node_.machine.stores_votes && world_.CanVote(), files_.vote,
                 vote);
  };
  if (options.votes == 0) return setup;
  setup.stored = files_.announcements;
  setup.own = setup.stored.Of(setup.self.id).value_or(replica::Announcement());
  setup.own.features = machine.features;
  setup.own.nonce = disk;
  setup.voting.weight = machine.weight;
  setup.voting.autopilot = options.autopilot != 0;
  setup.voting.stored = files_.vote;
  return setup;
}

void SimControl::Start() {
  files_.WriteTo(node_.disk);  // a process that cannot do so does not start
  plane_.Start(world_.NowAt(node_)).IgnoreError();  // retried
  if (world_.plan_.options.votes != 0) ReportLoad();
}

void SimControl::Queue(Task task) {
  tasks_.push_back(std::move(task));
  Wake(world_.now_us());
}

void SimControl::QueueCommand(
    std::function<void(replica::Cluster&, absl::Duration)> command) {
  Queue([this, command = std::move(command)](ControlPlane&, replica::Now) {
    Do([&](replica::Cluster& cluster, absl::Duration now) {
      command(cluster, now);
      return absl::OkStatus();
    }).IgnoreError();  // the save is retried
  });
}

absl::Status SimControl::Do(ControlPlane::Input command) {
  return plane_.Do(command, world_.NowAt(node_));
}

void SimControl::Wake(int64_t at_us) {
  at_us = std::max({at_us, node_.paused_until_us, world_.now_us()});
  if (at_us >= wake_at_us_) return;
  wake_at_us_ = at_us;
  world_.WhileRunning(id_, at_us, [this, at_us] {
    if (wake_at_us_ != at_us) return;  // overtaken by an earlier one
    wake_at_us_ = kNever;
    node_.paused_until_us > at_us ? Wake(at_us) : Run();
  });
}

void SimControl::Run() {
  world_.EnterNode(id_);
  for (; !tasks_.empty(); tasks_.pop_front())
    tasks_.front()(plane_, world_.NowAt(node_));
  plane_.HandleTimers(world_.NowAt(node_));
}

// As net/admin/load_watch.h does.
void SimControl::ReportLoad() {
  const PlanOptions& options = world_.plan_.options;
  const replica::NodeId self{id_};
  const absl::Duration now = world_.NowAt(node_).steady;
  replica::NodeLoad load;
  for (uint32_t p = 0;
       options.reported_partition_bytes > 0 && p < world_.partitions(); ++p) {
    if (cluster().ring().Owns(self, static_cast<replica::PartitionId>(p)))
      load.data_bytes += options.reported_partition_bytes;
  }
  load.disk_bytes = node_.machine.disk_bytes;
  load.disk_free_bytes =
      load.disk_bytes - std::min(load.disk_bytes, load.data_bytes);
  load.transfer_rate_max = options.reported_transfer_rate;
  load = plane_.SetOwnLoad(load, now);
  for (uint32_t peer = 0; peer < world_.size(); ++peer) {
    if (world_.node(peer).running() &&
        cluster().IsReachable(replica::NodeId{peer}) &&
        !world_.network().IsCut(id_, peer))
      world_.control(peer).plane_.HandleLoad(self, load, now);
  }
  world_.WhileRunning(id_, world_.now_us() + 1'000'000, [this] {
    Queue([this](ControlPlane&, replica::Now) { ReportLoad(); });
  });
}

void SimControl::Send(replica::ClusterEnvelope envelope) {
  const uint32_t to = SeatOf(envelope.to);
  if (world_.drops_gossip && world_.drops_gossip(id_, to, envelope)) return;
  // Lost gossip can cut a node off, which would be a second fault.
  world_.SendFrame(
      id_, to,
      net::EncodeGossip({envelope.kind, std::move(envelope.bytes)}).value(),
      world_.options().single_faults != 0);
}

net::PeerChange SimControl::LinkTo(replica::NodeId peer) {
  return world_.LinkOf(id_, SeatOf(peer));
}

void SimControl::Post(replica::ShardControl::Any input) {
  world_.PushToAll(id_, net::AsInput(input));
}

void SimControl::CollectStats(OnStats done) {
  if (!node_.machine.reports_holdings) return;
  // Without shards, a node is complete three seconds after each ring.
  const size_t shards = node_.process->lanes.size();
  const auto all = std::make_shared<std::vector<replica::ShardStats>>(1);
  const bool moves = shards == 0 && !cluster().settled() &&
                     world_.now_us() < ring_at_us_ + 3'000'000;
  all->front().held = shards == 0 && node_.machine.has_data ? 1 : 0;
  all->front().incomplete = moves || !node_.machine.reports_done ? 1 : 0;
  const Task finish = [all, done = std::move(done)](
                          ControlPlane&, replica::Now now) { done(*all, now); };
  if (shards == 0) return Queue(finish);
  world_.PushToAll(
      id_, net::ShardTask([this, all, shards, finish](replica::Shard& shard) {
        all->push_back(shard.stats());
        if (all->size() > shards) Queue(finish);
      }));
}

absl::Status SimControl::Save(
    const replica::ClusterConfig& config,
    const std::vector<replica::MemberRecord>& /*peers*/) {
  return Store(node_.machine.stores_rings, files_.config, config);
}

absl::Status SimControl::Save(const replica::Announcements& announcements) {
  return Store(node_.machine.stores_rings, files_.announcements, announcements);
}

void SimControl::Notify(const ClusterEvent::Any& event) {
  if (world_.on_cluster_event) world_.on_cluster_event(id_, event);
  const auto say = [this](const std::string& text) {
    world_.trace_.Add(world_.now_us(), "says", id_, HashOf(text), 0,
                      [&] { return absl::StrCat("node ", id_, ": ", text); });
  };
  if (const auto* ring = std::get_if<ClusterEvent::NewRing>(&event)) {
    if (ring->before != nullptr) ring_at_us_ = world_.now_us();
    world_.OnRing(id_, *ring);
  } else if (const auto* rights =
                 std::get_if<ClusterEvent::NewRights>(&event)) {
    world_.CheckRulesKept(id_, std::exchange(rules_, rights->rules),
                          rights->rules);
  } else if (const auto* up = std::get_if<ClusterEvent::Reachable>(&event)) {
    say(absl::StrCat("reaches node ", SeatOf(up->node)));
  } else if (const auto* down =
                 std::get_if<ClusterEvent::Unreachable>(&event)) {
    say(absl::StrCat("has lost node ", SeatOf(down->node)));
  } else if (const auto* line = std::get_if<ClusterEvent::LogLine>(&event)) {
    say(line->text);
  }
}

std::shared_ptr<const replica::Placement> SimControl::PlacementFor(
    const ClusterEvent::NewRing& ring) {
  return world_.PlacementFor(ring);
}

}  // namespace dovetail::sim
