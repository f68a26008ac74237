#include "tests/autopilot/world.h"

#include <algorithm>
#include <iostream>
#include <variant>

#include "absl/strings/str_format.h"
#include "crdt/check.h"
#include "replica/cluster/placement_of.h"
#include "replica/unlisted_board.h"
#include "src/redis/commands/command_table.h"

namespace dovetail::autopilot {

using replica::ClusterEvent;
using replica::Now;
using replica::Shard;

World::World(Setup setup) : setup_(std::move(setup)), random_(setup_.seed) {
  options_.commands = &redis::Commands();
  options_.quorums_default = replica::Quorums::kStrict;
  options_.log_block_events = 4;  // simulated logs are short
  options_.scrub_rows_per_round = 20;
  replica::RingSpec first{1, setup_.partitions, setup_.replicas, {}, {}};
  for (const Machine& founder : setup_.founders) {
    first.members.push_back({IdOf(size()), founder.zone, founder.region,
                             founder.weight, random_.Next(), NameOf(size())});
    nodes_.emplace_back().machine = founder;
  }
  for (size_t node = 0; node < size(); ++node) {
    nodes_[node].config = {
        replica::FirstRing(first, {}).value(), {}, {}, {}, {}};
    nodes_[node].founder = true;
    Start(node);
  }
}

// --- Time -------------------------------------------------------------------

Now World::Clocks() const {
  return {now_, 1'800'000'000'000 +
                    static_cast<uint64_t>(absl::ToInt64Milliseconds(now_))};
}

absl::Duration World::Between(int64_t least_ms, int64_t most_ms) {
  const auto span_us = static_cast<size_t>(most_ms - least_ms) * 1000;
  return absl::Milliseconds(least_ms) +
         absl::Microseconds(random_.Below(span_us + 1));
}

void World::After(absl::Duration delay, std::function<void()> task) {
  agenda_.emplace(now_ + std::max(delay, absl::ZeroDuration()),
                  std::move(task));
}

void World::Post(size_t node, absl::Duration delay,
                 std::function<void()> task) {
  After(delay, [this, node, actor = nodes_[node].actor,
                task = std::move(task)]() mutable {
    if (!runs(node) || nodes_[node].actor != actor) return;
    const absl::Duration pause = machine(node).paused_until - now_;
    pause > absl::ZeroDuration() ? Post(node, pause, std::move(task)) : task();
  });
}

void World::RunFor(absl::Duration time) {
  const absl::Duration end = now_ + time;
  while (!agenda_.empty() && agenda_.begin()->first <= end) {
    const auto next = agenda_.extract(agenda_.begin());
    now_ = next.key();
    next.mapped()();
  }
  now_ = end;
}

bool World::RunUntil(const std::function<bool()>& done, absl::Duration limit) {
  for (const absl::Duration end = now_ + limit; !done();
       RunFor(absl::Milliseconds(50))) {
    if (now_ >= end) return false;
  }
  return true;
}

void World::Trace(const std::string& line) const {
  if (setup_.trace)
    std::cout << absl::StrFormat("%9.4f %s\n", absl::ToDoubleSeconds(now_),
                                 line);
}

void World::Violate(const std::string& what) {
  Trace("VIOLATION: " + what);
  if (violation_.empty()) violation_ = what;
}

// --- Processes --------------------------------------------------------------

size_t World::Add(Machine machine) {
  nodes_.emplace_back().machine = std::move(machine);
  Start(size() - 1);
  return size() - 1;
}

void World::FetchConfig(size_t node) {
  const size_t first = random_.Below(size());
  for (size_t i = 0; i < size() && !nodes_[node].config; ++i) {
    const size_t seed = (first + i) % size();
    if (runs(seed) && !LinkOf(node, seed).cut)
      nodes_[node].config = cluster(seed).config();
  }
}

void World::Start(size_t node) {
  if (runs(node)) return;
  Node& it = nodes_[node];
  FetchConfig(node);
  if (!it.config) return After(absl::Seconds(1), [this, node] { Start(node); });
  Trace(NameOf(node) + " starts");
  for (size_t peer = 0; peer < size(); ++peer) {
    if (peer == node) continue;
    SetLink(node, peer, false);
    Notice(node, peer, Between(5, 300));
  }
  it.actor = crdt::MakeActorId(crdt::ActorKind::kNode, random_.Next());
  it.process = std::make_unique<Process>(it.disk);
  DOVETAIL_CHECK(
      replica::RecordActor(it.process->storage, it.actor, it.disk_state).ok());
  it.disk_state = replica::DiskState::kIntact;
  const uint64_t disk = crdt::ActorBits(
      replica::RecordedActors(it.process->storage).value().front());
  OpenShards(node, disk);
  OpenCluster(node, disk);
  Drain(node);
  Post(node, Between(0, 300), [this, node] { Report(node); });
}

void World::OpenShards(size_t node, uint64_t disk) {
  Node& it = nodes_[node];
  const auto board =
      std::make_shared<replica::UnlistedBoard>(setup_.partitions);
  for (uint32_t i = 0; i < setup_.shards; ++i) {
    auto shard = std::make_unique<Shard>(
        options_, replica::PlacementOf(*it.config->ring).value(),
        Shard::Identity{IdOf(node), it.actor, i, setup_.shards,
                        it.machine.region, board, nullptr, disk},
        it.process->storage);
    shard->HandleFeatures(replica::kRedisFeatures);
    DOVETAIL_CHECK(shard->Open(Clocks()).ok());
    it.process->lanes.push_back({std::move(shard)});
  }
}

void World::OpenCluster(size_t node, uint64_t disk) {
  Node& it = nodes_[node];
  replica::MembershipOptions gossip;
  for (absl::Duration* period :
       {&gossip.probe_period, &gossip.probe_timeout, &gossip.stall_min,
        &gossip.exchange_period, &gossip.reconnect_period}) {
    *period *= setup_.gossip_scale;
  }
  const auto saver = [](const bool& works, auto& file) {
    return [&works, &file](const auto& content) {
      if (!works) return absl::ResourceExhaustedError("the disk is full");
      file = content;
      return absl::OkStatus();
    };
  };
  replica::Announcements own;
  own.Record(IdOf(node), {it.machine.features, it.founder, disk});
  const std::string name = NameOf(node);
  it.process->cluster = std::make_unique<replica::Cluster>(
      gossip,
      replica::MemberInfo{IdOf(node), name, name, name, it.machine.zone,
                          it.machine.region, ""},
      Clocks().wall_ms, crdt::ActorBits(it.actor), *it.config, now_, own,
      replica::VotingOptions{it.machine.weight, setup_.autopilot, it.vote,
                             saver(it.machine.stores_votes, it.vote),
                             saver(it.machine.stores_rings, it.config)},
      [this](const replica::RingSpec& spec) {
        auto& shared = computed_[spec.epoch];
        if (shared == nullptr || shared->spec() != spec)
          shared = ComputeShared(spec);
        return shared;
      });
}

void World::Kill(size_t node, bool power_loss) {
  if (!runs(node)) return;
  Trace(NameOf(node) + (power_loss ? " loses power" : " dies"));
  Node& it = nodes_[node];
  it.process.reset();
  it.machine.paused_until = {};
  if (power_loss) it.disk.CrashLosing(it.disk.unsynced_batches());
  for (size_t peer = 0; peer < size(); ++peer) {
    if (peer != node) Notice(node, peer, Between(0, power_loss ? 2'000 : 5));
  }
}

void World::Wipe(size_t node, bool files_too) {
  Kill(node);
  Trace(NameOf(node) + " is wiped");
  nodes_[node].disk.Wipe();
  if (!files_too) return;
  nodes_[node].config.reset();
  nodes_[node].vote = {};
  nodes_[node].founder = false;
}

void World::LoseWritesSince(size_t node, const sim::SimDisk& image) {
  Kill(node);
  nodes_[node].disk = image;
  nodes_[node].disk_state = replica::DiskState::kLostSyncedWrites;
}

// --- The cluster, driven as by net/peer/cluster_driver.cc -------------------

absl::Status World::Do(size_t node, const Input& input) {
  replica::Cluster& its = *nodes_[node].process->cluster;
  its.voting().SetWallClock(Clocks().wall_ms);
  absl::Status status = input(its, now_);
  Drain(node);
  return status;
}

void World::Drain(size_t node) {
  Process& process = *nodes_[node].process;
  replica::Cluster& its = *process.cluster;
  for (const ClusterEvent::Any& event : its.TakeEvents()) OnEvent(node, event);
  if (its.TakeUnsaved() && machine(node).stores_rings)
    nodes_[node].config = its.config();
  for (replica::ClusterEnvelope& envelope : its.TakeMessages()) {
    const size_t to = NumberOf(envelope.to);
    if (drops_gossip && drops_gossip(node, to, envelope)) continue;
    Carry(node, to, [this, node, to, message = std::move(envelope)] {
      const absl::Status handled = Do(to, [&](auto& peer, auto now) {
        return peer.HandleMessage(IdOf(node), message.kind, message.bytes, now);
      });
      if (absl::IsInvalidArgument(handled)) Violate(handled.ToString());
    });
  }
  const absl::Duration at = its.next_deadline();
  if (at >= process.timer_at) return;
  process.timer_at = at;
  Post(node, at - now_, [this, node, at, &process] {
    if (process.timer_at != at) return;
    process.timer_at = absl::InfiniteDuration();
    process.cluster->voting().SetWallClock(Clocks().wall_ms);
    process.cluster->HandleTimers(now_);
    Drain(node);
  });
}

void World::OnEvent(size_t node, const ClusterEvent::Any& event) {
  if (const auto* ring = std::get_if<ClusterEvent::NewRing>(&event)) {
    OnRing(node, *ring);
  } else if (const auto* up = std::get_if<ClusterEvent::Reachable>(&event)) {
    GiveAll(node, [peer = up->node,
                   actor = nodes_[node].process->peers.at(NumberOf(up->node))](
                      Shard& shard, Now now) {
      shard.HandlePeerUp(peer, now, actor, replica::FeatureSet::All());
    });
  } else if (const auto* down =
                 std::get_if<ClusterEvent::Unreachable>(&event)) {
    GiveAll(node, [peer = down->node](Shard& shard, Now now) {
      shard.HandlePeerDown(peer, now);
    });
  } else if (const auto* line = std::get_if<ClusterEvent::LogLine>(&event)) {
    Trace(absl::StrCat(NameOf(node), ": ", line->text));
  }
}

void World::OnRing(size_t node, const ClusterEvent::NewRing& event) {
  const replica::CommittedRing& used = *cluster(node).config().ring;
  const auto [known, is_new] = rings_.try_emplace(used.epoch(), used);
  if (known->second != used)
    Violate(absl::StrCat("two rings of epoch ", used.epoch()));
  if (event.before != nullptr) nodes_[node].process->ring_at = now_;
  if (event.before == nullptr) settled_epochs_.insert(used.epoch());
  if (setup_.shards == 0) return;
  const auto placement = replica::PlacementOf(
      *event.ring, event.lineage, event.before.get(), event.gone, event.voted);
  for (uint32_t p = 0; is_new && p < setup_.partitions; ++p) {
    std::string line =
        absl::StrCat("epoch ", used.epoch(), ", partition ", p, ":");
    for (const auto owner :
         placement.Owners(static_cast<replica::PartitionId>(p)))
      absl::StrAppend(&line, " ", NameOf(NumberOf(owner)),
                      placement.RegionOf(owner));
    Trace(line);
  }
  GiveAll(node, [placement](Shard& shard, Now now) {
    shard.HandlePlacement(placement, now);
  });
}

// As DataWatch and LoadWatch do.
void World::Report(size_t node) {
  Post(node, absl::Seconds(1), [this, node] { Report(node); });
  Process& process = *nodes_[node].process;
  replica::Cluster& its = *process.cluster;
  replica::NodeLoad load;
  for (uint32_t p = 0; setup_.partition_bytes > 0 && p < setup_.partitions;
       ++p) {
    if (its.ring().Owns(IdOf(node), static_cast<replica::PartitionId>(p)))
      load.data_bytes += setup_.partition_bytes;
  }
  load.disk_bytes = machine(node).disk_bytes;
  load.disk_free_bytes =
      load.disk_bytes - std::min(load.disk_bytes, load.data_bytes);
  load.transfer_rate_max = setup_.transfer_rate;
  load = its.SetOwnLoad(load, now_);
  for (size_t peer = 0; peer < size(); ++peer) {
    if (runs(peer) && its.IsReachable(IdOf(peer)))
      nodes_[peer].process->cluster->HandleLoad(IdOf(node), load, now_);
  }
  replica::Holdings holdings{true, its.ring_stamp(),
                             machine(node).reports_done ? 0u : 1u};
  if (process.lanes.empty() && !its.settled() &&
      now_ < process.ring_at + absl::Seconds(3))
    return;
  for (const Lane& lane : process.lanes) {
    if (lane.shard->PlacementEpoch() != holdings.ring.epoch) return;
    holdings.incomplete +=
        static_cast<uint32_t>(lane.shard->stats().incomplete);
  }
  its.SetHoldings(holdings, now_);
  Drain(node);
}

bool World::LostIncompleteMember() const {
  for (const auto& [epoch, next] : rings_) {
    if (!next.before() || settled_epochs_.contains(epoch - 1)) continue;
    for (const auto& member : next.before()->ring.members) {
      if (FindMember(next.ring(), member.id) == nullptr) return true;
    }
  }
  return false;
}

bool World::IsSettled() const {
  for (size_t node = 0; node < size(); ++node) {
    if (!runs(node)) continue;
    const replica::Cluster& its = cluster(node);
    if (its.ring_stamp() != ring().stamp() || !its.settled() ||
        !its.voting().IsDiskAdmitted())
      return false;
  }
  return true;
}

// --- Shards -----------------------------------------------------------------

Shard& World::shard(size_t node, replica::PartitionId partition) {
  return *nodes_[node].process->lanes[Index(partition) % setup_.shards].shard;
}

void World::Submit(size_t node, replica::ClientRequest request, OnReply done) {
  request.id = replica::RequestId{next_request_++};
  requests_.emplace(request.id, std::move(done));
  const crdt::ObjectId* object = nullptr;
  if (const auto* write = std::get_if<replica::WriteRequest>(&request.body))
    object = &write->operations.front().object;
  if (const auto* read = std::get_if<replica::ReadRequest>(&request.body))
    object = &read->spec.object;
  const size_t lane =
      object == nullptr ? 0
                        : Index(replica::PartitionOf(
                              object->bucket, object->key, setup_.partitions));
  Give(node, lane,
       [request](Shard& shard, Now now) { shard.HandleRequest(request, now); });
}

void World::Submit(size_t node, replica::CommandRequest request,
                   OnCommandReply done) {
  request.id = replica::RequestId{next_request_++};
  commands_.emplace(request.id, std::move(done));
  Give(node, Index(request.partition), [request](Shard& shard, Now now) {
    shard.HandleCommands(request, now, {});
  });
}

void World::Give(size_t node, size_t lane, ShardInput input) {
  lane %= setup_.shards;
  nodes_[node].process->lanes[lane].inputs.push_back(std::move(input));
  Wake(node, lane, now_);
}

void World::GiveAll(size_t node, const ShardInput& input) {
  for (size_t lane = 0; lane < setup_.shards; ++lane) Give(node, lane, input);
}

void World::Wake(size_t node, size_t lane, absl::Duration at) {
  absl::Duration& turn_at = nodes_[node].process->lanes[lane].turn_at;
  if (turn_at <= at + absl::Milliseconds(1)) return;
  turn_at = at =
      std::max(at, now_) + absl::Microseconds(20) + Between(0, 1) / 2;
  Post(node, at - now_, [this, node, lane, at, &turn_at] {
    if (turn_at == at) Turn(node, lane);
  });
}

void World::Turn(size_t node, size_t lane) {
  Lane& it = nodes_[node].process->lanes[lane];
  it.turn_at = absl::InfiniteDuration();
  for (const ShardInput& input : std::exchange(it.inputs, {}))
    input(*it.shard, Clocks());
  if (it.shard->next_deadline() <= now_) it.shard->HandleTimers(Clocks());
  replica::Output output = it.shard->EndTurn(Clocks());
  DOVETAIL_CHECK(output.fatal.ok() && !output.fsync_due);
  for (replica::Envelope& envelope : output.messages) {
    const size_t to = NumberOf(envelope.to);
    if (!cluster(node).IsAdmitted(envelope.to) ||
        (drops && drops(node, to, envelope.message)))
      continue;
    Carry(node, to,
          [this, from = IdOf(node), to, ring = cluster(node).ring_stamp(),
           message = std::move(envelope.message)] {
            if (!cluster(to).IsAdmitted(from)) return;
            if (ring != cluster(to).ring_stamp()) {
              nodes_[to].process->cluster->HandlePeerRing(from, ring, now_);
              Drain(to);
            }
            Give(to, Index(message.partition),
                 [from, message](Shard& shard, Now now) {
                   shard.HandleMessage(from, message, now);
                 });
          });
  }
  for (auto& reply : output.replies)
    requests_.extract(reply.id).mapped()(reply);
  for (auto& reply : output.commands)
    commands_.extract(reply.id).mapped()(reply);
  Wake(node, lane, it.shard->next_deadline());
}

// --- Links ------------------------------------------------------------------

void World::Carry(size_t from, size_t to, std::function<void()> arrive) {
  if (from == to) return Post(to, {}, std::move(arrive));
  Link& link = LinkOf(from, to);
  const auto happens = [this] { return random_.Below(1000) < mishaps; };
  if (!link.up || link.cut || happens()) return;
  auto if_still_up = [&link, changes = link.changes,
                      arrive = std::move(arrive)] {
    if (link.changes == changes) arrive();
  };
  if (happens()) Post(to, Between(0, 700), if_still_up);
  link.last_arrival = std::max(link.last_arrival, now_ + Between(0, 2));
  Post(to, happens() ? Between(5, 700) : link.last_arrival - now_,
       std::move(if_still_up));
}

void World::SetCut(size_t a, size_t b, bool cut) {
  if (a == b || std::exchange(LinkOf(a, b).cut, cut) == cut) return;
  Notice(a, b, cut ? Between(600, 2'000) : Between(5, 300));
}

void World::Notice(size_t a, size_t b, absl::Duration delay) {
  After(delay, [this, a, b] {
    SetLink(a, b, runs(a) && runs(b) && !LinkOf(a, b).cut);
  });
}

void World::SetLink(size_t a, size_t b, bool up) {
  Link& link = LinkOf(a, b);
  if (std::exchange(link.up, up) == up) return;
  ++link.changes;
  for (const size_t end : {a, b}) {
    const size_t peer = a + b - end;
    const auto hello =
        up ? cluster(peer).announcements().Of(IdOf(peer)) : std::nullopt;
    Post(end, {}, [this, end, peer, hello, actor = nodes_[peer].actor] {
      Process& process = *nodes_[end].process;
      if (hello) {
        process.peers[peer] = actor;
        process.cluster->HandleHello(IdOf(peer), *hello, crdt::ActorBits(actor),
                                     now_);
        process.cluster->HandleLinkUp(IdOf(peer), now_);
      } else {
        process.cluster->HandleLinkDown(IdOf(peer), now_);
      }
      Drain(end);
    });
  }
}

}  // namespace dovetail::autopilot
