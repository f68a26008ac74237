// Which other replicas count towards a quorum. This node's own standing depends
// on its stored partitions, so the tests of transfers cover it.
#include "replica/shard/quorum_rules.h"

#include <doctest/doctest.h>

#include <memory>
#include <vector>

namespace dovetail::replica {
namespace {

// In ring 3, node 3 takes the only partition over from node 0.
struct Handover {
  static constexpr PartitionId kPartition{};
  static constexpr NodeId kFormer{0}, kStaying{1}, kSelf{2}, kNew{3};
  static constexpr RingStamp kRing{3, {3, 3}}, kParent{2, {2, 2}};
  static constexpr uint64_t kAdmittedDisk = 7;

  static Placement MakePlacement(Placement::Commit commit) {
    const std::vector<Placement::Member> members = {
        {kFormer, "0", "", ""},
        {kStaying, "1", "", ""},
        {kSelf, "2", "", "", kAdmittedDisk},
        {kNew, "3", "", ""}};
    const Placement::Row row = {
        {kNew, kStaying, kSelf}, 3, {kFormer, kStaying, kSelf}, 3};
    return {{kRing, kParent, {1, {1, 1}}},
            members,
            {row},
            Placement::Transfers::kUnderWay,
            commit};
  }
  explicit Handover(Placement::Commit commit = Placement::Commit::kVoted)
      : placement(MakePlacement(commit)) {}

  ShardOptions options;
  Placement placement;
  Shard::Identity identity{.self = kSelf, .disk = kAdmittedDisk};
  std::vector<std::unique_ptr<Partition>> partitions;
  Peers peers{options, placement, kSelf, ""};
  UnlistedBoard board{1, 1};
  QuorumRules rules{options, placement, identity, partitions, peers, board};
};

TEST_CASE_FIXTURE(Handover, "Quorum rules: a report outweighs the placement") {
  CHECK(rules.IsProbablyWhole(kFormer, kPartition));
  CHECK_FALSE(rules.IsProbablyWhole(kNew, kPartition));
  rules.OnReport(kPartition, kNew, kRing, Standing::kComplete);
  rules.OnReport(kPartition, kFormer, kRing, Standing::kPartial);
  CHECK(rules.IsProbablyWhole(kNew, kPartition));
  CHECK_FALSE(rules.IsProbablyWhole(kFormer, kPartition));
  CHECK(rules.ReportersOf(kPartition) == std::vector{kFormer, kNew});

  rules.ForgetReports();
  CHECK_FALSE(rules.IsProbablyWhole(kNew, kPartition));
  CHECK_FALSE(rules.ExactReportOf(kPartition, kNew).has_value());
}

TEST_CASE_FIXTURE(Handover, "Quorum rules: only this ring's report is exact") {
  const RingStamp rival{3, {9, 9}}, later{4, {4, 4}};
  for (const RingStamp& other : {kParent, rival, later}) {
    rules.OnReport(kPartition, kNew, kRing, Standing::kComplete);
    CHECK(rules.ExactReportOf(kPartition, kNew) == Standing::kComplete);
    rules.OnReport(kPartition, kNew, other, Standing::kComplete);
    CHECK_FALSE(rules.ExactReportOf(kPartition, kNew).has_value());
  }
}

TEST_CASE_FIXTURE(Handover, "Quorum rules: an unreachable copy still exists") {
  rules.OnReport(kPartition, kStaying, kRing, Standing::kPartial);
  CHECK(rules.AnotherIsWhole(kPartition));
  rules.OnReport(kPartition, kFormer, kRing, Standing::kPartial);
  CHECK_FALSE(rules.AnotherIsWhole(kPartition));
}

TEST_CASE_FIXTURE(Handover,
                  "Quorum rules: the first owner is reachable and complete") {
  peers.OnUp(kNew, {});
  CHECK(rules.IsFirstOwner(kPartition));
  peers.OnUp(kStaying, {});
  CHECK_FALSE(rules.IsFirstOwner(kPartition));
  peers.OnDown(kStaying);
  CHECK(rules.IsFirstOwner(kPartition));
}

TEST_CASE_FIXTURE(Handover, "Quorum rules: a replaced disk does not count") {
  CHECK(rules.AnswerStamp() == kRing);
  identity.disk = kAdmittedDisk + 1;
  CHECK(rules.AnswerStamp() == EpochOnly(kRing));
  CHECK_FALSE(rules.ExactStandingOf(kPartition).has_value());
}

TEST_CASE("Quorum rules: strict requests are fenced by a voted ring only") {
  RequestOptions strict, sloppy;
  strict.quorums = Quorums::kStrict;
  sloppy.quorums = Quorums::kSloppy;
  CHECK(Handover().rules.IsFenced(strict));
  CHECK_FALSE(Handover().rules.IsFenced(sloppy));
  CHECK_FALSE(
      Handover(Placement::Commit::kWithoutVotes).rules.IsFenced(strict));
}

}  // namespace
}  // namespace dovetail::replica
