#include "tests/homes/fixture.h"

#include <doctest/doctest.h>

#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "src/redis/commands/command_table.h"

namespace dovetail::homes {
namespace {

using replica::NodeId;
using replica::PartitionId;
using replica::Placement;

std::shared_ptr<const Placement> PlacementWith(size_t nodes, uint64_t epoch,
                                               const Owners& owners,
                                               const Owners* before) {
  std::vector<Placement::Member> members;
  members.reserve(nodes);
  for (size_t node = 0; node < nodes; ++node) {
    members.push_back({NodeId{node}, absl::StrCat(node), "", ""});
  }
  std::vector<Placement::Row> rows(owners.size());
  for (size_t p = 0; p < rows.size(); ++p) {
    Placement::Row& row = rows[p];
    for (const size_t node : owners[p]) row.nodes.push_back(NodeId{node});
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
  return std::make_shared<const Placement>(epoch, members, std::move(rows),
                                           before == nullptr ? 0 : epoch - 1);
}

sim::Plan PlanOf(const World::Setup& setup) {
  sim::Plan plan{setup.seed, sim::LanOptions(), {}};
  plan.options.nodes = static_cast<int64_t>(setup.nodes);
  plan.options.strict = setup.strict ? 1 : 0;
  return plan;
}

replica::ShardOptions OptionsOf(const World::Setup& setup) {
  replica::ShardOptions options;
  options.commands = &redis::Commands();
  options.log_block_events = 4;  // simulated logs are short
  options.write_default = setup.w;
  // The harder case for leases: a power failure loses acknowledged writes.
  options.durability_default = replica::Durability::kWal;
  options.home_back_after = setup.home_back_after;
  options.request_timeout_default = setup.timeout;
  if (setup.small_trees) {
    options.inline_leaves_max = 2;
    options.order_node_entries = 3;
    options.order_members_per_turn = 4;
  }
  if (setup.folds) {
    options.fold_writers_min = 1;
    options.narrow_entries_max = 2;
    options.checkpoint_deltas = 8;  // only what has left the log is folded
  }
  return options;
}

}  // namespace

World::World(const Setup& setup)
    : ScriptedCluster(
          PlanOf(setup),
          {.shard_options = OptionsOf(setup),
           .placement = PlacementWith(setup.nodes, 1, setup.owners, nullptr)}),
      owners_(setup.owners) {
  sim().StartAll();
}

World::~World() { CHECK(violation() == ""); }

void World::ChangeRing(Owners owners) {
  std::swap(owners, owners_);
  ++epoch_;
  Announce(&owners);
  LookAtMove();
}

void World::Announce(const Owners* before) {
  announced_ = PlacementWith(size(), epoch_, owners_, before);
  sim().SetPlacement(announced_);
  for (uint32_t id = 0; id < size(); ++id) {
    After(Between(0, 800), [this, id] {
      if (runs(id) && &sim().PlacementAt(id, {}) != announced_.get())
        sim().PushToAll(id, net::NewPlacement{announced_, {}});
    });
  }
}

// As gossip finds that all owners are complete.
void World::LookAtMove() {
  for (size_t id = 0; id < size(); ++id) {
    if (!runs(id) || shard(id).PlacementEpoch() != epoch_ ||
        shard(id).stats().incomplete > 0)
      return After(absl::Seconds(1), [this] { LookAtMove(); });
  }
  Announce(nullptr);
}

std::string World::Differences() {
  for (size_t p = 0; p < owners().size(); ++p) {
    const PartitionId partition{static_cast<uint16_t>(p)};
    const auto expected = shard(owners()[p].front()).DumpRows(partition);
    if (!expected.ok()) return expected.status().ToString();
    for (size_t node = 0; node < size(); ++node) {
      const bool owns = sim().placement().Owns(NodeId{node}, partition);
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
