#include "tests/sim/drawing/liars.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/context.h"
#include "crdt/path.h"
#include "replica/hash.h"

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

}  // namespace

bool Liars::IsTheirs(const crdt::ObjectId& object) {
  return object.bucket == kBucket;
}

void Liars::LieAny(SimCluster& cluster, Stream& chance) {
  // A lie makes turns, and turns make lies.
  if (cluster.now_us() < not_before_us_) return;
  not_before_us_ = cluster.now_us() + kPauseUs;
  const uint32_t node = chance.Below32(cluster.size());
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
  if (!cluster.node(node).running()) return;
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
  replica::ClientRequest request;
  request.id = replica::RequestId{next_request_++};
  request.options.write = replica::Level::Count(1);
  request.options.here = true;
  request.options.timeout = absl::Seconds(2);
  request.body = replica::WriteRequest{{std::move(operation)}, {}, {}};
  cluster.Submit(node, std::move(request));
}

}  // namespace dovetail::sim
