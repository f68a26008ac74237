// Sorted sets, member by member. Ranges are in range_commands.cc.
#include <cmath>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "crdt/check.h"
#include "crdt/types/order.h"
#include "crdt/types/score.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/commands/ordered.h"

namespace dovetail::redis {
namespace {

absl::StatusOr<Object> FindSortedSet(Call& call) {
  return call.Find(call[1], crdt::Type::kSortedSet);
}

absl::StatusOr<crdt::Leaf> LeafOf(Call& call, const Object& zset,
                                  const std::string& member) {
  if (zset.size == 0) return crdt::Leaf();
  return call.objects().Get(
      zset.id, crdt::Path().ChildField({member, crdt::Type::kScore}));
}

std::optional<double> ScoreIn(const crdt::Leaf& leaf) {
  if (!crdt::IsVisible(crdt::Type::kScore, leaf)) return std::nullopt;
  return crdt::ScoreOf(leaf);
}

absl::StatusOr<std::optional<double>> FindScore(Call& call, const Object& zset,
                                                const std::string& member) {
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf leaf, LeafOf(call, zset, member));
  return ScoreIn(leaf);
}

// What follows the key of ZADD.
struct Adding {
  bool nx = false;
  bool xx = false;
  bool gt = false;
  bool lt = false;
  bool counts_changed = false;
  bool increments = false;
  size_t first = 2;  // the word with the first score
  std::vector<double> scores;

  bool Allows(std::optional<double> from, double to) const {
    if (!from) return !xx;
    return !nx && (!gt || to > *from) && (!lt || to < *from);
  }
};

absl::StatusOr<Adding> ParseAdding(const Call& call) {
  Adding how;
  how.increments = call[0] == "zincrby";
  for (size_t& i = how.first; i < call.size(); ++i) {
    bool* const flag = call.Is(i, "nx")     ? &how.nx
                       : call.Is(i, "xx")   ? &how.xx
                       : call.Is(i, "gt")   ? &how.gt
                       : call.Is(i, "lt")   ? &how.lt
                       : call.Is(i, "ch")   ? &how.counts_changed
                       : call.Is(i, "incr") ? &how.increments
                                            : nullptr;
    if (flag == nullptr) break;
    *flag = true;
  }
  const size_t words = call.size() - how.first;
  if (words == 0 || words % 2 != 0) return SyntaxError();
  if (how.nx && how.xx) {
    return Refusal("ERR XX and NX options at the same time are not compatible");
  }
  if ((how.nx && (how.gt || how.lt)) || (how.gt && how.lt)) {
    return Refusal(
        "ERR GT, LT, and/or NX options at the same time are not compatible");
  }
  if (how.increments && words > 2) {
    return Refusal("ERR INCR option supports a single increment-element pair");
  }
  for (size_t i = how.first; i < call.size(); i += 2) {
    const std::optional<double> score = DoubleOf(call[i]);
    if (!score) return Refusal("ERR value is not a valid float");
    how.scores.push_back(*score + 0.0);  // -0 is 0
  }
  return how;
}

Answer Increment(Call& call, const Object& zset, const Adding& how) {
  const std::string& member = call[how.first + 1];
  const double amount = how.scores.front();
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf leaf, LeafOf(call, zset, member));
  const std::optional<double> before = ScoreIn(leaf);
  if (before && how.nx) return Nil(call.protocol());
  // What no tally can take is written: exact here, though not beside a cut.
  const int64_t millionths =
      HasRoom(leaf) ? crdt::MillionthsOf(amount).value_or(0) : 0;
  const double score = millionths != 0 ? crdt::ScoreOf(leaf, millionths)
                                       : before.value_or(0) + amount;
  if (std::isnan(score))
    return Refusal("ERR resulting score is not a number (NaN)");
  if (!how.Allows(before, score)) return Nil(call.protocol());
  if (millionths != 0) {
    crdt::Operation& add = call.Do(zset.id, crdt::Verb::kAdd);
    add.fields = {{member, crdt::Type::kScore}};
    add.amount = millionths;
  } else if (score != before) {
    AddMembers(call, zset.id, {{member, crdt::ScoreText(score)}});
  }
  return Double(score, call.protocol());
}

