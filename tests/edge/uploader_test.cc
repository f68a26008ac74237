// What a device sends when, with answers made by hand.
#include <map>
#include <string>
#include <vector>

#include "replica/retry_after.h"
#include "tests/edge/till.h"

namespace dovetail::replica {
namespace {

struct Line {
  explicit Line(size_t gateways = 1) {
    till.upload.gateways = gateways;
    till.Restart();
    REQUIRE(till.Connect(1, now).ok());
  }
  // The keys that are sent until it has to wait; with a 1 where W is 1, and an
  // L where it is local_quorum.
  std::string Sent() {
    std::string keys;
    while (till.uploader->NextTurn(now) <= now) {
      const auto calls = till.uploader->Next(now);
      REQUIRE(calls.ok());
      for (const UploadCall& call : *calls) {
        std::vector<absl::Status> results;
        for (const WriteRequest& write : call.writes) {
          const std::string key =
              write.operations[0].object.key +
              (call.options.write == Level::One()           ? "1"
               : call.options.write == Level::LocalQuorum() ? "L"
                                                            : "");
          keys += key;
          results.push_back(answers[key]);
        }
        sizes.push_back(results.size());
        till.uploader->OnAnswer(call.id, results, now);
      }
    }
    return keys;
  }
  void Add(const std::string& keys) {
    for (const char key : keys) till.Do(Count(std::string(1, key), 1));
  }
  std::string Outcome(const Uploader::Try& all) {
    const Uploader::Outcome outcome = till.uploader->OutcomeOf(all).value();
    return outcome ? outcome->ToString() : "open";
  }
  absl::Duration Wait() {
    const absl::Duration pause = till.uploader->NextTurn(now) - now;
    now += pause;
    return pause;
  }

