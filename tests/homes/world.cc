#include "tests/homes/world.h"

#include <algorithm>
#include <cstdio>
#include <variant>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/resp/resp.h"

namespace dovetail::homes {
namespace {

using replica::NodeId;
using replica::Now;
using replica::PartitionId;
using replica::Placement;
using replica::Shard;

constexpr uint64_t kWallStartMs = 1'800'000'000'000;
// How long peers take to notice a machine that says nothing, as measured.
constexpr int64_t kSilenceMinMs = 600;
constexpr int64_t kSilenceMaxMs = 2'000;

bool CarriesWrites(const replica::Message& message) {
  return std::holds_alternative<replica::Replicate>(message.body) ||
         std::holds_alternative<replica::SyncDeltas>(message.body) ||
         std::holds_alternative<replica::RangeAnswer>(message.body);
}

}  // namespace

World::World(Setup setup)
    : setup_(std::move(setup)),
      random_(setup_.seed),
      nodes_(setup_.nodes),
      placement_(PlacementOf(nullptr)) {
  options_.commands = &redis::Commands();
  options_.log_block_events = 4;  // simulated logs are short
  options_.write_default = setup_.w;
  options_.home_back_after = setup_.home_back_after;
  options_.request_timeout_default = setup_.timeout;
  if (setup_.small_trees) {
    options_.inline_leaves_max = 2;
    options_.order_node_entries = 3;
    options_.order_members_per_turn = 4;
  }
  if (setup_.folds) {
    options_.fold_writers_min = 1;
    options_.narrow_entries_max = 2;
    options_.checkpoint_deltas = 8;  // only what has left the log is folded
  }
  if (setup_.strict) options_.quorums_default = replica::Quorums::kStrict;
  for (size_t node = 0; node < size(); ++node) Start(node);
}

Placement World::PlacementOf(const Owners* before) const {
  std::vector<Placement::Member> members;
  members.reserve(size());
  for (size_t node = 0; node < size(); ++node) {
    members.push_back({NodeId{node}, absl::StrCat(node), "", ""});
  }
  std::vector<Placement::Row> rows(owners().size());
  for (size_t p = 0; p < rows.size(); ++p) {
    Placement::Row& row = rows[p];
    for (const size_t node : owners()[p]) row.nodes.push_back(NodeId{node});
    row.owners = static_cast<uint32_t>(row.nodes.size());
    for (const Placement::Member& member : members) {
      if (std::count(row.nodes.begin(), row.nodes.end(), member.id) > 0)
        continue;
      row.nodes.push_back(member.id);
    }
    if (before == nullptr) continue;
    for (const size_t node : (*before)[p]) row.before.push_back(NodeId{node});
    row.owners_before = static_cast<uint32_t>(row.before.size());
  }
  return {epoch_, members, std::move(rows), before == nullptr ? 0 : epoch_ - 1};
}

Now World::Clocks() const {
  return {now_, kWallStartMs +
                    static_cast<uint64_t>(absl::ToInt64Milliseconds(now_))};
}

absl::Duration World::Between(int64_t least_ms, int64_t most_ms) {
  const auto span = static_cast<size_t>(most_ms - least_ms) * 1000;
  return absl::Milliseconds(least_ms) +
         absl::Microseconds(static_cast<int64_t>(random_.Below(span + 1)));
}

void World::After(absl::Duration delay, std::function<void()> task) {
  agenda_.emplace(now_ + delay, std::move(task));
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

void World::Trace(const std::string& line) const {
  if (!setup_.trace) return;
  std::printf("%9.4f %s\n", absl::ToDoubleSeconds(now_), line.c_str());
}

void World::Send(size_t node, replica::CommandBatch batch, OnAnswers done) {
  batch.bucket = replica::RedisBucket(0);
  batch.dialect = static_cast<uint8_t>(redis::Protocol::kResp2);
  batch.chance = random_.Next();
  const PartitionId partition = replica::PartitionOf(
      batch.bucket, redis::Commands().KeysOf(batch.commands.front()).at(0),
      placement_.partitions(), /*by_slot=*/true);
  Submit(node, partition, std::move(batch),
         [done = std::move(done)](auto reply) {
           reply ? done(std::move(reply->answers)) : done(std::nullopt);
         });
}

void World::Send(size_t node, PartitionId partition,
                 replica::CommandBatch batch,
                 std::function<void(replica::CommandReply)> done) {
  Submit(node, partition, std::move(batch),
         [done = std::move(done)](auto reply) {
           if (reply) done(*std::move(reply));
         });
}

void World::Submit(size_t node, PartitionId partition,
                   replica::CommandBatch batch, OnReply done) {
  replica::CommandRequest request{replica::RequestId{next_id_++}, partition,
                                  std::move(batch)};
  nodes_[node].open.emplace(request.id, std::move(done));
  Give(node, [request = std::move(request), at = now_](Shard& shard, Now now) {
    shard.HandleCommands(request, now, now.steady - at);
  });
}

void World::Begin(size_t node, replica::ClientRequest request,
                  std::function<void(replica::ClientReply)> done) {
  request.id = replica::RequestId{next_id_++};
  asked_.emplace(request.id, std::move(done));
  Give(node,
       [request](Shard& shard, Now now) { shard.HandleRequest(request, now); });
}

replica::ClientReply World::Ask(size_t node, replica::ClientRequest request) {
  std::optional<replica::ClientReply> reply;
  Begin(node, std::move(request),
        [&](replica::ClientReply it) { reply = std::move(it); });
  while (!reply) RunFor(absl::Milliseconds(1));
  return *std::move(reply);
}

void World::Give(size_t node, Input input) {
  if (!runs(node)) return;
  nodes_[node].inputs.push_back(std::move(input));
  Wake(node, now_);
}

void World::Wake(size_t node, absl::Duration at) {
  if (nodes_[node].turn_at <= at + absl::Milliseconds(1)) return;
  at = std::max(at, now_) + absl::Microseconds(20) + Between(0, 1) / 2;
  nodes_[node].turn_at = at;
  agenda_.emplace(at, [this, node] {
    if (nodes_[node].turn_at == now_) Turn(node);
  });
}

void World::Turn(size_t number) {
  Node& node = nodes_[number];
  node.turn_at = absl::InfiniteDuration();
  if (!runs(number) || node.paused_with) return;
  for (const Input& input : std::exchange(node.inputs, {})) {
    input(*node.shard, Clocks());
  }
  if (node.shard->next_deadline() <= now_) node.shard->HandleTimers(Clocks());
  replica::Output output = node.shard->EndTurn(Clocks());
  DOVETAIL_CHECK(output.fatal.ok());
  if (!std::exchange(node.pauses, false))
    return Release(number, std::move(output));
  Trace(absl::StrCat(number, " pauses"));
  node.paused_with = std::move(output);
  NoticeAll(number, kSilenceMinMs, kSilenceMaxMs);
}

void World::Release(size_t node, replica::Output output) {
  for (replica::Envelope& envelope : output.messages) {
    Carry(node, std::move(envelope));
  }
  for (replica::ClientReply& reply : output.replies) {
    DOVETAIL_CHECK(reply.id < replica::RequestId{next_id_});
    const auto asked = asked_.extract(reply.id);
    asked.mapped()(std::move(reply));
  }
  for (replica::CommandReply& reply : output.commands) {
    const auto open = nodes_[node].open.extract(reply.id);
    DOVETAIL_CHECK(!open.empty());  // it is answered twice
    for (const absl::StatusOr<std::string>& answer : reply.answers) {
      if (absl::StrContains(answer.status().message(), "has no leaseholder")) {
        homeless_at_ = now_;
      }
    }
    open.mapped()(std::move(reply));
  }
  Wake(node, nodes_[node].inputs.empty() ? shard(node).next_deadline() : now_);
}

void World::Carry(size_t from, replica::Envelope envelope) {
  const size_t to = replica::Index(envelope.to);
  Link& link = LinkOf(from, to);
  const auto happens = [this] { return random_.Below(1000) < setup_.mishaps; };
  if (!link.up || broken_.contains({from, to}) || happens() ||
      (nodes_[from].fades && random_.Below(3) > 0))
    return;
  if (nodes_[to].starves && CarriesWrites(envelope.message)) return;
  const auto arrive = [this, from, to, changes = link.changes,
                       message = std::move(envelope.message)] {
    if (LinkOf(from, to).changes != changes) return;
    Give(to, [from, message](Shard& shard, Now now) {
      shard.HandleMessage(NodeId{from}, message, now);
    });
  };
  link.last_arrival = std::max(link.last_arrival, now_ + Between(0, 2));
  After(happens() ? Between(5, 700) : link.last_arrival - now_, arrive);
  if (happens()) After(Between(0, 700), arrive);
}

bool World::Works(size_t a, size_t b) const {
  return runs(a) && runs(b) && !nodes_[a].paused_with &&
         !nodes_[b].paused_with && !broken_.contains({a, b}) &&
         !broken_.contains({b, a});
}

void World::Notice(size_t a, size_t b, absl::Duration after) {
  After(after, [this, a, b, worked = Works(a, b)] {
    if (Works(a, b) == worked) SetLink(a, b, worked);
  });
}

void World::NoticeAll(size_t node, int64_t least_ms, int64_t most_ms) {
  for (size_t peer = 0; peer < size(); ++peer) {
    if (peer != node) Notice(node, peer, Between(least_ms, most_ms));
  }
}

void World::SetLink(size_t a, size_t b, bool up) {
  Link& link = LinkOf(a, b);
  if (std::exchange(link.up, up) == up) return;
  ++link.changes;
  Trace(absl::StrCat("link ", a, "-", b, up ? " is up" : " is down"));
  for (const auto& [end, other] : {std::pair(a, b), std::pair(b, a)}) {
    Give(end, [up, peer = NodeId{other}, actor = nodes_[other].actor](
                  Shard& shard, Now now) {
      up ? shard.HandlePeerUp(peer, now, actor, replica::FeatureSet::All())
         : shard.HandlePeerDown(peer, now);
    });
  }
}

void World::Kill(size_t number, bool power) {
  Trace(absl::StrCat(number, power ? " loses power" : " dies"));
  Node& node = nodes_[number];
  node.shard.reset();
  node.storage.reset();
  if (power) node.disk.CrashLosing(node.disk.unsynced_batches());
  node.inputs.clear();
  node.fades = false;
  node.pauses = false;
  node.paused_with.reset();
  power ? NoticeAll(number, kSilenceMinMs, kSilenceMaxMs)
        : NoticeAll(number, 0, 5);
  for (const auto& [id, done] : std::exchange(node.open, {}))
    done(std::nullopt);
}

void World::Start(size_t number) {
  Trace(absl::StrCat(number, " starts"));
  // The link to the last process is closed before there is one to this.
  for (size_t peer = 0; peer < size(); ++peer) {
    if (peer != number) SetLink(number, peer, false);
  }
  Node& node = nodes_[number];
  node.disk.ClearFaults();
  node.storage = std::make_unique<sim::SimStorage>(node.disk);
  node.actor = crdt::MakeActorId(crdt::ActorKind::kNode, random_.Next());
  DOVETAIL_CHECK(replica::RecordActor(*node.storage, node.actor).ok());
  node.shard = std::make_unique<Shard>(
      options_, placement_, Shard::Identity{NodeId{number}, node.actor},
      *node.storage);
  node.placement = placements_;
  replica::FeatureSet features = replica::kRedisFeatures;
  if (setup_.folds)
    features.Add({replica::Feature::kFolds, replica::Feature::kWideCounters,
                  replica::Feature::kCheckBytes});
  node.shard->HandleFeatures(features);
  DOVETAIL_CHECK(node.shard->Open(Clocks()).ok());
  Wake(number, now_);
  NoticeAll(number, 5, 300);
}

void World::Pause(size_t node) {
  nodes_[node].pauses = true;
  Wake(node, now_ + absl::Milliseconds(20));
}

void World::Resume(size_t number) {
  Node& node = nodes_[number];
  node.pauses = false;
  if (!node.paused_with) return;
  Trace(absl::StrCat(number, " goes on"));
  Release(number, *std::exchange(node.paused_with, std::nullopt));
  NoticeAll(number, 5, 300);
}

void World::Break(size_t from, size_t to) {
  Trace(absl::StrCat("what ", from, " sends to ", to, " is lost"));
  broken_.emplace(from, to);
  Notice(from, to, Between(kSilenceMinMs, kSilenceMaxMs));
}

void World::Mend(size_t from, size_t to) {
  broken_.erase({from, to});
  Notice(from, to, Between(5, 300));
}

void World::EndMishaps() {
  setup_.mishaps = 0;
  for (Node& node : nodes_) node.disk.ClearFaults();
}

void World::ChangeRing(Owners owners) {
  std::swap(owners, setup_.owners);
  ++epoch_;
  placement_ = PlacementOf(&owners);
  Announce();
  LookAtMove();
}

void World::Announce() {
  ++placements_;
  for (size_t number = 0; number < size(); ++number) {
    After(Between(0, 800), [this, number] {
      Give(number, [this, number](Shard& shard, Now now) {
        if (std::exchange(nodes_[number].placement, placements_) ==
            placements_) {
          return;
        }
        Trace(absl::StrCat(number, " hears of ring ", epoch_,
                           moves() ? "" : ", whose data has moved"));
        shard.HandlePlacement(placement_, now);
      });
    });
  }
}

// As gossip finds that all owners are complete.
void World::LookAtMove() {
  const bool done = std::ranges::all_of(nodes_, [this](const Node& node) {
    return node.shard != nullptr && !node.paused_with &&
           node.placement == placements_ && node.shard->stats().incomplete == 0;
  });
  if (!done) return After(absl::Seconds(1), [this] { LookAtMove(); });
  placement_ = PlacementOf(nullptr);
  Announce();
}

std::string World::Differences() {
  for (size_t p = 0; p < owners().size(); ++p) {
    const PartitionId partition{static_cast<uint16_t>(p)};
    const auto expected = shard(owners()[p].front()).DumpRows(partition);
    if (!expected.ok()) return expected.status().ToString();
    for (size_t node = 0; node < size(); ++node) {
      const bool owns = placement_.Owns(NodeId{node}, partition);
      const auto rows = shard(node).DumpRows(partition);
      if (rows.ok() && (owns ? rows == expected : rows->empty())) continue;
      return absl::StrCat("node ", node, " has other rows of partition ", p);
    }
  }
  for (size_t node = 0; node < size(); ++node) {
    const absl::Status sums = shard(node).VerifyDigests();
    if (!sums.ok()) return sums.ToString();
    if (shard(node).stats().corruptions > 0) {
      return absl::StrCat("node ", node, " has met damage");
    }
  }
  return "";
}

}  // namespace dovetail::homes
