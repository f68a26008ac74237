// Admission, founding and features: simulated nodes with restarts, upgrades and
// wiped disks.
#include <set>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "doctest/doctest.h"
#include "replica/cluster/cluster.h"
#include "tests/sim/world/scripted_cluster.h"
#include "tests/sim/world/sim_ring.h"

namespace dovetail::replica {
namespace {

constexpr FeatureSet kNew = FeatureSet::All();
constexpr FeatureSet kRelease040;

RingMember MemberNumber(size_t i) {
  RingMember member;
  member.id = NodeId{i};
  member.name = absl::StrCat("n", i);
  return member;
}

// Of the nodes `first` to `last`.
ClusterConfig FirstConfig(size_t first, size_t last) {
  RingSpec spec;
  spec.partitions = 4;
  for (size_t i = first; i <= last; ++i)
    spec.members.push_back(MemberNumber(i));
  ClusterConfig config;
  config.ring = *FirstRing(spec, NodeId{});
  return config;
}

// Nodes are numbered from 1.
class Nodes : public sim::ScriptedCluster {
 public:
  explicit Nodes(uint64_t seed = 1, bool votes = true)
      : ScriptedCluster(PlanOf(seed, votes),
                        {.first_ring = FirstConfig(1, 1).ring}) {
    sim().on_refusal = [this](size_t from, size_t to, const absl::Status& why) {
      REQUIRE(absl::IsFailedPrecondition(why));
      refusal = std::string(why.message());
      // The other side sees this one's configuration before the link closes.
      After(absl::Milliseconds(20),
            [this, from, to, link = Connection(from, to)] {
              if (Connection(from, to) == link) SetCut(from, to, true);
            });
    };
    sim().on_cluster_event = [this](size_t i, const ClusterEvent::Any& event) {
      if (const auto* const adopt = std::get_if<ClusterEvent::Adopt>(&event))
        After({}, [this, i, to = *adopt] {
          StartWith(i, {kNew, to.founder}, {0, *to.config});
        });
    };
  }

  Cluster& operator[](size_t i) { return Touch(i); }
  ClusterFlags Flags(size_t i) { return (*this)[i].config().flags(); }
  Announcement Hello(size_t i) {
    return *(*this)[i].announcements().Of(NodeId{i});
  }

  void StartEmpty(size_t i, ClusterConfig config, FeatureSet release = kNew) {
    Wipe(i);
    StartWith(i, {release, true}, {0, std::move(config)});
  }
  void StartAll(size_t count, FeatureSet release = kNew) {
    for (size_t i = 1; i <= count; ++i)
      StartEmpty(i, FirstConfig(1, count), release);
  }
  // On what release 0.1.1 has stored: no origin, and no features.
  void StartOldest(size_t count) {
    for (size_t i = 1; i <= count; ++i) {
      Wipe(i);
      machine(i).has_data = true;
      StartWith(i, {kNew, false}, {0, FirstConfig(1, count)});
    }
  }
  void Join(size_t i, size_t through, FeatureSet release = kNew) {
    ClusterConfig config;
    config.ring = (*this)[through].config().ring;
    config.origin = (*this)[through].config().origin;
    const bool founder = (*this)[through].provisional();
    Wipe(i);
    StartWith(i, {release, founder}, {0, config});
  }
  void Restart(size_t i, FeatureSet release = kNew) {
    StartWith(i, {release, Hello(i).founder},
              sim::NodeFiles::ReadFrom(disk(i)).value());
  }
  absl::Status CommitJoin(size_t at, size_t joiner) {
    REQUIRE((*this)[at].Stage(replica::Join(MemberNumber(joiner)), now()).ok());
    return sim::CommitAsRelease040((*this)[at], now(), CommitRule::kForce);
  }

  void Link(size_t i, size_t j, bool up = true) {
    if (i == j) return;
    SetCut(i, j, !up);
    RunFor(absl::Microseconds(3));
  }
  void Heal() {
    for (int round = 0; round < 3; ++round) {  // an adoption is a restart
      for (size_t i = 1; i < size(); ++i) {
        for (size_t j = 1; j < i; ++j) {
          if (runs(i) && runs(j) && !IsLinked(i, j)) Link(i, j);
        }
      }
      Settle();
    }
  }
  void Settle() {
    RunFor(3 * kConfigRetry);
    REQUIRE(violation() == "");
  }

  std::string refusal;  // the last

