// A node that tells the same lie again and again costs bounded work, and a
// metric says so. No single lie ends a process; fuzz/lying_peer.cc looks for
// more of these.
#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <variant>

#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

constexpr int kEndless = 20'000;

// Delivers all, each message through `lie`. Returns how many that were.
int Exchange(Cluster& cluster,
             const std::function<void(Cluster::InFlight&)>& lie) {
  int count = 0;
  for (; count < kEndless && !cluster.network().empty(); ++count) {
    lie(cluster.network().front());
    cluster.Deliver(0);
  }
  return count;
}

// Each answer was valid by itself, so the next question followed at once.
TEST_CASE("Lying node: a source whose ranges never end is given up") {
  bool creeps = false;
  SUBCASE("it answers no question") {}
  SUBCASE("it stops right behind where it began") { creeps = true; }
  ShardOptions options;
  options.transfer_bytes_per_second = 0;
  Cluster cluster(2, 1, options);
  REQUIRE(cluster.Write(0, AddTo("k", {"a"})).ok());
  cluster.network().clear();
  cluster.StartRanges(1, 0);
  RangeQuery asked;
  const int messages = Exchange(cluster, [&](Cluster::InFlight& it) {
    if (auto* query = std::get_if<RangeQuery>(&it.message.body)) asked = *query;
    auto* const answer = std::get_if<RangeAnswer>(&it.message.body);
    if (answer == nullptr) return;
    if (!creeps) answer->parts.clear();
    for (size_t i = 0; i < answer->parts.size(); ++i) {
      const auto* rows = std::get_if<AskRows>(&asked.asks[i]);
      if (rows == nullptr) continue;
      answer->parts[i] = {};
      answer->parts[i].rest =
          rows->range.begin + std::string(kRowKeyBytesMin, '\0');
    }
  });
  CHECK(messages < (creeps ? 3000 : 10));
  CHECK(cluster.at(1).stats().corruptions == 1);
  REQUIRE(cluster.Settle().has_value());  // once it is honest
  CHECK(cluster.Show(1, crdt::Type::kSet, "k") == "{a}");
}

TEST_CASE("Lying node: an answer that no source can give is refused") {
  Cluster cluster(2);
  std::function<void(RangeAnswer&)> lie;
  SUBCASE("it has the asker's next event") {  // only its rows were looked at
    lie = [&](RangeAnswer& it) {
      it.context.applied.Insert({cluster.actor(1), 1});
    };
  }
  SUBCASE("it stops at what is no row key") {  // though within the range
    lie = [](RangeAnswer& it) {
      it.parts.front() = {};
      it.parts.front().rest = "x";
    };
  }
  REQUIRE(cluster.Write(0, AddTo("k", {"a"})).ok());
  cluster.network().clear();
  cluster.StartRanges(1, 0);
  Exchange(cluster, [&](Cluster::InFlight& it) {
    if (auto* answer = std::get_if<RangeAnswer>(&it.message.body)) lie(*answer);
  });
  CHECK(cluster.at(1).stats().corruptions == 1);
  REQUIRE(cluster.Settle().has_value());
  CHECK(cluster.Write(1, AddTo("k", {"b"})).ok());
  CHECK(cluster.Show(1, crdt::Type::kSet, "k") == "{a, b}");
}

TEST_CASE("Lying node: a forwarded write is not answered as a read") {
  Cluster cluster(OwnedByThree(), {});
  const RequestId id = cluster.Begin(3, {Count("c", 1)});
  Exchange(cluster, [](Cluster::InFlight& it) {
    auto* const answer = std::get_if<Forwarded>(&it.message.body);
    if (answer != nullptr) answer->reply = ReadReply();
  });
  CHECK_FALSE(cluster.Take(id).has_value());
  CHECK(cluster.at(3).stats().corruptions == 1);
}

TEST_CASE("Lying node: wrong digests cost little and take nothing away") {
  Cluster cluster(2);
  REQUIRE(cluster.Write(0, AddTo("k", {"a"})).ok());
  constexpr int kSeconds = 300;
  int messages = 0;
  for (int second = 0; second < kSeconds; ++second) {
    messages += Exchange(cluster, [](Cluster::InFlight& it) {
      auto* const summary = std::get_if<Summary>(&it.message.body);
      if (summary != nullptr && it.from == NodeId{0}) ++summary->state.low;
    });
    cluster.Advance(absl::Seconds(1));
  }
  CHECK(messages < 10 * kSeconds);
  CHECK(cluster.at(1).stats().divergences > 0);
  CHECK(cluster.Show(1, crdt::Type::kSet, "k") == "{a}");
}

}  // namespace
}  // namespace dovetail::replica
