#include "src/redis/commands/pop_commands.h"

#include <algorithm>
#include <cmath>
#include <optional>
#include <utility>

#include "crdt/check.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/commands/list_commands.h"
#include "src/redis/commands/ordered.h"

namespace dovetail::redis {
namespace {

crdt::Type TypePopped(const Call& call) {
  return call[0].starts_with("z") || call[0].starts_with("bz")
             ? crdt::Type::kSortedSet
             : crdt::Type::kList;
}

// Of LPOP, BRPOP, ZPOPMIN, BZPOPMAX and so on.
crdt::End EndInName(const Call& call) {
  return call[0].ends_with("lpop") || call[0].ends_with("min")
             ? crdt::End::kFront
             : crdt::End::kBack;
}

absl::StatusOr<crdt::End> ParseEnd(const Call& call, size_t word) {
  const bool list = TypePopped(call) == crdt::Type::kList;
  if (call.Is(word, list ? "left" : "min")) return crdt::End::kFront;
  if (call.Is(word, list ? "right" : "max")) return crdt::End::kBack;
  return SyntaxError();
}

// In RESP, the outermost first.
struct Popped {
  size_t count = 0;
  std::string text;
};

absl::StatusOr<Popped> Pop(Call& call, const Object& object, crdt::End end,
                           int64_t count, Scores scores) {
  const Ranks ranks = RanksAt(end, static_cast<uint64_t>(count), object.size);
  const bool down = end == crdt::End::kBack;
  OrderKeys keys;
  std::string text;
  if (object.id.type == crdt::Type::kList) {
    DOVETAIL_ASSIGN_OR_RETURN(Members items, ItemsAt(call, object, ranks));
    if (down) std::reverse(items.begin(), items.end());
    for (Member& item : items) {
      AppendBulk(text, item.value);
      keys.push_back(std::move(item.name));
    }
  } else {
    DOVETAIL_ASSIGN_OR_RETURN(keys, KeysAt(call, object, ranks, down));
    text = MembersText(keys, scores, call.protocol());
  }
  DOVETAIL_RETURN_IF_ERROR(RemoveKeys(call, object, keys));
  return Popped{keys.size(), std::move(text)};
}

// The first of the keys in the words [first, end) that is there, or else the
// last.
absl::StatusOr<Object> FirstThere(Call& call, size_t first, size_t end) {
  for (;; ++first) {
    DOVETAIL_ASSIGN_OR_RETURN(Object object,
                              call.Find(call[first], TypePopped(call)));
    if (object.size > 0 || first + 1 == end) return object;
  }
}

// LPOP and RPOP.
Answer LPop(Call& call) {
  if (call.size() > 3) return WrongArity(call[0]);
  const bool counted = call.size() == 3;
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t count,
                            ParseCountToPop(counted ? call[2] : "1"));
  DOVETAIL_ASSIGN_OR_RETURN(const Object list, FirstThere(call, 1, 2));
  if (list.size == 0)
    return counted ? NilArray(call.protocol()) : Nil(call.protocol());
  DOVETAIL_ASSIGN_OR_RETURN(
      const Popped popped,
      Pop(call, list, EndInName(call), count, Scores::kNone));
  return (counted ? ArrayHeader(popped.count) : "") + popped.text;
}

// ZPOPMIN and ZPOPMAX.
Answer ZPop(Call& call) {
  if (call.size() > 3) return SyntaxError();
  const bool counted = call.size() == 3;
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t count,
                            ParseCountToPop(counted ? call[2] : "1"));
  DOVETAIL_ASSIGN_OR_RETURN(const Object zset, FirstThere(call, 1, 2));
  const Scores scores =
      counted ? ScoresIfAsked(true, call.protocol()) : Scores::kBetween;
  DOVETAIL_ASSIGN_OR_RETURN(const Popped popped,
                            Pop(call, zset, EndInName(call), count, scores));
  return ArrayHeader(popped.count * (scores == Scores::kBetween ? 2 : 1)) +
         popped.text;
}

// BLPOP, BRPOP, BZPOPMIN and BZPOPMAX.
Answer BPop(Call& call) {
  DOVETAIL_RETURN_IF_ERROR(ParseTimeout(call.words().back()).status());
  DOVETAIL_ASSIGN_OR_RETURN(const Object object,
                            FirstThere(call, 1, call.size() - 1));
  if (object.size == 0) return NilArray(call.protocol());
  DOVETAIL_ASSIGN_OR_RETURN(
      const Popped popped,
      Pop(call, object, EndInName(call), 1, Scores::kBetween));
  return ArrayHeader(object.id.type == crdt::Type::kList ? 2 : 3) +
         Bulk(object.id.key) + popped.text;
}

