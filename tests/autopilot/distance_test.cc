// Regions with a long round trip between them.
#include <doctest/doctest.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/autopilot/story.h"

namespace dovetail::autopilot {
namespace {

// Counts the messages between shards.
struct Distant : Story {
  Distant(const std::string& regions, uint32_t replicas, int64_t round_trip_ms,
          uint32_t partitions = 1)
      : Story({.founders = InRegions(regions),
               .partitions = partitions,
               .replicas = replicas,
               .gossip_scale = 2,
               .round_trip = absl::Milliseconds(round_trip_ms)},
              /*awaits_vote=*/false) {
    RunFor(absl::Seconds(10));
    sim().drops = [this](size_t from, size_t to,
                         const replica::Message& message) {
      sent.push_back({from, to, message});
      return loses && loses(sent.back());
    };
  }

  struct Sent {
    size_t from;
    size_t to;
    replica::Message message;
  };
  bool Crosses(const Sent& it) {
    return machine(it.from).region != machine(it.to).region;
  }
  template <class Body>
  int64_t Crossings() {
    return std::ranges::count_if(sent, [this](const Sent& it) {
      return Crosses(it) && std::holds_alternative<Body>(it.message.body);
    });
  }
  // Rows and deltas that repair has brought `node`, by source.
  std::map<size_t, size_t> RepairsOf(size_t node) const {
    std::map<size_t, size_t> counts;
    for (const Sent& it : sent) {
      if (it.to != node) continue;
      if (const auto* chunk =
              std::get_if<replica::SyncDeltas>(&it.message.body))
        counts[it.from] += chunk->deltas.size();
      if (const auto* answer =
              std::get_if<replica::RangeAnswer>(&it.message.body)) {
        for (const auto& part : answer->parts)
          counts[it.from] += part.rows.size();
      }
    }
    return counts;
  }

  replica::Receipt Put(size_t node, const std::string& key,
                       replica::Level level = replica::Level::Quorum(),
                       size_t bytes = 1) {
    crdt::Operation write;
    write.object = {"b", key, crdt::Type::kSet};
    write.verb = crdt::Verb::kAdd;
    for (size_t i = 0; i < bytes; i += 500)
      write.elements.push_back(
          absl::StrCat(i, std::string(std::min<size_t>(bytes, 500), 'x')));
    replica::ClientRequest request{{}, {}, replica::WriteRequest{{write}}};
    request.options.write = level;
    request.options.quorums = replica::Quorums::kSloppy;
    const replica::ClientReply reply = Ask(node, std::move(request));
    REQUIRE(reply.body.status() == absl::OkStatus());
    return std::get<replica::WriteReply>(*reply.body).receipt;
  }
  void Fill(size_t node, int keys, size_t bytes = 1) {
    for (int key = 0; key < keys; ++key)
      Put(node, absl::StrCat("k", key), replica::Level::One(), bytes);
    RunFor(absl::Seconds(40));  // until the logs are truncated
    sent.clear();
  }
  // The reply or the error.
  std::string Redis(size_t node, std::vector<std::string> words) {
    std::optional<std::string> reply;
    Send(node, {.bucket = "", .commands = {std::move(words)}},
         [&reply](const auto& answers) {
           reply = answers->at(0).value_or(answers->at(0).status().ToString());
         });
    REQUIRE(RunUntil([&] { return reply.has_value(); }, absl::Minutes(1)));
    return *reply;
  }
  size_t FirstOwner() { return NumberOf(sim().placement().Owners({}).front()); }

