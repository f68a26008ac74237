// What a shard calls quick. That it then leaves the storage alone, the cluster
// of these tests checks at every step.
#include <doctest/doctest.h>

#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/query.h"
#include "crdt/type.h"
#include "replica/request.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

// A "q" for each step of a read that is quick, a "-" for each other one.
std::string StepsOfRead(Cluster& cluster, const std::string& key,
                        bool with_session = false) {
  ReadRequest read;
  if (with_session) read.session.emplace();
  read.spec.object = {"b", key, crdt::Type::kSet};
  std::string steps = cluster.at(0).IsQuick({{}, {}, read}) ? "q" : "-";
  const RequestId id = cluster.Submit(0, read, Cluster::R(2));
  while (!cluster.network().empty()) {
    const Cluster::InFlight& next = cluster.network().front();
    const Shard& to = cluster.at(next.to == NodeId{0} ? 0 : 1);
    steps += to.IsQuick(next.message) ? "q" : "-";
    cluster.Deliver(0);
  }
  CHECK(cluster.Take(id).value().body.ok());
  return steps;
}

TEST_CASE("Quick turns: of small objects in the cache, and no others") {
  Cluster cluster(2);
  std::vector<std::string> many(100);
  for (int i = 0; auto& element : many) element = absl::StrCat(i++);
  REQUIRE(cluster.Write(0, AddTo("small", {"x"})).ok());
  REQUIRE(cluster.Write(0, AddTo("large", many)).ok());
  CHECK_FALSE(cluster.at(1).IsQuick(cluster.network().front().message));
  REQUIRE(cluster.Settle());
  CHECK(StepsOfRead(cluster, "small") == "qqq");
  CHECK(StepsOfRead(cluster, "large") == "---");
  CHECK(StepsOfRead(cluster, "absent") == "---");
  CHECK(StepsOfRead(cluster, "small", /*with_session=*/true) == "-q-");

  cluster.Crash(1);
  REQUIRE(cluster.Start(1).ok());
  cluster.DeliverAll();
  CHECK(StepsOfRead(cluster, "small") == "q-q");
  CHECK(StepsOfRead(cluster, "small") == "qqq");
}

}  // namespace
}  // namespace dovetail::replica
