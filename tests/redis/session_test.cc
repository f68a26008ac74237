// The order in which a connection sends and answers, with the node in the
// test's hand.
#include "src/redis/session.h"

#include <doctest/doctest.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "replica/maybe.h"
#include "replica/retry_after.h"

namespace dovetail::redis {
namespace {

// The first letter of a key is its partition.
class Desk final : public Backend {
 public:
  void Type(absl::string_view bytes) {
    session.Feed(bytes);
    session.Work(said, 0);
  }
  // "set a,get a; get b"
  std::string InFlight() const {
    std::vector<std::string> batches;
    for (const auto& [partition, run] : runs) {
      batches.push_back(absl::StrJoin(
          run.commands, ",", [](std::string* out, const auto& command) {
            absl::StrAppend(out, command->words[0], " ", command->words[1]);
          }));
    }
    return absl::StrJoin(batches, "; ");
  }
  void Answer(char partition, replica::CommandAnswers answers) {
    REQUIRE(runs.contains(partition));
    runs.extract(partition).mapped().done(std::move(answers));
    session.Work(said, 0);
  }
  void EndPause() {
    REQUIRE(after_pause != nullptr);
    std::exchange(after_pause, nullptr)();
    session.Work(said, 0);
  }

  bool IsOpen() const override { return true; }
  replica::PartitionId PartitionOf(absl::string_view key) const override {
    return replica::PartitionId{static_cast<uint16_t>(key.front())};
  }
  void Submit(std::vector<net::CommandPort::Run> more) override {
    for (net::CommandPort::Run& run : more) {
      const auto partition = static_cast<char>(run.partition);
      REQUIRE(runs.emplace(partition, std::move(run)).second);
    }
  }
  void List(net::Allowed<net::ListCall> /*call*/,
            net::CommandPort::OnListing done) override {
    listing = std::move(done);
  }
  absl::Status Admit(net::Usage /*usage*/) override { return admits; }
  net::Gate& gate() override { return open_gate; }
  Cursors& cursors() override { return its_cursors; }
  void After(absl::Duration /*pause*/, std::function<void()> task) override {
    after_pause = std::move(task);
  }
  uint64_t Draw() override { return 0; }
  Facts facts() const override { return {}; }