// ZADD and ZINCRBY. A score that is there is written too, so that it outlasts a
// concurrent removal.
Answer ZAdd(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Adding how, ParseAdding(call));
  DOVETAIL_ASSIGN_OR_RETURN(const Object zset, FindSortedSet(call));
  if (how.increments) return Increment(call, zset, how);
  std::map<std::string, double> written;
  uint64_t count = 0;
  for (size_t i = 0; i < how.scores.size(); ++i) {
    const std::string& member = call[how.first + 2 * i + 1];
    DOVETAIL_ASSIGN_OR_RETURN(std::optional<double> before,
                              FindScore(call, zset, member));
    if (const auto it = written.find(member); it != written.end())
      before = it->second;
    if (!how.Allows(before, how.scores[i])) continue;
    count += !before || (how.counts_changed && before != how.scores[i]) ? 1 : 0;
    written[member] = how.scores[i];
  }
  const std::string bound(how.gt || how.lt ? 1 : 0,
                          how.gt ? crdt::kAtLeast : crdt::kAtMost);
  Members members;
  for (const auto& [member, score] : written) {
    members.push_back({member, bound + crdt::ScoreText(score)});
  }
  AddMembers(call, zset.id, std::move(members));
  return Count(count);
}

Answer ZRem(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object zset, FindSortedSet(call));
  OrderKeys keys;
  for (const std::string& member :
       std::set(call.words().begin() + 2, call.words().end())) {
    DOVETAIL_ASSIGN_OR_RETURN(const std::optional<double> score,
                              FindScore(call, zset, member));
    if (score) keys.push_back(crdt::OrderKeyOf(*score, member));
  }
  DOVETAIL_RETURN_IF_ERROR(RemoveKeys(call, zset, keys));
  return Count(keys.size());
}

// ZSCORE and ZMSCORE.
Answer ZScore(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object zset, FindSortedSet(call));
  std::string answer = call[0] == "zmscore" ? ArrayHeader(call.size() - 2) : "";
  for (size_t i = 2; i < call.size(); ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(const std::optional<double> score,
                              FindScore(call, zset, call[i]));
    answer += score ? Double(*score, call.protocol()) : Nil(call.protocol());
  }
  return answer;
}

Answer ZCard(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object zset, FindSortedSet(call));
  return Count(zset.size);
}

// ZRANK and ZREVRANK.
Answer ZRank(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object zset, FindSortedSet(call));
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<double> score,
                            FindScore(call, zset, call[2]));
  if (!score) return Nil(call.protocol());
  DOVETAIL_ASSIGN_OR_RETURN(
      const uint64_t rank,
      RankOf(call, zset, crdt::OrderKeyOf(*score, call[2])));
  return Count(call[0] == "zrank" ? rank : zset.size - 1 - rank);
}

// Of a negative count so many, which need not differ.
absl::StatusOr<OrderKeys> DrawKeys(Call& call, const Object& zset,
                                   int64_t count) {
  const auto wanted = static_cast<uint64_t>(std::abs(count));
  if (zset.size == 0 || (count > 0 && wanted >= zset.size)) {
    return KeysAt(call, zset, {0, zset.size});
  }
  if (wanted > kMembersAtOnceMax) return TooMuchAtOnce();
  OrderKeys keys;
  size_t bytes = 0;
  // A shuffle of all ranks, of which only what has moved is kept.
  std::map<uint64_t, uint64_t> moved;
  const auto at = [&](uint64_t place) -> uint64_t& {
    return moved.try_emplace(place, place).first->second;
  };
  for (uint64_t left = zset.size; keys.size() < wanted;) {
    uint64_t rank = call.random().Below(left);
    if (count > 0) rank = std::exchange(at(rank), uint64_t{at(--left)});
    DOVETAIL_ASSIGN_OR_RETURN(keys.emplace_back(), KeyAt(call, zset, rank));
    bytes += keys.back().size();
    if (bytes > kMemberBytesAtOnceMax) return TooMuchAtOnce();
  }
  return keys;
}

Answer ZRandMember(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const ToDraw draw, ParseToDraw(call, "withscores"));
  DOVETAIL_ASSIGN_OR_RETURN(const Object zset, FindSortedSet(call));
  DOVETAIL_ASSIGN_OR_RETURN(const OrderKeys keys,
                            DrawKeys(call, zset, draw.count));
  if (call.size() == 2) {
    return keys.empty() ? Nil(call.protocol())
                        : Bulk(crdt::MemberInKey(keys.front()));
  }
  return MembersAnswer(keys, ScoresIfAsked(draw.with_values, call.protocol()),
                       call.protocol());
}

constexpr CommandRow kSortedSetRows[] = {
    {"zadd", -4, Effect::kAnnounces, ZAdd},
    {"zcard", 2, Effect::kReads, ZCard},
    {"zincrby", 4, Effect::kAnnounces, ZAdd},
    {"zmscore", -3, Effect::kReads, ZScore},
    {"zrandmember", -2, Effect::kReads, ZRandMember},
    {"zrank", 3, Effect::kReads, ZRank},
    {"zrem", -3, Effect::kWrites, ZRem},
    {"zrevrank", 3, Effect::kReads, ZRank},
    {"zscore", 3, Effect::kReads, ZScore},
};

}  // namespace

absl::Span<const CommandRow> SortedSetCommands() { return kSortedSetRows; }

}  // namespace dovetail::redis