  std::vector<Sent> sent;
  std::function<bool(const Sent&)> loses;
};

TEST_CASE("Distance: a healthy cluster neither hedges nor writes hints") {
  for (const int64_t round_trip_ms : {20, 160, 500}) {
    CAPTURE(round_trip_ms);
    Distant story("aabc", 1, round_trip_ms);
    for (size_t node = 0; node < 4; ++node) {
      story.sent.clear();
      CHECK(story.Put(node, "k").stand_ins.empty());
      story.RunFor(absl::Seconds(1));
      CHECK(story.shard(0).stats().hints + story.shard(1).stats().hints == 0);
      CHECK(story.Crossings<replica::Replicate>() == 2);
      CHECK(story.clients.Read({node}).ok());
      CHECK(story.Crossings<replica::ReadQuery>() == 1);
    }
  }
}

TEST_CASE("Distance: a write behind others on a busy link is not hedged") {
  Distant story("aab", 1, 160);
  const size_t owner = story.sim().placement().Owns(IdOf(0), {}) ? 0 : 1;
  story.Put(owner, "ahead", replica::Level::One());
  story.RunFor(absl::Milliseconds(5));
  story.sim().network().Clog(static_cast<uint32_t>(owner), 2,
                             story.sim().now_us() + 320'000);
  CHECK(story.Put(owner, "behind").stand_ins.empty());
}

TEST_CASE("Distance: timers follow a route that becomes longer") {
  Distant story("aab", 1, 20);
  story.SetRoundTrip(absl::Milliseconds(400));
  story.RunFor(absl::Seconds(15));
  CHECK(story.Put(0, "k").stand_ins.empty());
  CHECK(story.Crossings<replica::Replicate>() == 1);
}

TEST_CASE("Distance: a write crosses to each other region once") {
  Distant story("aaabbbccc", 3, 80);
  for (const auto level : {replica::Level::LocalQuorum(),
                           replica::Level::Quorum(), replica::Level::All()}) {
    story.sent.clear();
    story.Put(0, "k", level);
    story.RunFor(absl::Milliseconds(100));
    for (size_t node = 1; node < 9; ++node)
      CHECK((story.shard(node).ContextOf({}).applied ==
             story.shard(0).ContextOf({}).applied));
    story.RunFor(absl::Seconds(5));
    CHECK(story.Crossings<replica::Replicate>() == 2);
    CHECK(story.Crossings<replica::SyncDeltas>() == 0);
  }
}

TEST_CASE("Distance: a relay that fails costs no quorum") {
  Distant story("aaabbb", 3, 80);
  story.Put(0, "k");
  const size_t relay =
      std::ranges::find_if(story.sent, [&](const auto& it) {
        return story.Crosses(it) &&
               std::holds_alternative<replica::Replicate>(it.message.body);
      })->to;
  SUBCASE("killed") { story.Kill(relay); }
  SUBCASE("without power") { story.Kill(relay, /*power=*/true); }
  SUBCASE("paused") { story.Pause(relay, absl::Minutes(1)); }
  SUBCASE("full") { story.node(relay).disk_full_until_us = sim::kNever; }
  SUBCASE("cut off from its region") {
    story.loses = [&](const auto& it) {
      return it.from == relay && it.to >= 3;
    };
  }
  story.Put(0, "unawaited", replica::Level::LocalQuorum());
  CHECK(story.Put(0, "k", replica::Level::EachQuorum()).stand_ins.empty());
  story.RunFor(absl::Seconds(12));
  const size_t target = relay == 3 ? 4 : 3;
  CHECK((story.shard(target).ContextOf({}).applied ==
         story.shard(0).ContextOf({}).applied));
}

TEST_CASE("Distance: regions exchange few summaries and report only real lag") {
  Distant story("aaabbb", 3, 80);
  const auto worst_lag_during_writes = [&] {
    absl::Duration worst;
    for (int i = 0; i < 60; ++i) {
      story.Put(0, "k", replica::Level::LocalQuorum());
      story.RunFor(absl::Milliseconds(500));
      for (const replica::SyncLag& lag : story.shard(0).SyncLags())
        worst = std::max(worst, story.now() - lag.has_all_until);
    }
    return worst;
  };
  CHECK(worst_lag_during_writes() < absl::Seconds(3));
  CHECK(story.Crossings<replica::Summary>() < 18 * 30 / 4);
  story.Starve(5, true);
  CHECK(worst_lag_during_writes() > absl::Seconds(25));
}

TEST_CASE(
    "Distance: a node fetches from all owners of its region and no other") {
  Distant story("aaabbb", 3, 80, 16);
  size_t node = 5;
  SUBCASE("it joins") {
    story.Fill(0, 200);
    node = story.Add({.region = "b"});
    story.RunFor(absl::Seconds(10));
    REQUIRE(story.StageJoin(node).ok());
    REQUIRE(story.Commit(0).ok());
  }
  SUBCASE("it has lost its disk") {
    story.Fill(0, 200);
    story.Wipe(node);
    story.Start(node);
  }
  story.RunFor(absl::Seconds(30));
  auto repairs = story.RepairsOf(node);
  CHECK(story.IsComplete(node));
  CHECK(repairs[0] + repairs[1] + repairs[2] == 0);
  CHECK(std::min(repairs[3], repairs[4]) > 20);
}

TEST_CASE("Distance: a node that was away catches up in its region if it can") {
  for (const bool can : {true, false}) {
    Distant story("aabb", 2, 80, 4);
    story.Kill(3);
    story.Fill(0, 50);
    story.loses = [&](const auto& it) {
      return !can && it.from == 2 &&
             !std::holds_alternative<replica::Summary>(it.message.body);
    };
    story.Start(3);
    story.RunFor(absl::Seconds(30));
    auto repairs = story.RepairsOf(3);
    CHECK(story.shard(3).Load().entries == 50);
    CHECK((repairs[0] + repairs[1] == 0) == can);
  }
}

TEST_CASE("Distance: a remote transfer moves several chunks in a round trip") {
  constexpr int kChunks = 48;
  Distant story("ab", 1, 200);
  story.Fill(0, kChunks, story.options().range_chunk_bytes);
  story.Wipe(1);
  story.Start(1);
  story.RunFor(absl::Seconds(30));
  CHECK(story.shard(1).Load().entries == story.shard(0).Load().entries);
  CHECK(story.Crossings<replica::RangeQuery>() < kChunks * 2 / 3);
}

TEST_CASE("Distance: a lease lasts from one command to the next") {
  for (const int64_t round_trip_ms : {80, 250, 500}) {
    Distant story("abc", 1, round_trip_ms);
    const size_t remote = (story.FirstOwner() + 1) % 3;
    REQUIRE(story.Redis(remote, {"incr", "n"}) == ":1\r\n");
    for (int count = 2; count < 8; ++count) {
      const absl::Duration began = story.now();
      CHECK(story.Redis(remote, {"incr", "n"}) ==
            absl::StrCat(":", count, "\r\n"));
      // To the leaseholder, the intent and the write; a claim would be a
      // fourth.
      CHECK(story.now() - began < 4 * absl::Milliseconds(round_trip_ms));
    }
  }
}

TEST_CASE("Distance: a successor waits for the whole of a long lease") {
  Distant story("abc", 1, 500);
  const size_t holder = story.FirstOwner();
  const size_t next = (holder + 1) % 3;
  REQUIRE(story.Redis(holder, {"set", "k", "old"}) == "+OK\r\n");
  // From now on the others are near and hear nothing from it.
  const absl::Duration promised_until = story.now() + absl::Seconds(2);
  story.SetRoundTrip(absl::ZeroDuration());
  story.Kill(holder);
  for (int tries = 0; story.Redis(next, {"set", "k", "new"}) != "+OK\r\n";
       ++tries) {
    REQUIRE(tries < 100);
    story.RunFor(absl::Milliseconds(100));
  }
  CHECK(story.now() > promised_until);
}

}  // namespace
}  // namespace dovetail::autopilot
