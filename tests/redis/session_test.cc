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
#include "net/wire/peer_codec.h"
#include "replica/maybe.h"
#include "replica/retry_after.h"
#include "src/redis/commands/call.h"

namespace dovetail::redis {
namespace {

// The first letter of a key is its partition.
class Desk final : public Backend {
 public:
  void Type(absl::string_view bytes) {
    session.Feed(bytes);
    do {
      session.Work(said, 0);
    } while (std::exchange(woken, false));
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
  void Answer(char partition, replica::CommandAnswers answers,
              replica::OwnWrites own_writes = {}) {
    REQUIRE(runs.contains(partition));
    runs.extract(partition).mapped().done({{}, std::move(answers), own_writes});
    session.Work(said, 0);
  }
  void EndPause() {
    REQUIRE(after_pause != nullptr);
    std::exchange(after_pause, nullptr)();
    session.Work(said, 0);
  }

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
  absl::Status CheckEnabled() const override { return enabled; }
  bool NeedsPassword() const override { return stranger; }
  absl::Status LogIn(const std::string& /*user*/,
                     const std::string& password) override {
    if (password != "right") return Refusal("WRONGPASS");
    stranger = false;
    return absl::OkStatus();
  }
  void ForEachConnection(Visit visit) override { visit(0, "here", session); }
  bool KeepsReceipts() const override { return receipts; }
  Commons& commons() override { return its_commons; }
  Channels& channels() override { return its_channels; }
  void PassOn(const net::Publication& publication) override {
    passed_on += publication.message;
  }
  void Wake() override { woken = true; }
  bool IsSpent() const override { return spent; }
  void After(absl::Duration /*pause*/, std::function<void()> task) override {
    after_pause = std::move(task);
  }
  uint64_t Draw() override { return 0; }
  Facts facts() const override {
    Facts facts;
    facts.uptime = uptime;
    facts.replicas = 3;
    facts.partitions = 256;
    return facts;
  }

  net::Gate open_gate{nullptr, std::make_shared<net::Rulebook>(),
                      [](const std::string&) {}};
  absl::Status enabled;
  bool stranger = false;
  bool woken = false;
  bool spent = false;
  bool receipts = false;
  absl::Duration uptime;
  Commons its_commons{
      "", Cursors(0),
      std::make_shared<Waiters>(Waiters::Ways{
          [this](net::CommandPort::Run run) { question = std::move(run.done); },
          [](absl::Duration, const std::function<void()>&) {},
          absl::ZeroDuration})};
  net::CommandPort::OnAnswers question;  // of the waiters
  Channels its_channels;
  std::string passed_on;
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

TEST_CASE(
    "Session: pushes keep their order, and share a batch where they can") {
  Desk desk;
  desk.Type("sadd a 1\nrpush a2 1\nlpush b 1\nlpush b 2\nzadd a3 1 m\n");
  CHECK(desk.InFlight() == "sadd a,rpush a2");
  desk.Answer('a', {Count(1), Count(1)});
  CHECK(desk.InFlight() == "lpush b,lpush b");
  desk.Answer('b', {Count(1), Count(2)});
  CHECK(desk.InFlight() == "zadd a3");
}

TEST_CASE("Session: without its client it finishes writes, and begins no pop") {
  Desk desk;
  desk.Type("multi\ndel a\nlpush b x\npublish c m\nexec\nget d\nblpop e 0\n");
  desk.session.Abandon();
  desk.Answer('a', {Count(1)});
  CHECK(desk.session.has_unfinished_writes());
  desk.Answer('b', {Count(1)});
  CHECK(desk.passed_on == "m");
  CHECK_FALSE(desk.session.has_unfinished_writes());
  desk.Answer('d', {Bulk("")});
  CHECK(desk.InFlight() == "");
}

TEST_CASE("Session: an unfinished command counts with all its memory") {
  Desk desk;
  desk.Type("*65536\r\n");
  for (int i = 0; i < 65'535; ++i) desk.Type("$1\r\nx\r\n");
  CHECK(desk.session.bytes() >= 65'535 * sizeof(std::string));
}

TEST_CASE("Session: the HELP that an error recommends exists") {
  for (const char* command : {"client", "command", "pubsub", "script"}) {
    Desk desk;
    desk.Type(absl::StrCat(command, " nosuch\n", command, " help\n"));
    CHECK(absl::StrContains(desk.said, " HELP.\r\n*2\r\n+"));
  }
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

TEST_CASE(
    "Session: with receipts a write in doubt is asked for again, for a while") {
  Desk desk;
  desk.receipts = true;
  desk.Type("incr a\nget a\n");
  REQUIRE(desk.runs.at('a').commands.size() == 1);
  const Words first = desk.runs.at('a').commands.front()->words;
  CHECK(first.front() == "dovetail.once");
  desk.uptime += absl::Seconds(10);
  desk.Answer('a', {replica::MarkMaybe(absl::UnavailableError("gone"))});
  desk.EndPause();
  CHECK(desk.runs.at('a').commands.front()->words == first);
  SUBCASE("it is answered") {
    desk.Answer('a', {Count(1)});
    CHECK(desk.said == ":1\r\n");
  }
  SUBCASE("the doubt stays") {
    desk.uptime += absl::Seconds(10);
    desk.Answer('a', {absl::UnavailableError("cut")});
    CHECK(desk.said == "-ERR maybe: cut\r\n");
  }
  CHECK(desk.InFlight() == "get a");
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

TEST_CASE("Session: a message is published when what it announces is written") {
  Desk desk;
  desk.Type("set a 1\npublish c one\nmulti\npublish c two\nset b 1\nexec\n");
  CHECK(desk.passed_on == "");
  desk.Answer('a', {kDone});
  CHECK(desk.passed_on == "one");
  desk.Answer('b', {kDone});
  CHECK(desk.passed_on == "onetwo");
}

TEST_CASE("Session: a message does not come into the middle of an answer") {
  Desk desk;
  desk.Type("hello 3\nsubscribe c\n");
  desk.said.clear();
  desk.Type("mget a b\n");
  desk.Answer('a', {Bulk("a")});
  CHECK(desk.its_channels.Deliver({"c", "m"}) == 1);
  desk.Type("");
  desk.Answer('b', {Bulk("b")});
  CHECK(desk.said == ArrayHeader(2) + Bulk("a") + Bulk("b") + ">3\r\n" +
                         Bulk("message") + Bulk("c") + Bulk("m"));
}

TEST_CASE(
    "Session: a subscriber that does not read is dropped, and holds nothing") {
  Desk desk;
  desk.Type("psubscribe *\n");
  const net::Publication large{"c", std::string(net::kPublishedBytesMax, 'm')};
  for (size_t bytes = 0; bytes <= kBacklogBytesMax;
       bytes += large.message.size()) {
    desk.its_channels.Deliver(large);
  }
  CHECK(desk.session.dropped());
  desk.session.Close();
  CHECK(desk.its_channels.Deliver(large) == 0);
  CHECK(desk.its_channels.patterns() == 0);
}

void WatchKeys(Desk& desk, const std::string& keys) {
  desk.Type(absl::StrCat("watch ", keys, "\n"));
  while (!desk.runs.empty())
    desk.Answer(desk.runs.begin()->first, {ArrayHeader(1) + Bulk("state")});
  REQUIRE(std::exchange(desk.said, "") == kDone);
}

TEST_CASE("Session: a watched key is looked at in the turn that changes it") {
  Desk desk;
  WatchKeys(desk, "a");
  desk.Type("multi\nset c 1\nincr a\npublish c m\nexec\nget d\n");
  desk.said.clear();
  CHECK(desk.InFlight() == "dovetail.unchanged a,incr a");
  CHECK(desk.runs.at('a').batch.transaction);
  SUBCASE("it is unchanged") {
    desk.Answer('a', {Count(1), Count(7)});
    desk.Answer('c', {kDone});
    CHECK(desk.said == "*3\r\n+OK\r\n:7\r\n:0\r\n");
    CHECK(desk.passed_on == "m");
  }
  SUBCASE("it has changed") {
    desk.Answer('a', {Count(0), Count(0)});
    CHECK(desk.said == "*-1\r\n");
    CHECK(desk.passed_on == "");
  }
  SUBCASE("its home cannot be reached") {
    desk.Answer('a', replica::CommandAnswers(2, absl::UnavailableError("cut")));
    CHECK(desk.said == "-NOREPLICAS cut\r\n");
  }
  CHECK(desk.InFlight() == "get d");
}

TEST_CASE("Session: a transaction that cannot keep its WATCH is refused") {
  const std::pair<const char*, const char*> rows[] = {
      {"a b", "decr a\nincr b"},
      {"a b", "set a 1"},
      {"a", "set b 1"},
      {"a", "get a\nset b 1"},
      {"a", "set b 1\nset c 1"}};
  for (const auto& [watched, commands] : rows) {
    CAPTURE(std::string(commands));
    Desk desk;
    WatchKeys(desk, watched);
    desk.Type(absl::StrCat("multi\n", commands, "\nexec\nping\n"));
    CHECK(desk.InFlight() == "");
    CHECK(absl::StrContains(desk.said, "+QUEUED\r\n-CROSSSLOT"));
    CHECK(absl::EndsWith(desk.said, "nothing was done\r\n+PONG\r\n"));
  }
}

TEST_CASE("Session: a transaction that only reads may watch any keys") {
  Desk desk;
  WatchKeys(desk, "b");
  desk.Type("multi\nget a\nexec\n");
  desk.said.clear();
  CHECK(desk.InFlight() == "dovetail.unchanged b");
  desk.Answer('b', {Count(1)});
  desk.Answer('a', {Bulk("v")});
  CHECK(desk.said == "*1\r\n$1\r\nv\r\n");
}

TEST_CASE("Session: who is blocked pops by itself, and not once it has gone") {
  const std::string nil = NilArray(Protocol::kResp2);
  Desk desk;
  desk.Type("blpop a 0\nset b 1\n");
  desk.Answer('a', {nil});
  CHECK(desk.session.wants_bytes());
  const auto tell = [&](uint64_t has_members) {
    REQUIRE(desk.question != nullptr);
    std::exchange(desk.question, nullptr)({{}, {Count(has_members)}});
    desk.session.Work(desk.said, 0);
  };
  tell(0);
  CHECK(desk.InFlight() == "");
  tell(1);
  desk.Answer('a', {nil});  // another was quicker
  CHECK(desk.said == "");
  SUBCASE("it gets one") {
    tell(1);
    desk.Answer('a', {Bulk("job")});
    CHECK(desk.said == Bulk("job"));
    CHECK(desk.InFlight() == "set b");
  }
  SUBCASE("it goes") {
    desk.session.EndOfInput();
    desk.session.Work(desk.said, 0);
    tell(1);
    CHECK(desk.InFlight() == "");
    CHECK(desk.session.over());
  }
  SUBCASE("the node stops") {
    desk.session.Stop();
    desk.session.Work(desk.said, 0);
    CHECK(absl::StartsWith(desk.said, "-LOADING"));
    CHECK(desk.session.over());
  }
  CHECK(desk.its_commons.waiters->size() == 0);
}

TEST_CASE("Session: a woken client looks at its earlier keys first") {
  Desk desk;
  desk.Type("blpop a b 0\n");
  desk.Answer('a', {NilArray(Protocol::kResp2)});
  for (const char key : {'a', 'b'})
    desk.Answer(key, {std::string("+none\r\n")});
  std::exchange(desk.question, nullptr)({{}, {Count(1)}});  // about b
  desk.session.Work(desk.said, 0);
  SUBCASE("one has an item") {
    desk.Answer('a', {std::string("+list\r\n")});
    CHECK(desk.InFlight() == "blpop a");
  }
  SUBCASE("one is unavailable") {
    desk.Answer('a', {absl::UnavailableError("cut")});
    CHECK(desk.InFlight() == "blpop b");
  }
  SUBCASE("it leaves meanwhile") {
    desk.session.EndOfInput();
    desk.session.Work(desk.said, 0);
    desk.Answer('a', {std::string("+none\r\n")});
    CHECK(desk.InFlight() == "");
    CHECK(desk.session.over());
  }
}

TEST_CASE("Session: until Redis support is enabled, commands say why") {
  for (const char* command : {"set a x\n", "zscan a 0\n", "publish c m\n"}) {
    Desk desk;
    desk.enabled = absl::UnavailableError("b is down");
    desk.Type(command);
    desk.enabled = absl::FailedPreconditionError("in use");
    desk.Type(command);
    CHECK(desk.said ==
          "-LOADING Redis support is not enabled yet: b is down\r\n"
          "-ERR Redis support is not enabled yet: in use\r\n");
  }
}

TEST_CASE("Session: a stranger can give a password, three times, and no more") {
  Desk desk;
  desk.stranger = true;
  desk.Type("get a\nmulti\nreset\nclient list\nhello 3\nauth wrong\n");
  CHECK(desk.InFlight() == "");
  CHECK_FALSE(absl::StrContains(std::exchange(desk.said, ""), "+"));
  SUBCASE("it is right") {
    desk.Type("hello 3 auth web right setname n\nget a\n");
    CHECK(absl::StartsWith(desk.said, "%7"));
    CHECK(desk.InFlight() == "get a");
  }
  SUBCASE("it guesses") {
    desk.Type("auth web wrong\nhello 2 auth web wrong\nauth right\nget a\n");
    CHECK(desk.said == "-WRONGPASS\r\n-WRONGPASS\r\n");
    CHECK(desk.session.over());
  }
}

TEST_CASE("Session: a WAIT without end does end with its client or its node") {
  Desk desk;
  desk.Type("incr a\nwait 2 0\n");
  desk.Answer('a', {Count(1)}, {false, {crdt::ActorId{1}, 1, 1}});
  CHECK(desk.runs.at('a').batch.own_writes.size() == 1);
  desk.Answer('a', {Count(1)});
  desk.said.clear();
  CHECK(desk.session.wants_bytes());
  SUBCASE("the client") {
    desk.session.EndOfInput();
    desk.session.Work(desk.said, 0);
    CHECK(desk.said == ":1\r\n");
  }
  SUBCASE("the node") {
    desk.session.Stop();
    desk.session.Work(desk.said, 0);
    CHECK(absl::StartsWith(desk.said, "-LOADING"));
  }
  desk.EndPause();
  CHECK(desk.session.over());
}

TEST_CASE("Session: who is unblocked while it tries does not wait afterwards") {
  Desk desk;
  desk.Type("blpop a 0\nblpop b 0\n");
  CHECK(desk.session.Unblock(/*with_error=*/true));
  desk.Answer('a', {NilArray(Protocol::kResp2)});
  CHECK(absl::StartsWith(std::exchange(desk.said, ""), "-UNBLOCKED"));
  desk.Answer('b', {NilArray(Protocol::kResp2)});
  CHECK(desk.said == "");
  CHECK(desk.its_commons.waiters->size() == 1);
}

TEST_CASE("Session: others go on between commands that are dear to the loop") {
  Desk desk;
  desk.session.Feed("ping\nclient kill id 7\nclient kill id 7\n");
  desk.session.Work(desk.said, 0);
  CHECK(desk.said == "+PONG\r\n:0\r\n");
  CHECK(desk.woken);
  CHECK_FALSE(desk.session.wants_bytes());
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

TEST_CASE("Session: one that has had its time goes on later, in order") {
  Desk desk;
  desk.Type("multi\r\npublish c 1\r\npublish c 2\r\n");
  desk.said.clear();
  desk.spent = true;
  desk.session.Feed("exec\r\nping\r\n");
  desk.session.Work(desk.said, 0);
  CHECK(desk.said == "*2\r\n");
  CHECK(desk.woken);
  desk.spent = false;
  desk.session.Work(desk.said, 0);
  CHECK(desk.said == "*2\r\n:0\r\n:0\r\n+PONG\r\n");
  CHECK(desk.passed_on == "12");
}

TEST_CASE("Channels: patterns too dear for the messages of peers are dropped") {
  Channels channels;
  Subscriber dear(channels, "client/a", [] {});
  Subscriber by_name(channels, "client/a", [] {});
  Subscriber modest(channels, "client/b", [] {});
  const net::Publication publication{std::string(1000, 'a'), "m"};
  REQUIRE(dear.Add(absl::StrCat("*", std::string(500, 'a'), "b"), true).ok());
  REQUIRE(by_name.Add(publication.channel, false).ok());
  REQUIRE(modest.Add("*a", true).ok());
  const auto two_thirds = [&] {
    for (size_t steps = 0; steps < kMatchStepsMax / 3 * 2; steps += 500 * 500) {
      channels.DeliverOfPeer(publication);
    }
  };
  two_thirds();
  channels.NextSecond();
  two_thirds();
  CHECK_FALSE(dear.dropped());
  two_thirds();
  CHECK(dear.dropped());
  CHECK(channels.patterns() == 1);
  CHECK_FALSE(by_name.dropped());
  CHECK_FALSE(modest.dropped());
}

}  // namespace
}  // namespace dovetail::redis
