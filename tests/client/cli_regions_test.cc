// N counts in each region: where the dovetail command shows it, it says so.
#include <doctest/doctest.h>

#include <string>

#include "absl/strings/match.h"
#include "src/cli/admin/regions.h"
#include "tests/client/fake_cluster.h"
#include "tests/client/shell.h"

namespace dovetail::cli {
namespace {

using absl::StrContains;

TEST_CASE("regions: the copies in each, and whom a quorum waits for") {
  replica::RingSpec ring;
  ring.members = {Member(1, "", "east"), Member(2, "", "east"),
                  Member(3, "", "east"), Member(4, "", "east")};
  CHECK(RegionsText(ring).empty());
  for (const uint64_t id : {5, 6, 7}) {
    ring.members.push_back(Member(id, "", "west"));
  }
  CHECK(RegionsText(ring) ==
        "N applies to each region: 3 in east, 3 in west; a quorum is 4 of "
        "these 6, so it waits for other regions; local_quorum (--r, --w) waits "
        "for none");
  ring.replicas_in_region["west"] = 1;
  CHECK(RegionsText(ring) ==
        "N applies to each region: 3 in east, 1 in west; a quorum is 3 of "
        "these 4");
  // Who weighs nothing owns nothing.
  for (auto& member : ring.members) {
    if (member.region == "west") member.weight = 0;
  }
  CHECK(RegionsText(ring).empty());
}

TEST_CASE("dovetail cluster status: says that N counts in each region") {
  FakeCluster cluster(
      RingOf({Member(1, "", "east"), Member(2, "", "west")}, 1));
  const auto status = [&](const std::string& form) {
    const Ran ran =
        Run({"--node", cluster.address(1), "cluster", "status", form});
    CHECK(ran.exit == 0);
    return ran.out;
  };
  CHECK(StrContains(status("--r=1"),
                    "16 partitions, 2 owners each\nN applies to each region: 1 "
                    "in east, 1 in west; a quorum is 2 of these 2"));
  CHECK(StrContains(status("--r=1"), " in region east; "));
  CHECK(StrContains(status("--json"),
                    R"("replicas":2,"owners_by_region":{"east":1,"west":1})"));
}

}  // namespace
}  // namespace dovetail::cli
