// The messages of listings between nodes.
#include <doctest/doctest.h>

#include <string>
#include <variant>
#include <vector>

#include "crdt/limits.h"
#include "tests/net/peer_messages.h"

namespace dovetail::net {
namespace {

using replica::PartitionId;

TEST_CASE("Peer codec: every message of listings comes back as it went") {
  const PartitionId p{255};
  const replica::ReadTicket ticket{crdt::ActorId{77}, 8};
  SUBCASE("list query") {
    replica::ListQuery query{
        ticket, {"shop", "cart:", std::nullopt, 9}, {1, 2}};
    for (int i = 0; i < 2; ++i) {
      const auto m = RoundTrip({p, query});
      const auto& got = std::get<replica::ListQuery>(m.body);
      CHECK(got.ticket == ticket);
      CHECK(got.request.bucket == "shop");
      CHECK(got.request.prefix == "cart:");
      CHECK(got.request.after == query.request.after);
      CHECK(got.request.limit == 9);
      CHECK(got.digest == query.digest);
      query.request.after = {"shop", "cart:1", crdt::Type::kMap};
    }
  }
  SUBCASE("list answer") {
    replica::ListAnswer answer;
    answer.ticket = ticket;
    answer.objects = {{"a", crdt::Type::kSet}, {"a", crdt::Type::kMap}};
    answer.more = true;
    answer.unlisted = {replica::PartitionId{3}, replica::PartitionId{4000}};
    const auto m = RoundTrip({p, answer});
    const auto& got = std::get<replica::ListAnswer>(m.body);
    CHECK(got.unlisted == answer.unlisted);
    CHECK(got.objects == answer.objects);
    CHECK(got.more);
    CHECK_FALSE(got.same);
    answer.objects.clear();
    answer.more = false;
    answer.same = true;
    const auto same = RoundTrip({p, answer});
    CHECK(std::get<replica::ListAnswer>(same.body).same);
    CHECK(std::get<replica::ListAnswer>(same.body).unlisted == answer.unlisted);
    answer.same = false;
    answer.status = absl::UnavailableError("not now");
    CHECK(std::get<replica::ListAnswer>(RoundTrip({p, answer}).body).status ==
          answer.status);
  }
}

TEST_CASE("Peer codec: what a listing asks of partitions comes back") {
  const PartitionId p{255};
  const replica::ReadTicket ticket{crdt::ActorId{77}, 8};
  SUBCASE("presence query and answer") {
    const replica::PresenceQuery query{
        ticket, 5, {"b", "k", crdt::Type::kSet}, 2, absl::Microseconds(1500)};
    const auto m = RoundTrip({p, query});
    const auto& got = std::get<replica::PresenceQuery>(m.body);
    CHECK(got.ticket == ticket);
    CHECK(got.place == 5);
    CHECK(got.object == query.object);
    CHECK(got.required == 2);
    CHECK(got.timeout == query.timeout);
    const replica::PresenceAnswer answer{ticket, 5,
                                         absl::DataLossError("damaged"), true};
    const auto back = RoundTrip({p, answer});
    CHECK(std::get<replica::PresenceAnswer>(back.body).status == answer.status);
    CHECK(std::get<replica::PresenceAnswer>(back.body).place == 5);
    CHECK(std::get<replica::PresenceAnswer>(back.body).present);
    CHECK_FALSE(got.session.has_value());
    replica::PresenceQuery of_session = query;
    of_session.session = {kQ, p, {}, {12, 3}};
    of_session.session->events.InsertRun({crdt::ActorId{5}, 1, 7});
    const auto with = RoundTrip({p, of_session});
    CHECK(std::get<replica::PresenceQuery>(with.body).session ==
          of_session.session);
  }
  SUBCASE("cover query and answer") {
    replica::CoverQuery query{ticket, {}};
    query.seen.InsertRun({crdt::ActorId{5}, 1, 7});
    const auto m = RoundTrip({p, query});
    CHECK(std::get<replica::CoverQuery>(m.body).ticket == ticket);
    CHECK(std::get<replica::CoverQuery>(m.body).seen == query.seen);
    const replica::CoverAnswer answer{ticket, replica::PartitionId{3},
                                      absl::UnavailableError("not now"), 12,
                                      crdt::ActorId{77}};
    const auto back = RoundTrip({p, answer});
    const auto& got = std::get<replica::CoverAnswer>(back.body);
    CHECK(got.ticket == ticket);
    CHECK(got.partition == answer.partition);
    CHECK(got.status == answer.status);
    CHECK(got.missing == 12);
    CHECK(got.process == answer.process);
  }
}

TEST_CASE("Peer codec: roll calls come back as they were") {
  const replica::PartitionId p{7};
  const crdt::ActorId one{5}, two{6}, three{7};
  const replica::RollQuestion question{
      one,
      3,
      true,
      {7, {1, 2}},
      {{replica::NodeId{1}, one}, {replica::NodeId{2}, two}},
      {two, three}};
  const auto asked = RoundTrip({p, question});
  const auto& back = std::get<replica::RollQuestion>(asked.body);
  CHECK(back.asker == one);
  CHECK(back.call == 3);
  CHECK(back.again);
  CHECK(back.ring == question.ring);
  CHECK(back.members == question.members);
  CHECK(back.about == question.about);
  replica::RollAnswer answer{one, 3, true, true, {}, {two}, {two, three}};
  answer.events.InsertRun({three, 4, 7});
  const auto said = RoundTrip({p, answer});
  const auto& got = std::get<replica::RollAnswer>(said.body);
  CHECK(got.asker == one);
  CHECK(got.call == 3);
  CHECK(got.again);
  CHECK(got.linked);
  CHECK(got.events == answer.events);
  CHECK(got.alive == answer.alive);
  CHECK(got.of_members == answer.of_members);
}

TEST_CASE("Peer codec: the call of a follower and its answer come back") {
  const replica::ReadTicket ticket{crdt::ActorId{77}, 8};
  const auto asked = RoundTrip({{}, replica::FollowQuery{ticket, 5, "ask"}});
  const auto& query = std::get<replica::FollowQuery>(asked.body);
  CHECK(query.ticket == ticket);
  CHECK(query.follower == 5);
  CHECK(query.ask == "ask");
  const absl::Status away = absl::UnavailableError("away");
  const auto said =
      RoundTrip({{}, replica::FollowQueryAnswer{ticket, away, "a"}});
  const auto& answer = std::get<replica::FollowQueryAnswer>(said.body);
  CHECK(answer.ticket == ticket);
  CHECK(answer.status == away);
  CHECK(answer.answer == "a");
}

TEST_CASE("Peer codec: no earlier release takes a difference for the whole") {
  replica::Abridgement abridged{crdt::ActorId{5}, 7, 8};
  abridged.gone.Insert({crdt::ActorId{1}, 3});
  replica::Summary summary;
  summary.durable.Insert({crdt::ActorId{2}, 1});
  replica::ReadAnswer read;
  read.same = true;
  replica::RangeAnswer ranges;
  summary.abridged = read.abridged = ranges.abridged = abridged;
  const auto check = [&](const auto& body) {
    const Message back = RoundTrip({{}, body});
    const auto& its =
        std::get<std::decay_t<decltype(body)>>(back.body).abridged;
    REQUIRE(its.has_value());
    CHECK((its->process == abridged.process && its->base == 7 &&
           its->becomes == 8 && its->gone == abridged.gone));
  };
  check(summary);
  check(read);
  check(ranges);
  RoundTrip({{}, replica::BaseUnknown{crdt::ActorId{5}, 7}});
  // What such a release sees of them.
  const std::string none = crdt::EventSet().Encode();
  const auto events = kj::arrayPtr(none.data(), none.size()).asBytes();
  CheckRefused({
      {"peer frame", [&](auto m) { m.initSummary().setDurable(events); }},
      {"peer frame",
       [&](auto m) {
         auto answer = m.initReadAnswer();
         answer.setSame(true);
         answer.setSuperseded(events);
       }},
      {"peer frame",
       [&](auto m) { m.initRangeAnswer().setSuperseded(events); }},
  });
}

TEST_CASE("Peer codec: roll calls that nobody sends are refused") {
  CheckRefused({
      {"number of ring members exceeds the limit",
       [](auto m) {
         m.initRollQuestion().initMembers(replica::kMembersMax + 1);
       }},
      {"too many processes in an actor retirement round",
       [](auto m) {
         m.initRollQuestion().initAbout(replica::kRollProcessesMax + 1);
       }},
      {"too many processes in an actor retirement round",
       [](auto m) {
         m.initRollAnswer().initAlive(replica::kRollProcessesMax + 1);
       }},
      {"actor of an unknown kind",
       [](auto m) { m.initRollQuestion().initAbout(1).set(0, ~uint64_t{0}); }},
      {"peer frame", [](auto m) { m.initRollAnswer().setEvents(Bytes("x")); }},
  });
}

TEST_CASE("Peer codec: what is out of range in a listing is refused") {
  CheckRefused({
      {"listing limit is 0",
       [](auto m) { m.initListQuery().setBucket(Bytes("b")); }},
      {"a prefix of",
       [](auto m) { m.initListQuery().initPrefix(crdt::kKeyBytesMax + 1); }},
      {"objects are not in ascending order",
       [](auto m) {
         auto objects = m.initListAnswer().initObjects(2);
         objects[0].setType(1);
         objects[1].setType(1);
       }},
      {"partitions are not in ascending order",
       [](auto m) {
         auto unlisted = m.initListAnswer().initUnlisted(2);
         unlisted.set(0, 7);
         unlisted.set(1, 7);
       }},
      {"unknown type",
       [](auto m) { m.initPresenceQuery().initObject().setKey(Bytes("k")); }},
      {"peer frame", [](auto m) { m.initCoverQuery().setSeen(Bytes("junk")); }},
      {"actor of an unknown kind",
       [](auto m) { m.initCoverAnswer().setProcess(~uint64_t{0}); }},
      {"peer frame",
       [](auto m) {
         auto query = m.initPresenceQuery();
         query.initObject().setType(1);
         query.setSession(Bytes("junk"));
       }},
  });
}

TEST_CASE("Peer codec: folds travel, and only valid ones are accepted") {
  const crdt::Dot name = replica::FoldOf(crdt::ActorId{5}, 7);
  replica::FoldMessage message{{}, {{name, {}}}};
  message.wanted.Insert(name);
  message.folds[0].events.Insert(
      {crdt::MakeActorId(crdt::ActorKind::kSession, 1), 3});
  const auto back =
      std::get<replica::FoldMessage>(RoundTrip({{}, message}).body);
  CHECK((back.wanted == message.wanted && back.folds.at(0).name == name &&
         back.folds.at(0).events == message.folds[0].events));

  const auto fold = [](crdt::Dot dot, const crdt::EventSet& events) {
    return [dot, bytes = events.Encode()](auto m) {
      const auto data = kj::arrayPtr(bytes.data(), bytes.size()).asBytes();
      m.initFolds().setWanted(data);
      auto one = m.getFolds().initFolds(1)[0];
      one.initName().setActor(crdt::ActorBits(dot.actor));
      one.getName().setFirst(dot.counter);
      one.getName().setCount(1);
      one.setEvents(data);
    };
  };
  CheckRefused(
      {{"invalid fold", fold(name, message.wanted)},
       {"invalid fold", fold({name.actor, 7}, message.folds[0].events)}});
}

}  // namespace
}  // namespace dovetail::net
