// Writes that wait for what their session has seen: they go on when it comes,
// and those that wait for what never was are nobody else's burden.
#include "replica/requests/session_wait.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "crdt/delta.h"
#include "doctest/doctest.h"
#include "replica/causality/session_token.h"
#include "replica/partition/partition.h"
#include "replica/retry_after.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {
namespace {

constexpr PartitionId kOnly{0};

bool IsSync(const Cluster::InFlight& item) {
  return std::holds_alternative<Summary>(item.message.body) ||
         std::holds_alternative<SyncDeltas>(item.message.body);
}

// What waits at a replica of its own, without a network.
struct Waits {
  static constexpr ShardOptions kOptions{};
  sim::SimDisk disk;
  sim::SimStorage storage{disk};
  ShardCore core{
      kOptions,
      Placement(2, 1),
      {NodeId{0}, crdt::MakeActorId(crdt::ActorKind::kNode, 9), 0, 1},
      storage};
  int started = 0;
  uint64_t next = 1;
  SessionWait wait{core, [this](SessionWait::Write, Now) { ++started; },
                   [](NodeId, PartitionId) {}};

  Waits() {
    core.partitions.push_back(
        std::make_unique<Partition>(kOnly, 1, core.identity.actor, core.options,
                                    core.rows, storage, core.superseded_bytes));
    REQUIRE(core.Get(kOnly).Load().ok());
  }
  void Begin(crdt::EventSet seen, absl::Duration timeout = absl::Seconds(2)) {
    SessionWait::Write write;
    write.id = RequestId{next++};
    write.options.timeout = timeout;
    write.request.session = SessionToken{1, kOnly, std::move(seen), {}};
    wait.Start(std::move(write), {});
  }
};

// The first delta that another cluster's node `node` made of adding `element`.
std::string DeltaOf(Cluster& source, uint32_t node, std::string element) {
  source.network().clear();
  REQUIRE(source.Write(node, AddTo("s", {std::move(element)})).ok());
  return std::get<Replicate>(source.network()[0].message.body).delta;
}

crdt::Delta Decoded(const std::string& encoded) {
  auto delta = crdt::Delta::Decode(encoded);
  REQUIRE(delta.ok());
  return *std::move(delta);
}

TEST_CASE(
    "SessionWait: what came by another way is seen at the next question") {
  Cluster source(2);
  const std::string encoded = DeltaOf(source, 0, "x");
  const crdt::Delta delta = Decoded(encoded);
  crdt::EventSet seen;
  seen.InsertRun(delta.events);
  Waits waits;
  waits.Begin(seen);
  REQUIRE(waits.started == 0);
  REQUIRE(waits.core.Get(kOnly).Apply(delta, encoded).ok());
  waits.wait.OnTimers({waits.wait.next_deadline(), 0});
  CHECK(waits.started == 1);
  CHECK(waits.wait.in_flight() == 0);
}

TEST_CASE("SessionWait: a write goes on with the last event, whichever it is") {
  Cluster source(2);
  std::vector<std::string> encoded = {DeltaOf(source, 0, "x"),
                                      DeltaOf(source, 1, "y"),
                                      DeltaOf(source, 0, "z")};
  crdt::EventSet seen;
  for (const std::string& each : encoded) seen.InsertRun(Decoded(each).events);
  std::sort(encoded.begin(), encoded.end());
  do {
    Waits waits;
    waits.Begin(seen);
    for (const std::string& each : encoded) {
      CHECK(waits.started == 0);
      REQUIRE(waits.core.Get(kOnly).Apply(Decoded(each), each).ok());
      waits.wait.OnApplied(kOnly, {});
    }
    CHECK(waits.started == 1);
    CHECK(waits.wait.in_flight() == 0);
    CHECK(waits.wait.next_deadline() == absl::InfiniteDuration());
  } while (std::next_permutation(encoded.begin(), encoded.end()));
}

// --- Sessions that have seen what never was ---------------------------------

crdt::EventSet NeverThere(uint64_t actors) {
  crdt::EventSet events;
  for (uint64_t i = 1; i <= actors; ++i) {
    events.Insert({crdt::MakeActorId(crdt::ActorKind::kEdge, i), 7});
  }
  return events;
}

TEST_CASE("SessionWait: what comes is not compared with all that waits") {
  // If it were, this would take minutes.
  Waits waits;
  const crdt::EventSet seen = NeverThere(10'000);
  for (int i = 0; i < 40; ++i) waits.Begin(seen);
  REQUIRE(waits.wait.in_flight() == 40);
  for (int i = 0; i < 10'000; ++i) waits.wait.OnApplied(kOnly, {});
  CHECK(waits.started == 0);
}

TEST_CASE("SessionWait: many that wait in vain ask others no more than one") {
  const auto questions = [](int writes) {
    Cluster cluster(3);
    for (int i = 0; i < writes; ++i) {
      cluster.Submit(0,
                     WriteRequest{{AddTo("s", {"x"})},
                                  {},
                                  SessionToken{1, kOnly, NeverThere(3), {}}},
                     Cluster::W(1));
    }
    cluster.Advance(absl::Seconds(1));
    return std::count_if(cluster.network().begin(), cluster.network().end(),
                         IsSync);
  };
  const auto one = questions(1);
  CHECK(one > 0);
  CHECK(questions(200) <= one + 2);
}

TEST_CASE("SessionWait: tokens that wait take so many bytes and no more") {
  Waits waits;
  const crdt::EventSet seen = NeverThere(20'000);
  const size_t bytes = BytesOf(SessionToken{1, kOnly, seen, {}});
  for (size_t i = 0; i < kSessionWaitBytesMax / bytes; ++i) waits.Begin(seen);
  REQUIRE(waits.core.output.replies.empty());
  waits.Begin(seen);
  REQUIRE(waits.core.output.replies.size() == 1);
  const absl::Status refusal = waits.core.output.replies[0].body.status();
  CHECK(absl::IsResourceExhausted(refusal));
  CHECK(RetryAfterOf(refusal).has_value());
  CHECK(refusal.message().find("session_wait_bytes_max") !=
        absl::string_view::npos);
  // They make room when they have waited in vain.
  waits.wait.OnTimers({absl::Seconds(2), 0});
  CHECK(waits.wait.in_flight() == 0);
  waits.Begin(seen);
  CHECK(waits.wait.in_flight() == 1);
}

}  // namespace
}  // namespace dovetail::replica
