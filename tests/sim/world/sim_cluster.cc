#include "tests/sim/world/sim_cluster.h"

#include <algorithm>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "net/wire/frame.h"
#include "net/wire/peer_codec.h"
#include "replica/hash.h"
#include "replica/measure/request_window.h"
#include "tests/sim/world/bent_output.h"
#include "tests/sim/world/seat.h"
#include "tests/sim/world/shard_options.h"
#include "tests/sim/world/sim_ring.h"

namespace dovetail::sim {

using replica::Envelope;
using replica::Message;
using replica::NodeId;
using replica::Now;
using replica::Shard;

SimCluster::SimCluster(const Plan& plan, Scheduler& scheduler, Trace& trace,
                       hooks::Run* hooks, Observer& observer,
                       const Overrides& overrides)
    : plan_(plan),
      scheduler_(scheduler),
      trace_(trace),
      hooks_(hooks),
      observer_(observer),
      first_ring_(overrides.first_ring),
      shard_options_(
          overrides.shard_options.value_or(ToShardOptions(plan.options))),
      placement_(overrides.placement),
      network_(scheduler, plan,
               [this](uint32_t from, uint32_t to, const Frame& frame) {
                 OnFrame(from, to, frame);
               }),
      nodes_(static_cast<size_t>(plan.options.nodes)),
      chance_(plan.seed, "cluster") {
  if (!first_ring_ && plan.options.ring != 0) first_ring_ = FirstRingOf(plan);
  if (first_ring_) placement_ = PlacementFor(NewRingOf(*first_ring_));
  if (placement_ == nullptr) placement_ = FirstPlacement(plan);
  for (uint32_t id = 0; id < size(); ++id) {
    Stream clock(plan.seed, "clock", id);
    const int64_t offset = plan.options.offset_ms;
    const int64_t drift = plan.options.drift_ppm;
    nodes_[id].clock = {clock.Between(-offset, offset),
                        clock.Between(-drift, drift)};
    nodes_[id].machine = {ZoneOf(plan, id), RegionOf(plan, id)};
    nodes_[id].believes.assign(size(), crdt::ActorId{});
    nodes_[id].linked_to_start.assign(size(), 0);
  }
}

Shard& SimCluster::ShardOf(uint32_t node, replica::PartitionId partition) {
  Process& process = *nodes_[node].process;
  return *process.lanes[Index(partition) % process.lanes.size()].shard;
}

Now SimCluster::NowAt(const Node& node) const {
  const int64_t us = scheduler_.now_us();
  return {absl::Microseconds(us), node.clock.WallMs(us)};
}

// --- Processes ---------------------------------------------------------------

void SimCluster::StartAll() {
  for (uint32_t id = 0; id < size(); ++id) Start(id);
}

void SimCluster::Start(uint32_t id) {
  Node& node = nodes_[id];
  node.start_at_us = kNever;
  if (node.running() || WaitsToJoin(id)) return;
  node.needs_restart = false;
  if (node.row_unreadable) {
    node.disk.ClearFaults();
    node.row_unreadable = false;
  }
  const absl::Status opened = Open(id);
  trace_.Add(scheduler_.now_us(), "start", id, node.starts, opened.ok(),
             [&] { return absl::StrCat("node ", id, " ", opened.ToString()); });
  if (!opened.ok()) {
    node.process.reset();
    if (!node.disk.bad() && !node.disk_failed_ever) {
      observer_.OnViolation(
          absl::StrCat("node ", id, " cannot start: ", opened.ToString()));
    }
    return;
  }
  observer_.OnStarted(id);
  for (uint32_t lane = 0; lane < node.process->lanes.size(); ++lane) {
    Wake(id, lane, scheduler_.now_us());
  }
  node.believes.assign(size(), crdt::ActorId{});
  node.linked_to_start.assign(size(), 0);
  ReconsiderAll(id, plan_.options.connect_us);
}

absl::Status SimCluster::Open(uint32_t id) {
  Node& node = nodes_[id];
  std::optional<NodeFiles> files;
  if (first_ring_) files = StartFiles(id);
  node.process = std::make_unique<Process>(node.disk);
  Process& process = *node.process;
  process.started_us = scheduler_.now_us();
  ++node.starts;
  EnterNode(id);
  process.actor =
      crdt::MakeActorId(crdt::ActorKind::kNode,
                        Stream(plan_.seed, "actor", id, node.starts).Next());
  if (DOVETAIL_MUTANT("a restored disk keeps its incarnation")) {
    auto recorded = replica::RecordedActors(process.storage);
    if (recorded.ok() && !recorded->empty()) process.actor = recorded->back();
  }
  DOVETAIL_RETURN_IF_ERROR(
      replica::RecordActor(process.storage, process.actor, node.disk_state));
  node.disk_state = replica::DiskState::kIntact;
  DOVETAIL_ASSIGN_OR_RETURN(const auto actors,
                            replica::RecordedActors(process.storage));
  const replica::DiskId disk = crdt::ActorBits(actors.front());
  std::shared_ptr<const replica::Placement> placement = placement_;
  replica::RingStamp ring;
  if (files) {
    ring = files->config.ring->stamp();
    placement = PlacementFor(NewRingOf(*files->config.ring));
    if (ring != newest_ring_) late_start_us_ = scheduler_.now_us();
  }
  const auto shards = static_cast<uint32_t>(plan_.options.shards);
  const auto unlisted =
      std::make_shared<replica::UnlistedBoard>(placement->partitions(), shards);
  for (uint32_t i = 0; i < shards; ++i) {
    Lane lane;
    lane.shard = std::make_unique<Shard>(
        shard_options_, *placement,
        Shard::Identity{NodeId{id}, process.actor, i, shards,
                        node.machine.region, unlisted, nullptr, disk},
        process.door);
    lane.placement = placement;
    lane.ring = ring;
    lane.inputs = std::make_unique<InputQueue>(
        plan_.options, *lane.shard, shard_options_.commands,
        [this, id, i, &process](const replica::Prefetch& read,
                                net::Prefetched done) {
          read(process.door);
          AfterDisk(id, i,
                    chance_.Exponential(plan_.options.background_read_us),
                    done);
        });
    UpdateFlags(lane);
    UpdateBuckets(lane, {});
    lane.shard->SetRestoring(history_.restoring());
    DOVETAIL_RETURN_IF_ERROR(lane.shard->Open(NowAt(node)));
    process.lanes.push_back(std::move(lane));
  }
  if (!files) return absl::OkStatus();
  process.control =
      std::make_unique<SimControl>(*this, id, *std::move(files), disk);
  process.control->Start();
  return absl::OkStatus();
}

void SimCluster::Kill(uint32_t id, Death death, int64_t down_us) {
  Node& node = nodes_[id];
  trace_.Add(scheduler_.now_us(), "stop", id, static_cast<uint64_t>(death),
             static_cast<uint64_t>(down_us),
             [&] { return absl::StrCat("node ", id); });
  if (death == Death::kPower) history_.OnPowerLoss(id);
  if (death == Death::kDisk) history_.OnDiskLoss(id, now_us());
  if (node.running()) {
    if (first_ring_ && control(id).plane().unsaved()) ForgetTakenAt(id);
    node.process.reset();
    node.freezes_for_us = node.frozen_until_us = 0;
    observer_.OnStopped(id, death);
    TellListeners(&Listener::on_stopped, id);
    // The kernel closes the sockets of a process.
    const bool closed = plan_.options.tcp_links != 0 && death != Death::kPower;
    for (uint32_t peer = 0; peer < size(); ++peer) {
      if (peer != id)
        ReconsiderLater(peer, id, closed ? 2'000 : plan_.options.detect_us);
    }
  } else if (death == Death::kDisk) {
    observer_.OnStopped(id, death);
  }
  // A configuration that its disk could not take is gone with the process.
  if (plan_.options.ring != 0) FindNewestRing();
  const int64_t at = scheduler_.now_us() + down_us;
  // The later of two wins: the earlier one finds another time written here.
  if (node.start_at_us == kNever || node.start_at_us < at) {
    node.start_at_us = at;
    scheduler_.At(at, [this, id, at] {
      if (nodes_[id].start_at_us == at) Start(id);
    });
  }
}

void SimCluster::Crash(uint32_t id, int64_t lose_permille, int64_t down_us) {
  Node& node = nodes_[id];
  if (!node.running()) return;
  Kill(id, lose_permille > 0 ? Death::kPower : Death::kProcess, down_us);
  if (lose_permille > 0) {
    const auto unsynced = static_cast<int64_t>(node.disk.unsynced_batches());
    node.disk.CrashLosing(
        static_cast<size_t>((unsynced * lose_permille + 999) / 1000));
  }
}

void SimCluster::Stop(uint32_t id, int64_t down_us) {
  const Node& node = nodes_[id];
  Control(id, [](Shard& shard) { shard.PrepareToStop(); });
  for (uint32_t i = 0; node.running() && i < node.process->lanes.size(); ++i)
    Turn(id, i);
  // After a failed fsync the process ends all the same.
  if (node.running()) node.process->door.Sync().IgnoreError();
  Crash(id, 0, down_us);
}

void SimCluster::CrashWithDisk(uint32_t id, int64_t down_us) {
  Kill(id, Death::kDisk, down_us);
}

void SimCluster::ReplaceDisk(uint32_t id, SimDisk disk, int64_t down_us) {
  Kill(id, Death::kDisk, down_us);
  nodes_[id].disk = std::move(disk);
  ForgetTakenAt(id);
  if (plan_.options.ring != 0) FindNewestRing();
  nodes_[id].row_unreadable = false;
}

void SimCluster::Pause(uint32_t id, int64_t for_us) {
  int64_t& until = nodes_[id].paused_until_us;
  until = std::max(until, scheduler_.now_us() + for_us);
}

void SimCluster::HealAll() {
  network_.HealAll();
  for (uint32_t id = 0; id < size(); ++id) Heal(id);
}

void SimCluster::HealCore(uint64_t nodes) {
  const auto in_core = [&](uint32_t id) { return ((nodes >> id) & 1) != 0; };
  network_.HealAll();
  for (uint32_t a = 0; a < size(); ++a) {
    for (uint32_t b = 0; b < size(); ++b) {
      // Until HealAll.
      if (in_core(a) != in_core(b)) CutBetween(a, b, kNever / 2);
    }
  }
  for (uint32_t id = 0; id < size(); ++id) {
    if (in_core(id)) Heal(id);
  }
}

void SimCluster::Heal(uint32_t id) {
  Node& node = nodes_[id];
  node.paused_until_us = node.freezes_for_us = node.frozen_until_us = 0;
  node.starved_until_us = node.fades_until_us = node.stalled_until_us = 0;
  node.machine.stores_rings = node.machine.stores_votes = true;
  node.slow_until_us = 0;
  node.disk_full_until_us = node.disk_short_until_us = 0;
  node.disk_slow_until_us = 0;
  if (node.disk.bad()) {
    ReplaceDisk(id, SimDisk(), 0);  // what an operator does with such a disk
  } else if (node.row_unreadable || node.needs_restart) {
    Crash(id, 0, 0);
  }
  node.disk.ClearFaults();
  if (!node.running()) Start(id);
  if (node.running() && first_ring_) control(id).Wake(now_us());
  for (uint32_t lane = 0; node.running() && lane < node.process->lanes.size();
       ++lane) {
    Wake(id, lane, scheduler_.now_us());
  }
  ReconsiderAll(id, plan_.options.connect_us);
}

// --- Inputs ------------------------------------------------------------------

bool SimCluster::Submit(uint32_t id, replica::ClientRequest request) {
  if (!nodes_[id].running()) return false;
  const crdt::ObjectId* const object = net::ObjectOf(request);
  const uint32_t lane =
      object == nullptr
          ? 0
          : LaneOf(id, replica::PartitionOf(object->bucket, object->key,
                                            partitions(), has_redis_types()));
  Push(id, lane, std::move(request));
  return true;
}

void SimCluster::Follow(uint32_t id, replica::FollowRequest request) {
  const uint32_t lane = LaneOf(id, request.ask.lead);
  Push(id, lane, std::move(request));
}

void SimCluster::SubmitCommands(uint32_t id, replica::CommandRequest request) {
  const uint32_t lane = LaneOf(id, request.partition);
  Push(id, lane, std::move(request));
}

void SimCluster::PushToAll(uint32_t id, const Input& input) {
  for (uint32_t lane = 0; lane < nodes_[id].process->lanes.size(); ++lane)
    Push(id, lane, input);
}

void SimCluster::Control(uint32_t id, absl::FunctionRef<void(Shard&)> action) {
  Node& node = nodes_[id];
  if (!node.running()) return;
  EnterNode(id);
  for (uint32_t lane = 0; lane < node.process->lanes.size(); ++lane) {
    action(*node.process->lanes[lane].shard);
    Wake(id, lane, scheduler_.now_us());
  }
}

uint32_t SimCluster::LaneOf(uint32_t id, replica::PartitionId partition) const {
  return Index(partition) %
         static_cast<uint32_t>(nodes_[id].process->lanes.size());
}

void SimCluster::Push(uint32_t id, uint32_t lane, Input input) {
  nodes_[id].process->lanes[lane].inputs->Push(std::move(input),
                                               absl::Microseconds(now_us()));
  Wake(id, lane, scheduler_.now_us());
}

void SimCluster::Wake(uint32_t id, uint32_t lane_index, int64_t at_us) {
  Node& node = nodes_[id];
  Lane& lane = node.process->lanes[lane_index];
  at_us = std::max(
      {at_us, lane.busy_until_us, node.paused_until_us, scheduler_.now_us()});
  if (at_us >= lane.wake_at_us) return;
  lane.wake_at_us = at_us;
  WhileRunning(id, at_us, [this, id, lane_index, at_us, &node, &lane] {
    if (lane.wake_at_us != at_us) return;  // woken earlier meanwhile
    lane.wake_at_us = kNever;
    node.paused_until_us > at_us ? Wake(id, lane_index, at_us)
                                 : Turn(id, lane_index);
  });
}

// --- Turns -------------------------------------------------------------------

void SimCluster::Turn(uint32_t id, uint32_t lane_index) {
  Node& node = nodes_[id];
  Process& process = *node.process;
  Lane& lane = process.lanes[lane_index];
  Shard& shard = *lane.shard;
  ++turns_;
  EnterNode(id);
  UpdateRowFormat();
  UpdateDiskRoom(nodes_, id, shard, scheduler_.now_us());
  shard.SetBackgroundReads(plan_.options.background_read_us > 0);
  const Now now = NowAt(node);
  const std::vector<net::Boxed> inputs = lane.inputs->Take(
      {now.steady, plan_.options.background_read_us > 0,
       node.stalled_until_us > now_us() ? node.write_pressure : 0});
  for (const net::Boxed& queued : inputs) {
    if (!std::holds_alternative<net::ShardTask>(queued->input))
      Handle(id, lane, std::move(*queued), now);
  }
  if (now.steady >= shard.next_deadline()) {
    UpdateFlags(lane);
    shard.HandleTimers(now);
    PassOnTold(id, shard);
  }
  replica::Output output = shard.EndTurn(now);
  PassOnTold(id, shard);
  replica::Output shown = output;
  for (Envelope& envelope : shown.messages) {
    whole_.MakeWhole(envelope.message);
    abbreviations_.Expand(envelope.message);
  }
  observer_.OnTurn(id, shard, shown);
  TraceTurn(id, lane_index, inputs.size(), output);
  if (output.fatal.ok()) output.fatal = BeginDiskWork(id, lane_index, output);
  if (!output.fatal.ok()) {
    if (!node.disk_failed_ever) {
      observer_.OnViolation(
          absl::StrCat("node ", id, " gave up: ", output.fatal.ToString()));
    }
    return Kill(id, Death::kProcess, 1'000'000);
  }
  lane.busy_until_us = scheduler_.now_us() + TurnTime(node);
  if (const int64_t frozen = std::exchange(node.freezes_for_us, 0);
      frozen > 0) {
    Pause(id, frozen);
    lane.busy_until_us = node.frozen_until_us = node.paused_until_us;
    ReconsiderAll(id, plan_.options.detect_us);
    WhileRunning(id, node.frozen_until_us,
                 [this, id] { ReconsiderAll(id, plan_.options.connect_us); });
  }
  lane.inputs->OnTurnEnded(absl::Microseconds(lane.busy_until_us));
  for (const net::Boxed& queued : inputs) {
    if (const auto* query = std::get_if<net::ShardTask>(&queued->input))
      (*query)(shard);
  }
  Release(id, lane_index, std::move(output));
  const absl::Duration next =
      std::min(shard.next_deadline(), lane.inputs->next_deadline());
  if (next < absl::InfiniteDuration())
    Wake(id, lane_index, absl::ToInt64Microseconds(next) + 1);
}

void SimCluster::TraceTurn(uint32_t id, uint32_t lane_index, size_t inputs,
                           const replica::Output& output) {
  trace_.Add(scheduler_.now_us(), "turn", id, inputs,
             output.messages.size() + (output.replies.size() << 20), [&] {
               return absl::StrCat("node ", id, " lane ", lane_index, ": ",
                                   inputs, " inputs, ", output.messages.size(),
                                   " messages, ", output.replies.size(),
                                   " replies");
             });
  for (const std::string& line : output.notices) {
    trace_.Add(scheduler_.now_us(), "says", id, lane_index, HashOf(line),
               [&] { return absl::StrCat("node ", id, ": ", line); });
  }
}

void SimCluster::AfterDisk(uint32_t id, uint32_t lane, int64_t us, Input done) {
  if (nodes_[id].disk_slow_until_us > now_us()) us = nodes_[id].disk_slow_us;
  WhileRunning(id, now_us() + 1 + us, [this, id, lane, done = std::move(done)] {
    Push(id, lane, done);
  });
}

// It covers what is committed by now; the shard hears of it later.
absl::Status SimCluster::BeginDiskWork(uint32_t id, uint32_t lane,
                                       const replica::Output& output) {
  Node& node = nodes_[id];
  for (const replica::BackgroundRead& read : output.reads)
    AfterDisk(id, lane, plan_.options.background_read_us,
              net::ReadDone{read(node.process->door)});
  if (!output.fsync_due) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(node.process->door.Sync());
  AfterDisk(id, lane, plan_.options.fsync_us, net::Fsynced{});
  return absl::OkStatus();
}

int64_t SimCluster::TurnTime(Node& node) {
  const int64_t now = scheduler_.now_us();
  const bool slow = node.slow_until_us > now;
  const bool slow_disk = node.disk_slow_until_us > now;
  const DiskDoor::Calls calls = node.process->door.TakeCalls();
  return 1 + (slow ? node.slow_step_us : plan_.options.step_us) +
         calls.commits *
             (slow_disk ? node.disk_slow_us : plan_.options.commit_us) +
         calls.fsyncs *
             (slow_disk ? node.disk_slow_us : plan_.options.fsync_us);
}

void SimCluster::Handle(uint32_t id, Lane& lane, net::Queued queued, Now now) {
  Shard& shard = *lane.shard;
  Input& input = queued.input;
  if (plan_.options.background_read_us > 0 && plan_.options.real_queues == 0)
    Warm(nodes_[id], shard, input);
  if (auto* request = std::get_if<replica::ClientRequest>(&input)) {
    request->options.client = ClientOf(*request);
    observer_.BeforeRequest(id, shard, *request);
    shard.HandleRequest(std::move(*request), now);
  } else if (auto* peer = std::get_if<PeerInput>(&input)) {
    Message copy = peer->message;
    const bool abridged = whole_.MakeWhole(copy);
    abbreviations_.Expand(copy);
    const uint64_t unknown = abridged ? shard.stats().bases_unknown : 0;
    observer_.BeforeMessage(id, shard, copy);
    shard.HandleMessage(peer->from, std::move(peer->message), now);
    if (abridged && shard.stats().bases_unknown > unknown)
      return;  // as if lost
    observer_.AfterMessage(id, shard, SeatOf(peer->from), copy);
  } else if (auto* follow = std::get_if<replica::FollowRequest>(&input)) {
    shard.HandleFollow(std::move(*follow), now);
  } else if (auto* commands = std::get_if<replica::CommandRequest>(&input)) {
    if (plan_.options.real_queues != 0) net::TagClient(queued);
    shard.HandleCommands(std::move(*commands), now, now.steady - queued.at);
  } else {
    HandleControl(id, lane, std::move(input), now);
  }
  PassOnTold(id, shard);
}

void SimCluster::HandleControl(uint32_t id, Lane& lane, Input input, Now now) {
  Shard& shard = *lane.shard;
  if (const auto* ring = std::get_if<net::NewPlacement>(&input)) {
    // That nothing moves any more changes no owners.
    if (ring->ring != lane.ring) ring_heard_us_ = now_us();
    lane.placement = ring->placement;
    lane.ring = ring->ring;
    observer_.BeforePlacement(id, shard);
    return shard.HandlePlacement(*ring->placement, now);
  }
  if (const auto* flags = std::get_if<net::NewFlags>(&input)) {
    lane.flags = flags->flags;
    return UpdateFlags(lane);
  }
  if (const auto* all = std::get_if<net::NewBuckets>(&input))
    return UpdateBuckets(lane, *all->buckets);
  if (const auto* link = std::get_if<net::PeerChange>(&input)) {
    lane.reachable.erase(link->peer);
    if (link->up) lane.reachable.insert(link->peer);
    if (!link->up) observer_.BeforePeerDown(id, shard);
  }
  net::TellShard(std::move(input), shard, now);
}

void SimCluster::PassOnTold(uint32_t id, Shard& shard) {
  if (hooks_ == nullptr) return;
  std::vector<Ran> writes;
  for (const auto& [what, values] : hooks_->TakeTold()) {
    const replica::RequestId request{values[0]};
    const replica::PartitionId partition{static_cast<uint16_t>(values[1])};
    const replica::ReadTicket ticket{crdt::ActorId{values[2]}, values[3]};
    if (absl::string_view(what) == "forward: sent") {
      const NodeId to{static_cast<uint32_t>(values[4])};
      observer_.OnPassedOn(id, SeatOf(to), request, ticket);
    } else if (absl::string_view(what) == "forward: taken") {
      observer_.OnTaken(id, shard, request, ticket);
    } else if (absl::string_view(what) == "read: released") {
      writes.push_back({request, partition, {}, false, false, false, true});
    } else if (absl::string_view(what) == "read: resumed") {
      observer_.OnReadResumed(shard, partition, ticket);
    } else if (absl::EndsWith(what, ": stands for")) {
      if (absl::StartsWith(what, "fold")) ++folded_runs_;
      abbreviations_.Add(partition, {crdt::ActorId{values[5]}, values[0]},
                         {crdt::ActorId{values[2]}, values[3], values[4]});
    } else {
      const bool more = (values[5] & 2) != 0;
      const bool resumes = (values[5] & 4) != 0;
      writes.push_back({request,
                        partition,
                        {crdt::ActorId{values[2]}, values[3], values[4]},
                        (values[5] & 1) != 0,
                        more,
                        more && !resumes,
                        false,
                        (values[5] & 8) != 0,
                        (values[5] & 16) != 0});
    }
  }
  if (!writes.empty()) observer_.OnRan(id, shard, writes);
}

void SimCluster::Release(uint32_t id, uint32_t lane_index,
                         replica::Output output) {
  Lane& lane = nodes_[id].process->lanes[lane_index];
  std::vector<Envelope> sent = std::exchange(lane.delayed, {});
  std::ranges::move(output.messages, std::back_inserter(sent));
  output.messages.clear();
  BendMessages(sent, lane.delayed);
  if (sent.empty() && output.replies.empty() && output.follows.empty() &&
      output.commands.empty())
    return;
  // What one shard of a node says to another takes no wire.
  std::vector<Message> own;
  std::erase_if(sent, [&](Envelope& envelope) {
    if (Index(envelope.to) != id) return false;
    own.push_back(std::move(envelope.message));
    return true;
  });
  // The process that committed the turn may die before it can speak.
  WhileRunning(id, lane.busy_until_us,
               [this, id, frames = Encode(id, sent, lane.ring),
                own = std::move(own), output = std::move(output)]() mutable {
                 for (Message& message : own) {
                   const uint32_t its = LaneOf(id, message.partition);
                   Push(id, its, PeerInput{NodeId{id}, std::move(message)});
                 }
                 for (auto& [to, bytes] : frames) {
                   if (plan_.options.votes == 0 ||
                       control(id).cluster().IsAdmitted(NodeId{to}))
                     SendFrame(id, to, std::move(bytes));
                 }
                 for (const replica::ClientReply& reply : output.replies) {
                   observer_.OnReply(id, reply);
                   TellListeners(&Listener::on_reply, reply);
                 }
                 for (const auto& reply : output.follows)
                   TellListeners(&Listener::on_follow, reply);
                 for (const auto& reply : output.commands)
                   TellListeners(&Listener::on_commands, reply);
               });
}

}  // namespace dovetail::sim