 private:
  static sim::Plan PlanOf(uint64_t seed, bool votes) {
    sim::PlanOptions options = sim::LanOptions();
    options.nodes = 10;
    options.ring = options.votes = options.connect_us = options.detect_us = 1;
    options.shards = 0;
    if (!votes) options.unvoted_until_us = sim::kNever;
    options.gossip_period_us = 1'000'000;
    return {seed, options, {}};
  }

  bool IsLinked(size_t i, size_t j) {
    return !sim().network().IsCut(static_cast<uint32_t>(i),
                                  static_cast<uint32_t>(j));
  }
  uint64_t Connection(size_t from, size_t to) {
    return node(to).connections[static_cast<uint32_t>(from)];
  }
  void Wipe(size_t i) {
    Kill(i);
    disk(i).Wipe();
    machine(i).has_data = false;
  }
  // It has no links at first.
  void StartWith(size_t i, Announcement hello, sim::NodeFiles files) {
    Kill(i);
    for (size_t j = 1; j < size(); ++j) {
      if (runs(j)) SetCut(i, j, true);
    }
    machine(i).features = hello.features;
    files.announcements.Record(NodeId{i}, hello);
    files.WriteTo(disk(i));
    Start(i);
  }
};

constexpr ClusterFlags kOfNewCluster{true, false, kNew};

TEST_CASE(
    "Founding: the configuration is complete once all founders have met") {
  Nodes nodes;
  nodes.StartAll(3);
  nodes.Link(1, 2);
  nodes.Settle();
  CHECK(nodes.Flags(1) == ClusterFlags());
  CHECK(absl::StrContains(nodes[1].CheckUpgraded().message(), "remove n3"));
  nodes.Restart(1);
  nodes.Link(1, 3);
  nodes.Settle();
  CHECK(nodes.Flags(1) == kOfNewCluster);
  CHECK(nodes.Flags(3) == kOfNewCluster);
  CHECK(nodes[1].CheckUpgraded().ok());
}

TEST_CASE("Founding: a joiner or a wiped member is incomplete until a merge") {
  Nodes nodes;
  nodes.StartAll(3);
  nodes.Heal();
  nodes.Join(4, 1);
  nodes.StartEmpty(2, FirstConfig(1, 3));
  nodes.Link(2, 4);
  nodes.Settle();
  for (const size_t i : {2, 4}) {
    nodes.Restart(i);
    CHECK_FALSE(nodes.Flags(i).complete);
    SchemaRequest drop;
    drop.change = SchemaChange::kDrop;
    CHECK(absl::IsUnavailable(nodes[i].ChangeSchema(drop, 1, nodes.now())));
  }
  nodes.Heal();
  for (size_t i = 1; i <= 4; ++i) CHECK(nodes.Flags(i) == kOfNewCluster);
}

TEST_CASE("Founding: a cluster of 0.1.1 gets one origin when all have met") {
  Nodes nodes;
  nodes.StartOldest(3);
  CHECK(nodes.Flags(1).complete);
  nodes.Link(1, 2);
  nodes.Settle();
  nodes.Link(1, 2, false);
  nodes.Link(1, 3);
  nodes.Settle();
  CHECK_FALSE(nodes[1].config().origin);
  nodes.Heal();
  REQUIRE(nodes[1].config().origin);
  CHECK(nodes[1].config().origin->by_upgrade());
  CHECK(nodes[1].config().ring->voted());
  for (const size_t i : {2, 3}) CHECK(nodes[i].config() == nodes[1].config());
}

TEST_CASE("Features: a node that lacks one cannot join") {
  Nodes nodes;
  nodes.StartAll(1);
  nodes.Join(2, 1, kRelease040);
  nodes.Link(1, 2);
  nodes.Settle();
  CHECK_FALSE(nodes[1].IsReachable(NodeId{2}));
  CHECK(absl::StrContains(nodes.refusal, "missing features: protocol-5"));
  REQUIRE(nodes[1].Stage(Join(MemberNumber(2)), nodes.now()).ok());
  CHECK(absl::StrContains(nodes[1].Commit(0, nodes.now()).message(),
                          "node n2 runs an earlier release"));
}

TEST_CASE("Features: they follow the last member's upgrade") {
  Nodes nodes;
  nodes.StartAll(3, kRelease040);
  for (size_t upgraded = 1; upgraded <= 3; ++upgraded) {
    nodes.Heal();
    for (size_t i = 1; i <= 3; ++i) CHECK(nodes.Flags(i) == ClusterFlags{true});
    CHECK(absl::StrContains(nodes[1].CheckUpgraded().message(),
                            "node n3 runs an earlier release"));
    nodes.Restart(upgraded);
  }
  nodes.Heal();
  for (size_t i = 1; i <= 3; ++i) CHECK(nodes.Flags(i) == kOfNewCluster);
}

TEST_CASE("Features: a wiped member without its member list enables nothing") {
  for (size_t count = 2; count <= 9; ++count) {
    Nodes nodes;
    nodes.StartAll(count, kRelease040);
    nodes.Heal();
    for (size_t i = 2; i < count; ++i) nodes.Restart(i);
    nodes.StartEmpty(count, FirstConfig(count, count));
    nodes.Heal();
    CHECK(nodes.Flags(1).features.empty());
    CHECK(nodes[count].config() == nodes[1].config());
  }
}

// Node 4 keeps its disk. Anything else may happen.
void DrawFault(Nodes& nodes) {
  const size_t i = 1 + nodes.random().Below(4);
  const size_t j = 1 + nodes.random().Below(4);
  const size_t kind = nodes.random().Below(12);
  if (kind == 0 && i != 4) {
    nodes.StartEmpty(i, FirstConfig(1, 4));
  } else if (kind == 1) {
    nodes.Restart(i);
  } else if (kind == 2) {
    nodes.Link(i, j, false);
  } else if (kind < 7) {
    nodes.Link(i, j);
  } else {
    nodes.RunFor(absl::Microseconds(300));
  }
}

TEST_CASE("Origin: no history of faults splits a cluster that had none") {
  for (uint64_t seed = 0; seed < 300; ++seed) {
    CAPTURE(seed);
    Nodes nodes(seed, /*votes=*/false);
    nodes.StartOldest(4);
    for (int step = 0; step < 100; ++step) DrawFault(nodes);
    nodes.Heal();
    REQUIRE(nodes[4].config().origin);
    for (size_t i = 1; i <= 3; ++i)
      REQUIRE(nodes[i].config() == nodes[4].config());
  }
}

// Node 1 or 2 gets an empty disk with any member list, and may then take writes
// and commit a ring of its own before it meets the others.
void DrawMistake(Nodes& nodes) {
  const size_t i = 1 + nodes.random().Below(2);
  const size_t first = 1 + nodes.random().Below(i);
  const size_t last = i + nodes.random().Below(5);
  nodes.StartEmpty(i, FirstConfig(first, last));
  if (nodes.random().Below(2) == 0) return;
  nodes.machine(i).has_data = true;
  if (first != last) return;
  nodes.Join(7, i);
  REQUIRE(nodes.CommitJoin(i, 7).ok());
}

TEST_CASE("Origin: no history of mistakes changes the ring of a cluster") {
  std::set<bool> outcomes;
  for (uint64_t seed = 0; seed < 1'000; ++seed) {
    CAPTURE(seed);
    Nodes nodes(seed, /*votes=*/false);
    seed % 2 == 0 ? nodes.StartAll(4) : nodes.StartOldest(4);
    nodes.Heal();
    const ClusterConfig before = nodes[4].config();
    for (int step = 0; step < 60; ++step) {
      step % 20 == 0 ? DrawMistake(nodes) : DrawFault(nodes);
      REQUIRE(nodes[4].config().ring == before.ring);
    }
    nodes.Heal();
    REQUIRE(nodes[4].config().ring == before.ring);
    for (size_t i = 1; i <= 3; ++i) {
      const bool joined = nodes[4].IsReachable(NodeId{i});
      REQUIRE(joined == (nodes[i].config() == nodes[4].config()));
      // Only data, or a second cluster that it has founded, keeps a node out.
      const bool has_joiner =
          nodes.runs(7) && nodes[7].config().origin == nodes[i].config().origin;
      REQUIRE((joined || nodes.machine(i).has_data || has_joiner ||
               !IsUnconfigured(nodes[i].applicant())));
      outcomes.insert(joined);
    }
  }
  CHECK(outcomes.size() == 2);
}

TEST_CASE("Features: those of a later release are refused, not dropped") {
  ClusterConfig config = FirstConfig(1, 1);
  config.features = {Feature::kProtocol5};
  std::string bytes = EncodeClusterConfig(config);
  REQUIRE(bytes.substr(0, 3) == "\x01\x46\x80");
  bytes.insert(2, 1, '\x80');
  CHECK(absl::StrContains(DecodeClusterConfig(bytes).status().message(),
                          "a later release"));
}

}  // namespace
}  // namespace dovetail::replica
