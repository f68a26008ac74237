#include "tests/sim/drawing/liars.h"

#include <algorithm>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/context.h"
#include "crdt/limits.h"
#include "crdt/path.h"
#include "replica/hash.h"
#include "replica/protocol/follow_message.h"

namespace dovetail::sim {
namespace {

using crdt::Dot;
using crdt::Path;
using crdt::Type;
using replica::PartitionId;

// Of their own: listings of the others never show it.
constexpr const char* kBucket = "lies";
constexpr const char* kKeys = "lie";
constexpr uint32_t kKeyCount = 8;
constexpr int64_t kPauseUs = 20'000;
// The link of the device; those of honest ones count from 1.
constexpr uint64_t kFollower = uint64_t{1} << 40;

// An event of somebody else, as the node `at` knows of it.
Dot AnyDot(SimCluster& cluster, uint32_t at, PartitionId partition,
           Stream& chance) {
  if (chance.OneIn(8)) {  // nobody's
    return {crdt::MakeActorId(crdt::ActorKind::kNode, chance.Next()),
            1 + chance.Below(9)};
  }
  const crdt::EventSet& applied =
      cluster.ShardOf(at, partition).ContextOf(partition).applied;
  std::vector<crdt::DotRun> runs;  // the last one of each actor
  applied.ForEachRun([&](const crdt::DotRun& run) {
    if (!runs.empty() && runs.back().actor == run.actor) runs.pop_back();
    runs.push_back(run);
    return true;
  });
  const uint32_t other = chance.Below32(cluster.size());
  if (runs.empty() || chance.OneIn(4)) {  // perhaps its first one here
    const auto& process = cluster.node(other).process;
    const crdt::ActorId actor =
        process ? process->actor
                : crdt::MakeActorId(crdt::ActorKind::kNode, chance.Next());
    const auto its = std::find_if(
        runs.begin(), runs.end(),
        [&](const crdt::DotRun& run) { return run.actor == actor; });
    const uint64_t last = its == runs.end() ? 0 : its->last();
    return {actor, last + 1 + chance.Below(4)};
  }
  const crdt::DotRun& run = runs[chance.Below(runs.size())];
  if (chance.Half()) return {run.actor, run.last() + 1 + chance.Below(4)};
  return {run.actor, run.first + chance.Below(run.count)};
}

// Nullopt if the node does not run.
std::optional<crdt::Operation> AnyLie(SimCluster& cluster, uint32_t node,
                                      Stream& chance) {
  crdt::Operation operation;
  operation.object = {kBucket, absl::StrCat(kKeys, chance.Below(kKeyCount)),
                      Type::kCounter};
  const uint64_t kind = chance.Below(cluster.has_redis_types() ? 8 : 4);
  std::vector<Path> leaves = {Path()};
  if (kind == 0) {
    operation.object.type = Type::kRegister;
  } else if (kind == 1) {
    operation.object.type = Type::kSet;
    leaves = {Path().Element("x"), Path().Element("y")};
  } else if (kind == 2) {
    operation.object.type = Type::kMap;
    leaves = {Path::OfFields({{"m", Type::kCounter}}),
              Path::OfFields({{"n", Type::kCounter}})};
  } else if (kind > 3) {
    operation.object.type = Type::kString;
  }
  operation.verb = crdt::Verb::kDelete;
  if (!cluster.node(node).running()) return std::nullopt;
  const PartitionId partition = replica::PartitionOf(
      operation.object.bucket, operation.object.key, cluster.partitions());
  // Some leave their keys to be written, so that there is something beside.
  if (operation.object.type == Type::kString && chance.Half()) {
    // Lies then claim that its text is an amount.
    operation.verb = crdt::Verb::kWrite;
    operation.value = "7";
  } else if (chance.OneIn(4)) {
    operation.object.type = Type::kCounter;
    operation.verb = crdt::Verb::kAdd;
    operation.amount = 1;
  } else {
    std::vector<Dot> dots;
    const uint64_t count = chance.OneIn(16) ? 200 : 1 + chance.Below(3);
    for (uint64_t i = 0; i < count; ++i) {
      dots.push_back(AnyDot(cluster, node, partition, chance));
    }
    std::sort(dots.begin(), dots.end());
    dots.erase(std::unique(dots.begin(), dots.end()), dots.end());
    crdt::ObservedToken token{operation.object, Path(), {}};
    for (const Path& path : leaves) {
      crdt::ObservedLeaf& seen = token.leaves[path];
      seen.dots = dots;
      if (crdt::HasTallies(
              crdt::LeafTypeOf(operation.object.type, path.bytes()))) {
        seen.tallies.assign(dots.size(), crdt::Tally{5, 0, 0, 0});
      }
    }
    operation.observed = std::move(token);
  }
  return operation;
}

// In a string, one dot may so come to name a text and an amount.
crdt::Operation AnyAddition(const SimCluster& cluster, const std::string& key,
                            Stream& chance) {
  crdt::Operation operation;
  const bool strings = cluster.has_redis_types() && chance.Half();
  operation.object = {kBucket, key, strings ? Type::kString : Type::kCounter};
  operation.verb = crdt::Verb::kAdd;
  if (chance.OneIn(3)) {
    operation.amount = chance.Between(1, 9);
  } else if (chance.Half()) {
    operation.object.type = Type::kSet;
    operation.elements = {chance.Half() ? "x" : "y"};
  } else {
    if (!strings) operation.object.type = Type::kRegister;
    operation.verb = crdt::Verb::kWrite;
    operation.value = absl::StrCat(chance.Below(9));
  }
  return operation;
}

// Some of what `node` has, or all, and some that it has not.
crdt::EventSet AnyEvents(SimCluster& cluster, uint32_t node,
                         PartitionId partition, Stream& chance) {
  crdt::EventSet events;
  if (chance.Half()) {
    events = cluster.ShardOf(node, partition).ContextOf(partition).applied;
  }
  for (uint64_t left = chance.Below(4); left > 0; --left) {
    const Dot dot = AnyDot(cluster, node, partition, chance);
    events.InsertRun(
        {dot.actor, dot.counter, chance.OneIn(8) ? uint64_t{1} << 50 : 1});
  }
  return events;
}

}  // namespace

bool Liars::IsTheirs(const crdt::ObjectId& object) {
  return object.bucket == kBucket;
}

bool Liars::IsDue(const SimCluster& cluster, int64_t& not_before_us) {
  if (cluster.now_us() < not_before_us) return false;
  not_before_us = cluster.now_us() + kPauseUs;
  return true;
}

void Liars::LieAny(SimCluster& cluster, Stream& chance) {
  if (!IsDue(cluster, not_before_us_)) return;
  const uint32_t node = chance.Below32(cluster.size());
  std::optional<crdt::Operation> lie = AnyLie(cluster, node, chance);
  if (lie) Write(cluster, node, {{*std::move(lie)}, {}, {}});
}

void Liars::LieAsDevice(SimCluster& cluster, Stream& chance) {
  if (!IsDue(cluster, device_not_before_us_)) return;
  const uint32_t node = chance.Below32(cluster.size());
  if (!cluster.node(node).running()) return;
  if (chance.OneIn(3)) return Follow(cluster, node, chance);
  if (uploaded_.empty() || !chance.OneIn(4)) {
    return Upload(cluster, node, chance);
  }
  Write(cluster, node, chance.Pick(uploaded_));
}

void Liars::ReuseNumbers(SimCluster& cluster, Stream& chance) {
  if (!IsDue(cluster, reuse_not_before_us_)) return;
  const std::string key = absl::StrCat(kKeys, chance.Below(kKeyCount));
  next_reused_ += chance.Below(6);
  for (uint64_t left = 2 + chance.Below(2); left > 0; --left) {
    const uint32_t node = chance.Below32(cluster.size());
    if (!cluster.node(node).running()) continue;
    replica::WriteRequest write;
    write.id = {{kReuser, next_reused_ + chance.Below(3)}, {1, 0}};
    write.operations.resize(1 + chance.Below(3));
    for (crdt::Operation& operation : write.operations) {
      operation = AnyAddition(cluster, key, chance);
    }
    Write(cluster, node, std::move(write));
  }
}

void Liars::Upload(SimCluster& cluster, uint32_t node, Stream& chance) {
  // Near to each other, so that its tokens name events of its own to come. Each
  // lie takes one event.
  const Dot first{
      crdt::MakeActorId(crdt::ActorKind::kSession, 0x11E + chance.Below(2)),
      1 + chance.Below(8 + 2 * ids_.size())};
  if (!ids_.insert(first).second) return;
  const uint64_t wall_ms = cluster.node(node).clock.WallMs(cluster.now_us());
  const crdt::Timestamp stamp{
      chance.Pick<uint64_t>({1, wall_ms, wall_ms, crdt::kExpiresMsMax}), 0};
  uploaded_.push_back(
      {{*AnyLie(cluster, node, chance)}, crdt::OperationId{first, stamp}, {}});
  Write(cluster, node, uploaded_.back());
}

void Liars::Follow(SimCluster& cluster, uint32_t node, Stream& chance) {
  replica::FollowAsk ask;
  ask.subscriptions = {{"b", ""}};
  ask.lead =
      PartitionId{static_cast<uint16_t>(chance.Below32(cluster.partitions()))};
  replica::FollowAsk::Part& part = ask.parts.emplace_back();
  part.partition = ask.lead;
  if (chance.OneIn(4)) {
    ask.journal = 1 + chance.Below(4);
    part.position = 1 + chance.Below(1000);
  } else {
    part.shown = AnyEvents(cluster, node, ask.lead, chance);
    part.unseen =
        part.shown.Intersect(AnyEvents(cluster, node, ask.lead, chance));
  }
  ask.attempt = chance.Below(4);
  ask.wait = chance.Half() ? absl::ZeroDuration() : absl::Seconds(1);
  ask.names_only = chance.OneIn(4);
  if (!ask.names_only && chance.OneIn(3)) ask.compare.emplace();
  if (ask.attempt % 2 == 0) {
    ask.writers = {kReuser};
    part.required = part.unseen;
  }
  // Only what a node can decode gets to a shard.
  auto decoded = replica::FollowAsk::Decode(ask.Encode());
  DOVETAIL_CHECK(decoded.ok());
  cluster.Follow(node, {replica::RequestId{next_request_++}, kFollower,
                        *std::move(decoded)});
}

void Liars::Write(SimCluster& cluster, uint32_t node,
                  replica::WriteRequest write) {
  replica::ClientRequest request;
  request.id = replica::RequestId{next_request_++};
  request.options.write = replica::Level::Count(1);
  request.options.here = true;
  request.options.timeout = absl::Seconds(2);
  request.body = std::move(write);
  cluster.Submit(node, std::move(request));
}

}  // namespace dovetail::sim