  net::Gate open_gate{nullptr, std::make_shared<net::Rulebook>(), nullptr};
  Cursors its_cursors{0};
  absl::Status admits;
  std::map<char, net::CommandPort::Run> runs;
  net::CommandPort::OnListing listing;
  std::function<void()> after_pause;
  Session session{*this};
  std::string said;
};

const std::string kDone = kOk;

absl::Status Overloaded() {
  return replica::WithRetryAfter(absl::ResourceExhaustedError("overloaded"),
                                 absl::Milliseconds(5));
}

TEST_CASE("Session: a batch for each partition, and answers in order") {
  Desk desk;
  desk.Type("set a 1\nget b\nping\nget a\n");
  CHECK(desk.InFlight() == "set a,get a; get b");
  desk.Type("incr a\n");
  desk.Answer('b', {Bulk("b")});
  CHECK(desk.said == "");
  CHECK(desk.InFlight() == "set a,get a");
  desk.Answer('a', {kDone, Bulk("1")});
  CHECK(desk.said == "+OK\r\n$1\r\nb\r\n+PONG\r\n$1\r\n1\r\n");
  CHECK(desk.InFlight() == "incr a");
}

TEST_CASE("Session: what announces waits for the writes before it") {
  Desk desk;
  desk.Type("hset a f v\nsadd b job\nset c 1\nget b\n");
  CHECK(desk.InFlight() == "hset a; set c");
  desk.Answer('a', {Count(1)});
  CHECK(desk.InFlight() == "sadd b,get b; set c");
}

TEST_CASE(
    "Session: the parts of a transaction that announce go last, in turn") {
  Desk desk;
  desk.Type("multi\nsadd a x\nset b 1\nsadd c x\nset a 1\nexec\n");
  desk.said.clear();
  CHECK(desk.InFlight() == "set b");
  CHECK(desk.runs.at('b').batch.transaction);
  desk.Answer('b', {kDone});
  CHECK(desk.InFlight() == "sadd a,set a");
  desk.Answer('a', {Count(1), kDone});
  desk.Answer('c', {Count(0)});
  CHECK(desk.said == ":1\r\n+OK\r\n:0\r\n+OK\r\n");
}

TEST_CASE("Session: a long answer is fetched when its turn has come") {
  Desk desk;
  desk.Type("get a\nget b\nget b\n");
  CHECK_FALSE(desk.runs.at('b').batch.first_whole);
  desk.Answer('b', {});
  CHECK(desk.InFlight() == "get a");
  desk.Answer('a', {Bulk("")});
  CHECK(desk.runs.at('b').batch.first_whole);
  desk.Answer('b', {Bulk("long")});
  CHECK(desk.InFlight() == "get b");
}

TEST_CASE(
    "Session: an overloaded node is asked twice more, a silent one never") {
  Desk desk;
  desk.Type("incr a\n");
  for (int i = 0; i < 2; ++i) {
    desk.Answer('a', {Overloaded()});
    CHECK(desk.InFlight() == "");
    desk.EndPause();
  }
  desk.Answer('a', {Overloaded()});
  desk.Type("incr a\n");
  desk.Answer('a', {replica::MarkMaybe(Overloaded())});
  CHECK(desk.said == "-TRYAGAIN overloaded\r\n-ERR maybe: overloaded\r\n");
}

TEST_CASE("Session: a client beyond its rate waits, and sees no error") {
  Desk desk;
  desk.admits = Overloaded();
  desk.Type("get a\n");
  for (int i = 0; i < 5; ++i) desk.EndPause();
  CHECK(desk.InFlight() == "");
  desk.admits = absl::OkStatus();
  desk.EndPause();
  CHECK(desk.InFlight() == "get a");
}

TEST_CASE("Session: of keys in several partitions one error is the answer") {
  Desk desk;
  desk.Type("del a b c a2\n");
  desk.Answer('a', {Count(2)});
  desk.Answer('b', {absl::UnavailableError("cut")});
  desk.Answer('c', {Count(1)});
  CHECK(desk.said == "-NOREPLICAS cut\r\n");
}

TEST_CASE("Session: a listing comes after the writes before it") {
  Desk desk;
  desk.Type("set a 1\ndbsize\nset b 1\n");
  CHECK(desk.listing == nullptr);
  desk.Answer('a', {kDone});
  REQUIRE(desk.listing != nullptr);
  CHECK(desk.InFlight() == "");
  desk.listing(replica::ListReply{{{"", "a", crdt::Type::kSet},
                                   {"", "a", crdt::Type::kString},
                                   {"", "b", crdt::Type::kCounter}}});
  desk.Type("");
  CHECK(desk.said == "+OK\r\n:1\r\n");
  CHECK(desk.InFlight() == "set b");
}

TEST_CASE(
    "Session: a node that stops answers what has begun, and refuses more") {
  Desk desk;
  desk.Type("incr a\n");
  desk.session.Stop();
  desk.Type("incr b\n");
  CHECK_FALSE(desk.session.over());
  desk.Answer('a', {Count(1)});
  CHECK(absl::StartsWith(desk.said, ":1\r\n-LOADING"));
  CHECK(desk.session.over());
}

TEST_CASE("Session: who sends without end is not read from") {
  Desk desk;
  size_t sent = 0;
  for (; desk.session.wants_bytes(); ++sent) {
    REQUIRE(sent < 10'000);
    desk.Type("get a\n");
  }
  desk.Answer('a', {Bulk("")});
  desk.Answer('a', replica::CommandAnswers(100, Bulk("")));
  CHECK(desk.session.wants_bytes());
}

}  // namespace
}  // namespace dovetail::redis
