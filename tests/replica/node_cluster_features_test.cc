// Admission, and when features are enabled: simulated nodes of two releases,
// with restarts, upgrades and wiped disks.
#include <set>
#include <string>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "doctest/doctest.h"
#include "replica/cluster/cluster.h"
#include "tests/sim/world/scripted_cluster.h"

namespace dovetail::replica {
namespace {

constexpr FeatureSet kNew = FeatureSet::All();
constexpr FeatureSet kOld = FeatureSet::FromBits(0xfff);  // release 0.1.1
constexpr FeatureSet kRelease040 = kNew.Without(kAutomaticFeatures);
constexpr FeatureSet kOfNewCluster =
    FeatureSet::FromBits(kDefaultFeatures.bits() | kAutomaticFeatures.bits());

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

bool OldReleaseReads(const ClusterConfig& config) {
  return config.features.empty() && !config.origin;
}

// Nodes are numbered from 1.
class Nodes : public sim::ScriptedCluster {
 public:
  explicit Nodes(uint64_t seed = 1)
      : ScriptedCluster(PlanOf(seed), {.first_ring = FirstConfig(1, 1).ring}) {
    sim().drops_gossip = [this](size_t from, size_t to,
                                const ClusterEnvelope& sent) {
      if (sent.kind == ClusterEnvelope::Kind::kConfig &&
          machine(to).features == kOld && IsLinked(from, to))
        REQUIRE(OldReleaseReads(*DecodeClusterConfig(sent.bytes)));
      return false;
    };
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
  FeatureSet Enabled(size_t i) { return EnabledFeatures((*this)[i].config()); }
  Announcement Hello(size_t i) {
    return *(*this)[i].announcements().Of(NodeId{i});
  }

  void StartEmpty(size_t i, FeatureSet release, ClusterConfig config) {
    Wipe(i);
    StartWith(i, {release, release == kNew}, {0, std::move(config)});
  }
  void StartAll(size_t count, FeatureSet release) {
    for (size_t i = 1; i <= count; ++i)
      StartEmpty(i, release, FirstConfig(1, count));
  }
  void Join(size_t i, FeatureSet release, size_t through) {
    ClusterConfig config;
    config.ring = (*this)[through].config().ring;
    Wipe(i);
    StartWith(i, {release, false}, {0, config});
  }
  void Restart(size_t i, FeatureSet release) {
    const bool founder = Hello(i).founder;
    StartWith(i, {release, release == kNew && founder},
              sim::NodeFiles::ReadFrom(disk(i)).value());
  }
  absl::Status CommitJoin(size_t at, size_t joiner) {
    REQUIRE((*this)[at].Stage(replica::Join(MemberNumber(joiner)), now()).ok());
    return (*this)[at].Commit(0, now(), /*force=*/true);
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
  static sim::Plan PlanOf(uint64_t seed) {
    sim::PlanOptions options = sim::LanOptions();
    options.nodes = 10;
    options.ring = options.votes = options.connect_us = options.detect_us = 1;
    options.shards = 0;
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
    machine(i).reads_announcements =
        hello.features == kNew || hello.features == kRelease040;
    files.announcements.Record(NodeId{i}, hello);
    files.WriteTo(disk(i));
    Start(i);
  }
};

TEST_CASE("Features: each has one row, in the order of the bits") {
  std::set<std::string> names;
  for (const FeatureRow& row : kFeatureTable) {
    CHECK(static_cast<size_t>(row.feature) == names.size());
    CHECK(names.insert(row.name).second);
  }
  CHECK_FALSE(kDefaultFeatures.Has(Feature::kRedis));
}

TEST_CASE("Features: a new cluster has them once its founders have met") {
  Nodes nodes;
  nodes.StartAll(3, kNew);
  nodes.Link(1, 2);
  nodes.Settle();
  CHECK(nodes.Enabled(1).empty());
  nodes.Restart(1, kNew);
  nodes.Link(1, 3);
  nodes.Settle();
  CHECK(nodes.Enabled(1) == kOfNewCluster);
  CHECK(nodes.Enabled(3) == kOfNewCluster);

  nodes.Join(4, kNew, 1);
  REQUIRE(nodes.CommitJoin(1, 4).ok());
  nodes.StartEmpty(2, kNew, FirstConfig(1, 3));
  nodes.Heal();
  for (size_t i = 1; i <= 4; ++i) {
    CHECK(nodes.Enabled(i) == kOfNewCluster);
  }
}

TEST_CASE("Features: a new disk presumes write times until it knows better") {
  constexpr FeatureSet kWithout = kNew.Without({Feature::kWriteTimes});
  for (const FeatureSet release : {kNew, kWithout, kOld}) {
    CAPTURE(release.bits());
    Nodes nodes;
    bool told = false;
    nodes.sim().on_cluster_event = [&told, next = nodes.sim().on_cluster_event](
                                       size_t i, const ClusterEvent::Any& any) {
      const auto* const it = std::get_if<ClusterEvent::NewFeatures>(&any);
      if (it != nullptr && i == 2) told = it->presumes_write_times;
      next(i, any);
    };
    nodes.StartAll(3, release);
    nodes.Heal();
    nodes.StartEmpty(2, kNew, FirstConfig(1, 3));
    CHECK(told);
    nodes.Restart(2, kNew);
    CHECK(nodes[2].PresumesWriteTimes());
    nodes.Heal();
    CHECK_FALSE(told);
    CHECK(nodes.Enabled(2).Has(Feature::kWriteTimes) == (release == kNew));
  }
}

TEST_CASE("Features: founders that restart presume unless data is undated") {
  for (const bool is_undated : {false, true}) {
    CAPTURE(is_undated);
    Nodes nodes;
    nodes.StartAll(3, kNew);
    nodes.Link(1, 2);
    nodes.Settle();
    CHECK(nodes[1].PresumesWriteTimes());
    nodes.machine(1).has_undated_data = is_undated;
    nodes.Restart(1, kNew);
    CHECK(nodes[1].PresumesWriteTimes() == !is_undated);
  }
}

TEST_CASE("Features: an earlier release cannot join a cluster that has them") {
  Nodes nodes;
  nodes.StartAll(1, kNew);
  nodes.Join(2, kOld, 1);
  nodes.Link(1, 2);
  CHECK_FALSE(nodes[1].IsReachable(NodeId{2}));
  nodes.Settle();
  CHECK(absl::StrContains(nodes.refusal, "missing features: strings"));
  CHECK(absl::IsFailedPrecondition(nodes.CommitJoin(1, 2)));
  CHECK(nodes.Enabled(1) == kOfNewCluster);
}

TEST_CASE("Features: finishing an upgrade goes by the latest announcements") {
  Nodes nodes;
  nodes.StartAll(3, kOld);
  nodes.Restart(1, kNew);
  nodes.Link(1, 2);
  nodes.Settle();
  const auto finish = [&] {
    return nodes[1].Enable(kDefaultFeatures, nodes.now()).ToString();
  };
  CHECK(absl::StrContains(finish(), "node n2 runs an earlier release"));
  CHECK(absl::StrContains(finish(), "node n3 cannot be reached"));

  for (const size_t i : {2, 3}) nodes.Restart(i, kNew);
  nodes.Heal();
  nodes.Restart(3, kOld);
  nodes.Heal();
  CHECK(absl::StrContains(finish(), "node n3 runs an earlier release"));
  REQUIRE(nodes[1].Enable(kRedisFeatures, nodes.now()).ok());
  CHECK(OldReleaseReads(nodes[1].config()));

  nodes.Restart(3, kNew);
  nodes.Heal();
  nodes.Restart(1, kNew);  // and reaches nobody
  CHECK(finish() == "OK");
  nodes.Heal();
  CHECK(kDefaultFeatures.Without(nodes.Enabled(3)).empty());
}

TEST_CASE("Features: the automatic one follows the last member's upgrade") {
  Nodes nodes;
  nodes.StartAll(3, kRelease040);
  nodes.Heal();
  REQUIRE(nodes[1].Enable(kDefaultFeatures, nodes.now()).ok());
  for (size_t upgraded = 1; upgraded <= 3; ++upgraded) {
    nodes.Heal();
    for (size_t i = 1; i <= 3; ++i) CHECK(nodes.Enabled(i) == kDefaultFeatures);
    nodes.Restart(upgraded, kNew);
  }
  nodes.Heal();
  for (size_t i = 1; i <= 3; ++i) CHECK(nodes.Enabled(i) == kOfNewCluster);
}

TEST_CASE("Features: a restart remembers previous and staged members") {
  Nodes nodes;
  nodes.StartAll(2, kOld);
  for (const size_t i : {1, 2}) nodes.Restart(i, kNew);
  nodes.Join(3, kOld, 1);
  nodes.Heal();
  REQUIRE(nodes[1].Stage(Leave(NodeId{2}), nodes.now()).ok());
  REQUIRE(nodes[1].Commit(0, nodes.now(), /*force=*/true).ok());
  REQUIRE(nodes[1].Stage(Join(MemberNumber(3)), nodes.now()).ok());
  nodes.Restart(1, kNew);
  REQUIRE(nodes[1].Enable(kDefaultFeatures, nodes.now()).ok());
  CHECK(absl::StrContains(
      nodes[1].Commit(0, nodes.now(), /*force=*/true).message(),
      "node n3 runs an earlier release"));
}

TEST_CASE("Features: wiping one member after the other enables nothing") {
  Nodes nodes;
  nodes.StartAll(3, kOld);
  for (size_t i = 1; i <= 3; ++i) {
    nodes.StartEmpty(i, kNew, FirstConfig(1, 3));
    nodes.Heal();
  }
  for (size_t i = 1; i <= 3; ++i) CHECK(nodes.Enabled(i).empty());
}

TEST_CASE("Features: a wiped member without its member list enables nothing") {
  for (size_t count = 2; count <= 9; ++count) {
    Nodes nodes;
    nodes.StartAll(count, kOld);
    for (size_t i = 1; i < count; ++i) nodes.Restart(i, kNew);
    nodes.StartEmpty(count, kNew, FirstConfig(count, count));
    nodes.Heal();
    CHECK(nodes[1].config() == FirstConfig(1, count));
    CHECK(nodes[count].config() == nodes[1].config());
  }
}

// Node 4 keeps its disk. Anything else may happen.
void DrawFault(Nodes& nodes, size_t founders, FeatureSet release) {
  const size_t i = 1 + nodes.random().Below(4);
  const size_t j = 1 + nodes.random().Below(4);
  const size_t kind = nodes.random().Below(12);
  if (kind == 0 && i != 4) {
    i <= founders ? nodes.StartEmpty(i, release, FirstConfig(1, founders))
                  : nodes.Join(i, release, 4);
  } else if (kind == 1) {
    nodes.Restart(i, OldReleaseReads(nodes[i].config()) ? release : kNew);
  } else if (kind == 2) {
    nodes.Link(i, j, false);
  } else if (kind < 7) {
    nodes.Link(i, j);
  } else {
    nodes.RunFor(absl::Microseconds(300));
  }
}

TEST_CASE("Features: no history of faults changes those of a cluster" *
          doctest::test_suite("full")) {
  for (uint64_t seed = 0; seed < 2'000; ++seed) {
    CAPTURE(seed);
    Nodes nodes(seed);
    const size_t founders = 1 + seed % 4;
    const FeatureSet first = seed % 3 == 0 ? kNew : kOld;
    const FeatureSet expected = first == kNew ? kOfNewCluster : FeatureSet();
    nodes.StartAll(founders, first);
    nodes.Heal();
    for (size_t i = founders + 1; i <= 4; ++i) {
      nodes.Join(i, first, 1);
      REQUIRE(nodes.CommitJoin(1, i).ok());
    }
    nodes.Heal();
    for (int step = 0; step < 100; ++step) {
      DrawFault(nodes, founders, nodes.random().Below(4) == 0 ? first : kNew);
      REQUIRE(nodes.Enabled(4) == expected);
    }
    nodes.Heal();
    REQUIRE(nodes.Enabled(4) == expected);
    for (size_t i = 1; i <= 3; ++i) {
      // Founders that were all wiped together have created another cluster.
      if (nodes.Enabled(i) == expected) continue;
      REQUIRE_FALSE(nodes[i].IsReachable(NodeId{4}));
      // The earlier release accepts any peer.
      if (nodes.machine(4).features == kNew)
        REQUIRE_FALSE(nodes[4].IsReachable(NodeId{i}));
    }
  }
}

// Node 1 or 2 gets an empty disk with any member list, and may then take writes
// and commit a ring of its own before it meets the others.
void DrawMistake(Nodes& nodes) {
  const size_t i = 1 + nodes.random().Below(2);
  const size_t first = 1 + nodes.random().Below(i);
  const size_t last = i + nodes.random().Below(5);
  nodes.StartEmpty(i, kNew, FirstConfig(first, last));
  if (nodes.random().Below(2) == 0) return;
  nodes.machine(i).has_data = true;
  if (first != last) return;
  nodes.Join(7, kNew, i);
  REQUIRE(nodes.CommitJoin(i, 7).ok());
}

TEST_CASE("Origin: no history of mistakes changes the ring of a cluster") {
  std::set<bool> outcomes;
  for (uint64_t seed = 0; seed < 1'000; ++seed) {
    CAPTURE(seed);
    Nodes nodes(seed);
    nodes.StartAll(4, seed % 2 == 0 ? kNew : kOld);
    for (size_t i = 1; i <= 4; ++i) nodes.Restart(i, kNew);
    nodes.Heal();
    const ClusterConfig before = nodes[4].config();
    for (int step = 0; step < 60; ++step) {
      step % 20 == 0 ? DrawMistake(nodes) : DrawFault(nodes, 4, kNew);
      REQUIRE(nodes[4].config().ring == before.ring);
    }
    nodes.Heal();
    REQUIRE(nodes[4].config().ring == before.ring);
    for (size_t i = 1; i <= 3; ++i) {
      const bool joined = nodes[4].IsReachable(NodeId{i});
      REQUIRE(joined == (nodes[i].config() == nodes[4].config()));
      // Only data, or a second cluster that it has founded, keeps a node out.
      REQUIRE((joined || nodes.machine(i).has_data ||
               !IsUnconfigured(nodes[i].applicant())));
      outcomes.insert(joined);
    }
  }
  CHECK(outcomes.size() == 2);
}

TEST_CASE("Features: those of a later release are refused, not dropped") {
  ClusterConfig config = FirstConfig(1, 1);
  config.features = {Feature::kStrings};
  std::string bytes = EncodeClusterConfig(config);
  REQUIRE(bytes.substr(0, 4) == "\x01\x46\x80\x20");
  bytes.insert(2, 6, '\x80');
  CHECK(absl::StrContains(DecodeClusterConfig(bytes).status().message(),
                          "a later release"));
}

}  // namespace
}  // namespace dovetail::replica
