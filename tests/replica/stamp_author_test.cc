// Changes of the configuration at a node that has forgotten its earlier ones.
#include "replica/cluster/stamp_author.h"

#include <string>
#include <utility>

#include "doctest/doctest.h"
#include "replica/cluster/cluster.h"
#include "replica/hash.h"

namespace dovetail::replica {
namespace {

constexpr absl::Duration kNow;

NodeId IdOf(const std::string& name) { return NodeIdOf("test", name); }

RingMember MemberOf(const std::string& name) {
  RingMember member;
  member.id = IdOf(name);
  member.name = name;
  return member;
}

ClusterConfig FirstConfig() {
  RingSpec spec;
  spec.partitions = 16;
  spec.members = {MemberOf("a"), MemberOf("b"), MemberOf("c")};
  ClusterConfig config;
  config.ring = *FirstRing(spec, NodeId{});
  return config;
}

Cluster Process(const std::string& name, uint64_t seed,
                ClusterConfig disk = FirstConfig()) {
  MemberInfo info;
  info.id = IdOf(name);
  info.name = name;
  info.peer_address = "127.0.0.1:7000";
  return Cluster({}, info, 1, seed, std::move(disk), kNow);
}

void Tell(const Cluster& from, Cluster& to) {
  REQUIRE(to.HandleConfig(from.membership().self().info.id,
                          EncodeClusterConfig(from.config()), kNow)
              .ok());
}

void Deny(Cluster& at, const std::string& name, uint64_t wall_ms) {
  const RightsChange denial{{"client/" + name, "", ""},
                            static_cast<RightsMask>(Right::kConnect),
                            false};
  REQUIRE(at.ChangeRights(denial, wall_ms, kNow).ok());
}

void Create(Cluster& at, const std::string& bucket, BucketSettings settings,
            uint64_t wall_ms) {
  BucketChange change;
  change.kind = BucketChange::Kind::kCreate;
  change.bucket = bucket;
  change.settings = std::move(settings);
  REQUIRE(at.ChangeBucket(change, wall_ms, kNow).ok());
}

void AddToEachTable(Cluster& at, const std::string& name, uint64_t wall_ms) {
  Deny(at, name, wall_ms);
  Create(at, name, {{BucketProperty::kDurability, 2}}, wall_ms);
  REQUIRE(at.Stage(Join(MemberOf(name)), kNow).ok());
}

TEST_CASE("StampAuthor: a node that forgot its changes undoes none") {
  for (const bool restored : {false, true}) {
    for (const uint64_t wall_ms : {1u, 2000u, 3000u}) {
      CAPTURE(restored);
      CAPTURE(wall_ms);
      Cluster before = Process("a", 1);
      AddToEachTable(before, "first", 1000);
      const ClusterConfig disk = restored ? before.config() : FirstConfig();
      AddToEachTable(before, "second", 2000);
      Cluster other = Process("b", 2);
      Tell(before, other);

      Cluster after = Process("a", 3, disk);
      AddToEachTable(after, "third", wall_ms);
      Tell(after, other);
      Tell(other, after);
      CHECK(after.config() == other.config());
      CHECK(DeniedBy(other.config().rights.Rules()).size() == 3);
      CHECK(other.config().buckets.size() == 3);
      CHECK(other.config().staged.entries().size() == 3);
    }
  }
}

TEST_CASE("StampAuthor: a bucket names the node at which it was changed") {
  Cluster a = Process("a", 1);
  Cluster b = Process("b", 2);
  const BucketSettings all = {
      {BucketProperty::kRead, LevelNumber(Level::All())}};
  Create(b, "both", all, 1000);
  Create(a, "some", all, 2000);
  Create(a, "none", {}, 3000);
  Create(a, "both", {}, 4000);
  Tell(a, b);
  const auto buckets = b.config().buckets.All();
  CHECK(buckets.at("some").changed == Stamp{2000, IdOf("a")});
  CHECK(buckets.at("none").changed == Stamp{3000, IdOf("a")});
  CHECK(buckets.at("none").settings.empty());
  CHECK(buckets.at("both").settings == all);
}

TEST_CASE("StampAuthor: restarts do not use up the room for authors") {
  Cluster b = Process("b", 0);
  const Cluster c = Process("c", 0);
  for (uint64_t start = 1; start < kStampAuthorsMany + 50; ++start) {
    Cluster a = Process("a", start);
    Tell(b, a);
    Tell(c, a);
    Deny(a, "often", start);
    Tell(a, b);
  }
  CHECK(b.config().rights.seen().authors() == kStampAuthorsMany + 1);

  // Only b knows what a said last, in its own name.
  Cluster before = Process("a", 0, b.config());
  Cluster restored = Process("a", 9000, b.config());
  Tell(b, before);
  Tell(c, before);
  Deny(before, "forgotten", 5000);
  Tell(before, b);
  Tell(c, restored);
  Deny(restored, "new", 6000);
  Tell(restored, b);
  CHECK(DeniedBy(b.config().rights.Rules()).size() == 3);
}

TEST_CASE("StampAuthor: the id of a process does not wrap around") {
  const NodeId last{~uint64_t{0} - 1};
  CHECK(StampAuthor(last, 1).id > last);
}

}  // namespace
}  // namespace dovetail::replica