// LMPOP and ZMPOP; with a B their first word is a timeout.
Answer MPop(Call& call) {
  const size_t count_at = call[0].front() == 'b' ? 2 : 1;
  DOVETAIL_ASSIGN_OR_RETURN(
      const int64_t keys,
      ParseAtLeast(call[count_at], 1, "ERR numkeys should be greater than 0"));
  const size_t end_at = count_at + 1 + static_cast<size_t>(keys);
  if (end_at >= call.size()) return SyntaxError();
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::End end, ParseEnd(call, end_at));
  int64_t count = 1;
  if (call.size() > end_at + 1) {
    if (!call.Is(end_at + 1, "count") || call.size() == end_at + 2)
      return SyntaxError();
    DOVETAIL_ASSIGN_OR_RETURN(
        count, ParseAtLeast(call[end_at + 2], 1,
                            "ERR count should be greater than 0"));
    if (call.size() > end_at + 3) return SyntaxError();
  }
  if (count_at == 2) DOVETAIL_RETURN_IF_ERROR(ParseTimeout(call[1]).status());
  DOVETAIL_ASSIGN_OR_RETURN(const Object object,
                            FirstThere(call, count_at + 1, end_at));
  if (object.size == 0) return NilArray(call.protocol());
  DOVETAIL_ASSIGN_OR_RETURN(const Popped popped,
                            Pop(call, object, end, count, Scores::kInPairs));
  return ArrayHeader(2) + Bulk(object.id.key) + ArrayHeader(popped.count) +
         popped.text;
}

// LMOVE and RPOPLPUSH; with a B their last word is a timeout.
Answer LMove(Call& call) {
  crdt::End from = crdt::End::kBack;
  crdt::End to = crdt::End::kFront;
  if (call[0].ends_with("lmove")) {
    DOVETAIL_ASSIGN_OR_RETURN(from, ParseEnd(call, 3));
    DOVETAIL_ASSIGN_OR_RETURN(to, ParseEnd(call, 4));
  }
  if (call[0].front() == 'b')
    DOVETAIL_RETURN_IF_ERROR(ParseTimeout(call.words().back()).status());
  DOVETAIL_ASSIGN_OR_RETURN(Object source, FirstThere(call, 1, 2));
  if (source.size == 0) return Nil(call.protocol());
  DOVETAIL_ASSIGN_OR_RETURN(const Object target, FirstThere(call, 2, 3));
  DOVETAIL_ASSIGN_OR_RETURN(
      const Members item, ItemsAt(call, source, RanksAt(from, 1, source.size)));
  DOVETAIL_RETURN_IF_ERROR(Push(call, target, to, {item.front().value}));
  if (source.id == target.id) ++source.size;
  DOVETAIL_RETURN_IF_ERROR(RemoveKeys(call, source, {item.front().name}));
  return Bulk(item.front().value);
}

constexpr KeyPlaces kBeforeTimeout = {1, -2, 1};
constexpr KeyPlaces kFromAndTo = {1, 2, 1};

constexpr CommandRow kPopRows[] = {
    {"blmove", 6, Effect::kAnnounces, LMove, kFromAndTo},
    {"blmpop", -5, Effect::kWrites, MPop, {0, 0, 1, 2}},
    {"blpop", -3, Effect::kWrites, BPop, kBeforeTimeout},
    {"brpop", -3, Effect::kWrites, BPop, kBeforeTimeout},
    {"brpoplpush", 4, Effect::kAnnounces, LMove, kFromAndTo},
    {"bzmpop", -5, Effect::kWrites, MPop, {0, 0, 1, 2}},
    {"bzpopmax", -3, Effect::kWrites, BPop, kBeforeTimeout},
    {"bzpopmin", -3, Effect::kWrites, BPop, kBeforeTimeout},
    {"lmove", 5, Effect::kAnnounces, LMove, kFromAndTo},
    {"lmpop", -4, Effect::kWrites, MPop, {0, 0, 1, 1}},
    {"lpop", -2, Effect::kWrites, LPop},
    {"rpop", -2, Effect::kWrites, LPop},
    {"rpoplpush", 3, Effect::kAnnounces, LMove, kFromAndTo},
    {"zmpop", -4, Effect::kWrites, MPop, {0, 0, 1, 1}},
    {"zpopmax", -2, Effect::kWrites, ZPop},
    {"zpopmin", -2, Effect::kWrites, ZPop},
};

}  // namespace

absl::StatusOr<absl::Duration> ParseTimeout(const std::string& word) {
  const std::optional<long double> seconds = DecimalOf(word);
  if (!seconds) return Refusal("ERR timeout is not a float or out of range");
  const long double ms = std::ceil(*seconds * 1000);
  // Redis takes what is beyond 64 bits for negative.
  if (ms < 0 || ms >= 0x1p63L) return Refusal("ERR timeout is negative");
  return ms == 0 ? absl::InfiniteDuration()
                 : absl::Milliseconds(static_cast<int64_t>(ms));
}

absl::Span<const CommandRow> PopCommands() { return kPopRows; }

}  // namespace dovetail::redis