  uint64_t actors = 0;
  Till till{actors};
  absl::Duration now;
  std::map<std::string, absl::Status> answers;
  std::vector<size_t> sizes;
};

TEST_CASE("Uploader: what has arrived is what a node has taken, and no more") {
  Line line;
  line.answers["b"] = absl::PermissionDeniedError("no");
  line.answers["c"] = absl::UnavailableError("no majority");
  line.till.Do(AddTo("a", {"x", "y", "z"}));
  line.Add("bc");
  const crdt::ActorId actor = line.till.Pending().at(0).id->first.actor;
  CHECK(line.till.uploader->Arrived().empty());
  CHECK(line.Sent() == "abcc1");
  SessionToken taken{1, PartitionId{0}, {}, {}};
  taken.events.InsertRun({actor, 1, 3});
  taken.events.Insert({actor, 5});
  CHECK(line.till.uploader->Arrived() == std::vector{taken});
}

TEST_CASE("Uploader: calls begin small and grow, and nothing is left") {
  Line line;
  line.Add(std::string(5000, 'a'));
  CHECK(line.Sent().size() == 5000);
  CHECK(line.sizes.front() < 50);
  CHECK(line.sizes.size() < 12);
  CHECK(line.till.counts() == PendingCounts());
  CHECK(line.till.medium().keys(Family::kLog).empty());
  CHECK_FALSE(line.till.uploader->HasWork(line.now + absl::Hours(24)));
}

TEST_CASE("Uploader: without a majority one node gets a write, and once") {
  Line line(2);
  line.answers["a"] = absl::UnavailableError("too few owners");
  line.Add("a");
  const Uploader::Try all = line.till.uploader->TryAll();
  CHECK(line.Sent() == "aa1");
  line.Add(std::string(1000, 'a'));
  CHECK(line.Sent().size() == 2000);  // "a1" each
  CHECK(line.till.counts().taken == 1001);
  for (const int ms : {100, 200, 400}) {
    CHECK(line.Wait() == absl::Milliseconds(ms));
    CHECK(line.till.uploader->WantsOtherGateway(line.now));
    CHECK(line.Sent().size() < 50);  // one call finds out
  }
  CHECK(line.Outcome(all) == "open");
  line.answers.clear();
  line.Wait();
  CHECK(line.Sent() == std::string(1001, 'a'));
  CHECK(line.Outcome(all) == "OK");
  CHECK(line.till.uploader->trouble().ok());
}

TEST_CASE(
    "Uploader: a write that its region has is reported and stays pending") {
  Line line;
  line.till.uploader->set_has_regions(true);
  line.answers["a"] = line.answers["aL"] =
      absl::UnavailableError("too few owners");
  line.Add("a");
  const Uploader::Try all = line.till.uploader->TryAll();
  CHECK(line.Sent() == "aaLa1");
  CHECK(line.till.counts().regional == 0);
  line.answers.erase("aL");
  line.Wait();
  CHECK(line.Sent() == "aaL");
  line.Wait();
  CHECK(line.Sent() == "a");
  CHECK(line.Outcome(all) == "open");
  line.till.Restart();
  CHECK(line.till.counts().regional == 1);
  CHECK(line.till.counts().writes() == 1);
  line.answers.clear();
  REQUIRE(line.till.Connect(1, line.now).ok());
  CHECK(line.Sent() == "a");
  CHECK(line.till.counts() == PendingCounts());
}

TEST_CASE("Uploader: a refusal parks its objects, and nothing else") {
  Line line;
  line.answers["a"] = absl::PermissionDeniedError("no right");
  line.Add("ab");
  CHECK(line.Sent() == "ab");
  REQUIRE(line.till.Write({Count("c", 1), Count("a", 1)}, kNowMs).ok());
  line.Add("abc");
  CHECK(line.Sent() == "b");
  REQUIRE(line.till.Connect(1, line.now).ok());
  CHECK(line.Sent() == "");
  CHECK(line.Wait() == absl::Minutes(10));
  CHECK(line.Sent() == "a");

  const PendingCounts counts = line.till.counts();
  CHECK(counts.refused == 1);
  line.till.Restart();
  CHECK(line.till.counts() == counts);
  line.answers.clear();
  const Uploader::Try all = line.till.uploader->TryAll();
  REQUIRE(line.till.Connect(1, line.now).ok());
  CHECK(line.Sent() == "a");
  CHECK(line.Outcome(all) == "open");
  line.Wait();
  CHECK(line.Sent() == "cac");
  CHECK(line.till.counts() == PendingCounts());
}

TEST_CASE("Uploader: a sync is judged by its own writes, however late") {
  Line line;
  line.answers["a"] = absl::PermissionDeniedError("no right");
  line.Add("b");
  const Uploader::Try before = line.till.uploader->TryAll();
  line.Add("a");
  CHECK(line.Sent() == "ba");
  CHECK(line.Outcome(before) == "OK");

  line.Add("a");
  const Uploader::Try all = line.till.uploader->TryAll();
  CHECK(line.Sent() == "a");
  CHECK(line.Outcome(all) == "PERMISSION_DENIED: no right");
  line.answers.clear();
  line.till.uploader->TryAll();  // of another thread
  CHECK(line.Sent() == "a");
  CHECK(line.till.counts().refused == 0);
  CHECK(line.Outcome(all) == "open");
  line.Wait();
  CHECK(line.Sent() == "a");
  CHECK(line.Outcome(all) == "OK");
}

TEST_CASE("Uploader: a limit is believed when each gateway has named it") {
  Line line(3);
  line.answers["a"] = absl::ResourceExhaustedError("the disk is full");
  line.Add("a");
  CHECK(line.Sent() == "a");
  for (int other = 0; other < 2; ++other) {
    CHECK(line.Wait() < absl::Seconds(1));
    REQUIRE(line.till.uploader->WantsOtherGateway(line.now));
    REQUIRE(line.till.Connect(1, line.now).ok());
    CHECK(line.Sent() == "a");
  }
  CHECK(line.Wait() > absl::Minutes(9));
}

TEST_CASE("Uploader: an overloaded node is left alone for as long as it says") {
  Line line;
  line.answers["a"] =
      WithRetryAfter(absl::ResourceExhaustedError("busy"), absl::Seconds(3));
  line.Add(std::string(1000, 'a'));
  CHECK(line.Sent().size() < 50);
  CHECK(line.till.counts().waiting == 1000);
  line.till.uploader->TryAll();
  CHECK(line.Wait() == absl::Seconds(3));
  line.answers.clear();
  CHECK(line.Sent().size() == 1000);
}

}  // namespace
}  // namespace dovetail::replica
