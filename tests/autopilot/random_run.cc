#include "tests/autopilot/random_run.h"

#include <algorithm>
#include <cstddef>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/time.h"
#include "tests/autopilot/clients.h"
#include "tests/autopilot/world.h"

namespace dovetail::autopilot {
namespace {

using replica::ChangeKind;
using replica::Level;

constexpr size_t kNodesMax = 10;
constexpr size_t kKeys = 3;

Machine DrawMachine(replica::SplitMix& random, size_t region) {
  return {absl::StrCat("z", random.Below(3)), region == 0 ? "east" : "west"};
}

World::Setup DrawSetup(uint64_t seed, size_t regions, bool trace) {
  replica::SplitMix random(~seed);
  World::Setup setup{
      .seed = seed, .founders = {}, .autopilot = true, .trace = trace};
  const size_t founders = 2 + regions + random.Below(4);
  for (size_t i = 0; i < founders; ++i)
    setup.founders.push_back(DrawMachine(random, i % regions));
  setup.partitions = 2u << random.Below(2);
  setup.shards = 1u << random.Below(2);
  if (random.Below(3) == 0)
    setup.replicas = 1 + static_cast<uint32_t>(random.Below(5));
  if (random.Below(4) == 0) {  // joins and drains take several steps
    setup.partition_bytes = 8'000;
    setup.transfer_rate = 1;
  }
  return setup;
}

class RandomRun {
 public:
  RandomRun(uint64_t seed, bool trace)
      : regions_(1 + seed % 2), world_(DrawSetup(seed, regions_, trace)) {}

  RunResult Run();

 private:
  size_t Below(size_t bound) { return world_.random().Below(bound); }
  void Command(size_t node, const std::string& what, const World::Input& input);
  void SendRequest();
  void InjectFault();
  void Partition(absl::Duration time);
  void Operate();
  bool Recovers();
  void Rescue();
  void CheckData();

