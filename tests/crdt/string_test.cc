#include <doctest/doctest.h>

#include <limits>

#include "crdt/expiry.h"
#include "crdt/session.h"
#include "crdt/types/string_value.h"
#include "tests/crdt/toy_replica.h"

namespace dovetail::crdt::testing {
namespace {

constexpr Type kText = Type::kString;

Operation WriteText(const char* value, int64_t until_ms = 0) {
  Operation write = WriteOf(kText, Verb::kWrite, value);
  write.amount = until_ms;
  return write;
}

uint64_t EndOfText(const ToyReplica& replica) {
  ReadSpec spec;
  spec.object = Object(kText);
  return replica.Read(spec).expires_ms;
}

TEST_CASE("String: a text stays as it was written, and may be no integer") {
  ToyReplica a(1);
  ToyReplica b(2);
  a.Do(WriteText("007"));
  CHECK(absl::IsInvalidArgument(a.Try({Amount(kText, 1)}).status()));
  b.Do(Amount(kText, 1));
  a.Merge(b);
  CHECK(a.Show(kText) == "\"007\"");
  a.Do(WriteText("7"));
  CHECK(a.Show(kText) == "\"7\"");
  for (const char* text :
       {"", "-", "-0", "+7", " 7", "7 ", "1e3", "9223372036854775808"}) {
    CHECK_FALSE(IntegerOf(text).has_value());
  }
  CHECK(IntegerOf("-9223372036854775808") ==
        std::numeric_limits<int64_t>::min());
}

TEST_CASE(
    "String: a sum beyond 64 bits is refused, or shown whole if made apart") {
  ToyReplica a(1);
  ToyReplica b(2);
  a.Do(WriteText("9223372036854775807"));
  CHECK(absl::IsInvalidArgument(a.Try({Amount(kText, 1)}).status()));
  b.Do(Amount(kText, 1));
  a.Merge(b);
  CHECK(a.Show(kText) == "\"9223372036854775808\"");
}

TEST_CASE("String: its time is that of the text that wins, unless one is set") {
  ToyReplica a(1);
  ToyReplica b(2);
  a.Do(WriteText("a", 9000));
  b.wall_ms = 1;
  b.Do(WriteText("b", 5000));
  a.Merge(b);
  a.Do(
      Op(kText, Verb::kPersist));  // as it is stored, it removes settings alone
  CHECK(EndOfText(a) == 5000);
  Operation persist = Op(kText, Verb::kPersist);
  MakeAbsolute(persist, 0);
  a.Do(persist);
  CHECK(EndOfText(a) == 0);
  a.Do(WriteText("c", 7000));
  CHECK(EndOfText(a) == 7000);
  CHECK(a.store.children().size() == 1);
  CHECK(absl::IsInvalidArgument(
      Validate(In({{"f", kText}}, WriteText("d", 7000)))));
}

TEST_CASE("String: a token that calls a text an entry damages no replica") {
  ToyReplica a(1);
  ToyReplica b(2);
  const Delta written = *a.Do(WriteText("v"));
  ObservedToken lie = a.Token(kText);
  lie.leaves.at(Path()).tallies.front().added = 5;
  b.Do(With(*ObservedToken::Decode(lie.Encode()), Op(kText, Verb::kClear)));
  ToyReplica c = b;
  b.Apply(written);
  a.Merge(c);
  CHECK(a.store == b.store);
  CHECK(a.Show(kText) == "\"v\"");
}

TEST_CASE("String: under operation ids a session extends its one entry") {
  ToyReplica a(1);
  SessionWriter writer(MakeActorId(ActorKind::kSession, 7));
  for (const Operation& operation :
       {WriteText("10"), Amount(kText, 2), Amount(kText, 3)}) {
    const auto prepared = writer.Prepare({operation}, {1, 0});
    REQUIRE(prepared.ok());
    const auto built = BuildSessionDelta(prepared->operations, prepared->id,
                                         [](Timestamp stamp) { return stamp; });
    REQUIRE(built.ok());
    a.Apply(*built->delta);
    a.Apply(*built->delta);
  }
  CHECK(a.Show(kText) == "\"15\"");
  CHECK(a.store.Find(Path())->size() == 2);
  CHECK(writer.PrepareLastWord().has_value());
}

}  // namespace
}  // namespace dovetail::crdt::testing
