// Sorted sets and lists. The laws run over them, too.
#include <doctest/doctest.h>

#include <algorithm>
#include <limits>
#include <random>
#include <string>
#include <vector>

#include "crdt/limits.h"
#include "crdt/types/order.h"
#include "crdt/types/position.h"
#include "crdt/types/score.h"
#include "tests/crdt/toy_replica.h"

namespace dovetail::crdt::testing {
namespace {

Operation SetScore(const char* text) {
  return In({{"m", Type::kScore}},
            WriteOf(Type::kSortedSet, Verb::kWrite, text));
}

Operation RaiseScore(double amount) {
  return In({{"m", Type::kScore}},
            Amount(Type::kSortedSet, *MillionthsOf(amount)));
}

TEST_CASE("Sorted set: what two replicas do to a score of 4") {
  const struct {
    Operation first;
    Operation later;
    const char* shown;
  } rows[] = {
      {SetScore("9"), SetScore("7"), "{m: 7}"},
      {SetScore(">9"), SetScore(">7"), "{m: 9}"},
      {SetScore("<1"), SetScore("<2"), "{m: 1}"},
      {SetScore(">9"), SetScore("5"), "{m: 9}"},
      {SetScore("9"), RaiseScore(2), "{m: 11}"},
      {RaiseScore(0.25), RaiseScore(-1), "{m: 3.25}"},
      {Op(Type::kSortedSet, Verb::kClear), RaiseScore(2), "{m: 2}"},
      {SetScore("-inf"), RaiseScore(2), "{m: -inf}"},
      {SetScore("1"), SetScore("-0"), "{m: 0}"},
  };
  for (const auto& row : rows) {
    ToyReplica a(1);
    ToyReplica b(2);
    a.Do(SetScore("4"));
    b.Merge(a);
    a.Do(row.first);
    b.wall_ms = 1;
    b.Do(row.later);
    a.Merge(b);
    CHECK(a.Show(Type::kSortedSet) == std::string(row.shown));
  }
}

TEST_CASE("Sorted set: ten tenths are one, and what is no number is no score") {
  ToyReplica a(1);
  for (int i = 0; i < 10; ++i) a.Do(RaiseScore(0.1));
  CHECK(a.Show(Type::kSortedSet) == "{m: 1}");
  for (const char* text : {"", "nan", "1x", " 1", ">", ">>1", "1e999"}) {
    CHECK(absl::IsInvalidArgument(a.Try({SetScore(text)}).status()));
  }
  for (const double amount :
       {1e-7, 1.0 / 3, 2e9, std::numeric_limits<double>::infinity()}) {
    CHECK_FALSE(MillionthsOf(amount).has_value());
  }
}

TEST_CASE(
    "Sorted set: order keys sort as their scores do, and give them back") {
  using Limits = std::numeric_limits<double>;
  const std::vector<double> scores = {-Limits::infinity(),
                                      Limits::lowest(),
                                      -1.5,
                                      -Limits::denorm_min(),
                                      0,
                                      Limits::denorm_min(),
                                      1,
                                      1.8e12,
                                      1e17,
                                      Limits::max(),
                                      Limits::infinity()};
  for (size_t i = 0; i < scores.size(); ++i) {
    const std::string key = OrderKeyOf(scores[i], "\xff");
    CHECK(ScoreInKey(key) == scores[i]);
    CHECK(ParseScore(ScoreText(scores[i])) == scores[i]);
    CHECK(key < OrderKeyAbove(scores[i]));
    if (i > 0) CHECK(OrderKeyAbove(scores[i - 1]) <= OrderKeyOf(scores[i], ""));
  }
  CHECK(OrderKeyOf(-0.0, "m") == OrderKeyOf(0.0, "m"));
}

TEST_CASE(
    "List: a new position lies between its neighbours, wherever they are" *
    doctest::test_suite("full")) {
  std::mt19937_64 random(1);
  std::vector<std::string> list = {*PositionAt(End::kBack, "", 5, 0)};
  for (int i = 0; i < 20'000; ++i) {
    // Few places and few tags, so that they crowd and tie.
    const size_t at = random() % 2 == 0
                          ? random() % (list.size() + 1)
                          : std::min<size_t>(list.size(), 7 + random() % 3);
    const uint64_t tag = random() % 3;
    const absl::StatusOr<std::string> position =
        at == 0 ? PositionAt(End::kFront, list.front(), random() % 9, tag)
        : at == list.size()
            ? PositionAt(End::kBack, list.back(), random() % 9, tag)
            : PositionBetween(list[at - 1], list[at], tag);
    if (absl::IsResourceExhausted(position.status()) && i > 1'000) continue;
    REQUIRE(position.ok());
    REQUIRE(IsPosition(*position));
    REQUIRE((at == 0 || list[at - 1] < *position));
    REQUIRE((at == list.size() || *position < list[at]));
    list.insert(list.begin() + static_cast<ptrdiff_t>(at), *position);
  }
  CHECK(list.size() > 15'000);
}

TEST_CASE(
    "List: positions stay short where one place is inserted at again and "
    "again") {
  for (const bool before : {false, true}) {
    std::string low = *PositionAt(End::kBack, "", 1, 0);
    std::string high = *PositionAt(End::kBack, low, 1, 0);
    for (int i = 0; i < 100'000; ++i)
      (before ? low : high) = *PositionBetween(low, high, 1);
    CHECK(low < high);
    CHECK(std::max(low.size(), high.size()) <= 3 * 32);
  }
}

TEST_CASE(
    "List: positions that a client has made up cost it room, and no more") {
  const std::string least(32, '0');
  const std::string greatest(kFieldBytesMax, 'f');
  CHECK(
      absl::IsResourceExhausted(PositionAt(End::kFront, least, 1, 1).status()));
  CHECK(absl::IsResourceExhausted(
      PositionAt(End::kBack, greatest, 1, 1).status()));
  CHECK(absl::IsResourceExhausted(
      PositionBetween(least, least + least, 1).status()));
  ToyReplica a(1);
  for (const std::string& name :
       {std::string("first"), std::string(31, '0'), std::string(32, 'F')}) {
    const Operation write =
        In({{name, Type::kRegister}}, WriteOf(Type::kList, Verb::kWrite, "v"));
    CHECK(absl::IsInvalidArgument(a.Try({write}).status()));
  }
}

}  // namespace
}  // namespace dovetail::crdt::testing