  const size_t regions_;
  World world_;
  Clients clients_{world_};
  // Redis writes are not fsynced, so a run has either those or power losses.
  const bool redis_ = Below(2) == 0;
  const size_t wipes_max_ = Below(4);
  size_t wipes_ = 0;
  uint32_t fewest_replicas_ = replica::kReplicasMax;  // in a region
  bool loaded_ = true;
};

void RandomRun::Command(size_t node, const std::string& what,
                        const World::Input& input) {
  if (!world_.runs(node)) return;
  const absl::Status status = world_.Do(node, input);
  world_.Trace(absl::StrCat("operator at ", NameOf(node), ": ", what, ": ",
                            status.ToString()));
}

void RandomRun::SendRequest() {
  if (!loaded_) return;
  world_.After(world_.Between(0, 300), [this] { SendRequest(); });
  Clients::Request request{Below(world_.size()),
                           static_cast<Clients::Kind>(Below(redis_ ? 3 : 2))};
  if (!world_.runs(request.node)) return;
  const replica::Ring& ring = world_.cluster(request.node).ring();
  for (const std::string& region : ring.regions())
    fewest_replicas_ = std::min(fewest_replicas_, ring.replicas(region));
  request.key = absl::StrCat("k", Below(kKeys));
  if (request.kind != Clients::Kind::kRedisMember) {
    if (regions_ > 1 && Below(2) == 0)
      request.level =
          Below(4) == 0 ? Level::EachQuorum() : Level::LocalQuorum();
    if (Below(10) == 0) request.quorums = replica::Quorums::kSloppy;
  }
  const auto any_outcome = [](const absl::Status&) {};
  Below(3) == 0 ? clients_.Write(request, any_outcome)
                : clients_.Read(request, any_outcome);
}

void RandomRun::Partition(absl::Duration time) {
  const bool by_region = regions_ > 1 && Below(3) == 0;
  const bool partial = Below(3) == 0;
  std::vector<size_t> sides[2];
  for (size_t node = 0; node < world_.size(); ++node) {
    sides[(by_region ? world_.machine(node).region == "west" : Below(3) == 0)
              ? 1
              : 0]
        .push_back(node);
  }
  world_.Trace(absl::StrCat("cut off", partial ? " in part" : "", " for ",
                            absl::FormatDuration(time), ": ",
                            absl::StrJoin(sides[1], " ")));
  for (const size_t a : sides[0]) {
    for (const size_t b : sides[1]) {
      if (partial && Below(2) == 0) continue;
      world_.SetCut(a, b, true);
      world_.After(time, [this, a, b] { world_.SetCut(a, b, false); });
    }
  }
}

void RandomRun::InjectFault() {
  const size_t node = Below(world_.size());
  const absl::Duration time =
      world_.Between(10, Below(2) == 0 ? 2'000 : 15'000);
  Machine& machine = world_.machine(node);
  switch (Below(7)) {
    case 0:
    case 1:
      return Partition(time);
    case 2:
      world_.Trace(NameOf(node) + " pauses");
      machine.paused_until =
          std::max(machine.paused_until, world_.now() + time);
      return;
    case 3:
      world_.Trace(NameOf(node) + " cannot store rings");
      machine.stores_rings = false;
      machine.stores_votes = Below(2) == 0;
      return world_.After(time, [&machine] {
        machine.stores_rings = machine.stores_votes = true;
      });
    case 4:
      if (wipes_ == wipes_max_) return;
      // Some node must keep the configuration.
      world_.Wipe(node, /*files_too=*/++wipes_ < 3 && Below(3) > 0);
      break;
    default:
      world_.Kill(node, /*power_loss=*/!redis_ && Below(2) == 0);
  }
  world_.After(time, [this, node] { world_.Start(node); });
}

void RandomRun::Operate() {
  const size_t at = Below(world_.size());
  const size_t subject = Below(world_.size());
  const size_t choice = Below(8);
  if (choice < 3) {
    if (world_.size() < kNodesMax)
      world_.Add(DrawMachine(world_.random(), Below(regions_)));
  } else if (choice < 5) {
    Command(at, "drain " + NameOf(subject), [&](auto& cluster, auto now) {
      return cluster.voting().Drain(NameOf(subject), now);
    });
  } else {
    const auto number = 1 + static_cast<uint32_t>(Below(5));
    const replica::NamedChange change =
        choice == 5 ? replica::NamedChange{ChangeKind::kReplicas,
                                           Below(2) == 0
                                               ? ""
                                               : world_.machine(subject).region,
                                           "", number}
                    : replica::NamedChange{ChangeKind::kWeight, NameOf(subject),
                                           "", 20 * number * number};
    const World::Input commit = [&](auto& cluster, auto now) {
      absl::Status status = cluster.StageNamed(change, now);
      if (status.ok()) status = cluster.Commit(0, now);
      cluster.Abort(now);
      return status;
    };
    Command(at, absl::StrCat("commit ", change.name, " ", change.weight),
            commit);
    if (Below(2) == 0) Command(subject, "the same", commit);
  }
  // Faults matter most during a vote and a transfer.
  if (Below(2) == 0)
    world_.After(world_.Between(0, choice < 5 ? 4'000 : 8),
                 [this] { InjectFault(); });
}

// Every node is a member or excluded, and only unsafe drains remain.
bool RandomRun::Recovers() {
  absl::Duration busy_at = world_.now();
  const auto is_idle = [&] {
    for (size_t node = 0; node < world_.size(); ++node) {
      if (!world_.runs(node)) return false;
      const replica::AutopilotStatus& status =
          world_.cluster(node).voting().status();
      if (!status.next.empty() ||
          !(status.reason.empty() || status.reason == "redundancy"))
        return false;
    }
    return world_.IsSettled();
  };
  return world_.RunUntil(
      [&] {
        if (!is_idle()) busy_at = world_.now();
        return world_.now() > busy_at + absl::Seconds(5);
      },
      absl::Minutes(3));
}

void RandomRun::Rescue() {
  clients_.ForgetWrites();
  Command(0, "forced commit", [](auto& cluster, auto now) {
    const absl::Status voted =
        cluster.Commit(0, now, replica::CommitRule::kForce);
    return voted.ok()
               ? voted
               : cluster.Commit(0, now, replica::CommitRule::kWithoutVote);
  });
}

void RandomRun::CheckData() {
  const auto converged = [this] {
    const replica::Ring& ring = world_.cluster(0).ring();
    for (uint32_t p = 0; p < ring.partitions(); ++p) {
      const auto id = static_cast<replica::PartitionId>(p);
      const auto expected = world_.shard(NumberOf(ring.Owners(id).front()), id)
                                .DumpRows(id)
                                .value();
      for (size_t node = 0; node < world_.size(); ++node) {
        const auto rows = world_.shard(node, id).DumpRows(id).value();
        if (ring.Owns(IdOf(node), id) ? rows != expected : !rows.empty())
          return false;
      }
    }
    return world_.IsSettled();
  };
  if (!world_.RunUntil(converged, absl::Minutes(2)))
    world_.Violate("replicas differ, or other nodes keep data");
  for (size_t i = 0; i < 3 * kKeys; ++i) {
    const absl::Status read =
        clients_.Read({0, static_cast<Clients::Kind>(i / kKeys), Level::All(),
                       absl::StrCat("k", i % kKeys)});
    if (!read.ok()) world_.Violate("the last read fails: " + read.ToString());
  }
}

RunResult RandomRun::Run() {
  if (!world_.RunUntil(
          [this] { return world_.ring().voted() && world_.IsSettled(); },
          absl::Minutes(1)))
    return {"votes are never enabled"};
  Command(0, "autopilot on", [this](auto& cluster, auto now) {
    return cluster.voting().Set(
        {true, world_.Between(1'000, 2'000), world_.Between(1'000, 5'000)},
        now);
  });
  world_.RunFor(absl::Milliseconds(100));
  world_.mishaps = Below(2) * Below(50);
  SendRequest();
  for (int event = 0; event < 16; ++event) {
    world_.RunFor(world_.Between(0, 7'000));
    Below(3) == 0 ? InjectFault() : Operate();
  }
  world_.RunFor(absl::Seconds(19));  // the last fault ends
  world_.mishaps = 0;
  loaded_ = false;
  for (size_t node = 0; node < world_.size(); ++node) {
    Command(node, "abort", [](auto& cluster, auto now) {
      cluster.Abort(now);
      return absl::OkStatus();
    });
  }
  bool recovered = Recovers();
  const bool tolerates_wipe =
      fewest_replicas_ >= 3 && !world_.LostIncompleteMember();
  const bool rescued = !recovered && wipes_ > (tolerates_wipe ? 1 : 0);
  if (rescued) {
    Rescue();
    recovered = Recovers();
  }
  recovered ? CheckData()
            : world_.Violate("it does not recover: " +
                             world_.cluster(0).voting().status().waiting);
  return {world_.violation(), world_.ring().epoch(), clients_.reads_checked(),
          rescued};
}

}  // namespace

RunResult RunRandomly(uint64_t seed, bool trace) {
  return RandomRun(seed, trace).Run();
}

}  // namespace dovetail::autopilot
