#include "tests/autopilot/fixture.h"

#include <utility>

#include "crdt/check.h"
#include "replica/cluster/ring_plan.h"
#include "src/redis/commands/command_table.h"

namespace dovetail::autopilot {
namespace {

sim::Plan PlanOf(const World::Setup& setup) {
  sim::PlanOptions options = sim::LanOptions();
  options.nodes = std::ssize(setup.founders) * 9 / 8 + 4;  // with room for Add
  options.ring = options.votes = 1;
  options.shards = setup.shards;
  options.autopilot = setup.autopilot ? 1 : 0;
  options.reported_partition_bytes =
      static_cast<int64_t>(setup.partition_bytes);
  options.reported_transfer_rate = static_cast<int64_t>(setup.transfer_rate);
  options.gossip_period_us = static_cast<int64_t>(1e6 * setup.gossip_scale);
  options.strict = 1;  // Redis has its defaults
  return {setup.seed, options, {}};
}

sim::SimCluster::Overrides OverridesOf(const World::Setup& setup) {
  replica::ShardOptions options;
  options.commands = &redis::Commands();
  options.quorums_default = replica::Quorums::kStrict;
  options.log_block_events = 4;  // simulated logs are short
  options.scrub_rows_per_round = 20;
  replica::SplitMix random(setup.seed);
  replica::RingSpec first{1, setup.partitions, setup.replicas, {}, {}};
  for (const Machine& founder : setup.founders) {
    const size_t node = first.members.size();
    first.members.push_back({IdOf(node), founder.zone, founder.region,
                             founder.weight, random.Next(), NameOf(node)});
  }
  return {options, replica::FirstRing(first, {}).value()};
}

}  // namespace

World::World(const Setup& setup)
    : ScriptedCluster(PlanOf(setup), OverridesOf(setup)),
      round_trip_(setup.round_trip) {
  for (const Machine& founder : setup.founders) Add(founder);
}

size_t World::Add(Machine added) {
  DOVETAIL_CHECK(added_ < size());
  machine(added_) = std::move(added);
  if (round_trip_ > absl::ZeroDuration()) SetRoundTrip(round_trip_);
  Start(added_);
  return added_++;
}

void World::SetRoundTrip(absl::Duration between_regions) {
  round_trip_ = between_regions;
  for (uint32_t a = 0; a < size(); ++a) {
    for (uint32_t b = 0; b < a; ++b)
      sim().network().SetRoundTrip(
          a, b,
          machine(a).region == machine(b).region
              ? 0
              : absl::ToInt64Microseconds(round_trip_));
  }
}

void World::Wipe(size_t id) {
  Kill(id);
  disk(id).Wipe();
}

void World::LoseWritesSince(size_t id, sim::SimDisk image) {
  Kill(id);
  image.SetFile(disk(id).file());
  disk(id) = std::move(image);
  node(id).disk_state = replica::DiskState::kLostSyncedWrites;
}

}  // namespace dovetail::autopilot
