// Ranges of sorted sets. Each comes to two ranks first, so counting a range, or
// skipping into it, costs no more than finding its ends.
#include <algorithm>
#include <cmath>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>

#include "crdt/check.h"
#include "crdt/types/order.h"
#include "src/redis/commands/combining.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/commands/ordered.h"

namespace dovetail::redis {
namespace {

enum class By : uint8_t { kRank, kScore, kName };

// Where a range begins, or what it ends before.
struct Bound {
  int64_t index = 0;
  // By score an order key; by name a member, or nullopt for "after all".
  std::optional<std::string> least = "";
};

absl::StatusOr<Bound> ParseBound(By by, const std::string& word, bool upper) {
  Bound bound;
  const bool open = word.starts_with("(");
  const bool above = open != upper;  // of what the word names
  if (by == By::kRank) {
    DOVETAIL_ASSIGN_OR_RETURN(bound.index, ParseInteger(word));
  } else if (by == By::kScore) {
    char* end = nullptr;
    const double score = std::strtod(word.c_str() + (open ? 1 : 0), &end);
    if (*end != '\0' || std::isnan(score))
      return Refusal("ERR min or max is not a float");
    bound.least =
        above ? crdt::OrderKeyAbove(score) : crdt::OrderKeyOf(score, "");
  } else if (open || word.starts_with("[")) {
    bound.least = word.substr(1).append(above ? 1 : 0, '\0');
  } else if (word == "+") {
    bound.least.reset();
  } else if (word != "-") {
    return Refusal("ERR min or max not valid string range item");
  }
  return bound;
}

absl::StatusOr<uint64_t> RankOfBound(Call& call, const Object& zset, By by,
                                     const Bound& bound) {
  if (!bound.least || zset.size == 0) return zset.size;
  if (by == By::kScore) return RankOf(call, zset, *bound.least);
  // Redis requires that names ascend with the ranks, as they do among equal
  // scores.
  Ranks left{0, zset.size};
  while (left.size() > 0) {
    const uint64_t middle = left.first + left.size() / 2;
    DOVETAIL_ASSIGN_OR_RETURN(const std::string key, KeyAt(call, zset, middle));
    crdt::MemberInKey(key) < * bound.least ? left.first = middle + 1
                                           : left.end = middle;
  }
  return left.first;
}

struct Selection {
  Object zset;
  Ranks ranks;
  bool down = false;
  bool with_scores = false;
};

// The key is word `at`, and its two bounds follow. Going down, the greater
// score or name stands first, and indexes count from the end.
absl::StatusOr<Selection> SelectBetween(Call& call, size_t at, By by,
                                        bool down) {
  const bool swapped = down && by != By::kRank;
  DOVETAIL_ASSIGN_OR_RETURN(
      const Bound low, ParseBound(by, call[at + (swapped ? 2 : 1)], false));
  DOVETAIL_ASSIGN_OR_RETURN(const Bound high,
                            ParseBound(by, call[at + (swapped ? 1 : 2)], true));
  DOVETAIL_ASSIGN_OR_RETURN(Object zset,
                            call.Find(call[at], crdt::Type::kSortedSet));
  Ranks ranks;
  if (by == By::kRank) {
    ranks = RanksOf(low.index, high.index, zset.size);
    if (down) ranks = {zset.size - ranks.end, zset.size - ranks.first};
  } else {
    DOVETAIL_ASSIGN_OR_RETURN(ranks.first, RankOfBound(call, zset, by, low));
    DOVETAIL_ASSIGN_OR_RETURN(ranks.end, RankOfBound(call, zset, by, high));
  }
  return Selection{std::move(zset), ranks, down};
}

By ByInName(const std::string& name) {
  if (name.ends_with("score") || name == "zcount") return By::kScore;
  return name.ends_with("lex") || name == "zlexcount" ? By::kName : By::kRank;
}

void Limit(Selection& selection, int64_t offset, int64_t count) {
  Ranks& ranks = selection.ranks;
  // Negative ones are great: such an offset leaves nothing, such a count all.
  const uint64_t skipped =
      std::min(static_cast<uint64_t>(offset), ranks.size());
  const uint64_t taken =
      std::min(static_cast<uint64_t>(count), ranks.size() - skipped);
  ranks.first =
      selection.down ? ranks.end - skipped - taken : ranks.first + skipped;
  ranks.end = ranks.first + taken;
}

// Of ZRANGE and all its older forms.
absl::StatusOr<Selection> SelectAsAsked(Call& call) {
  const bool stores = call[0] == "zrangestore";
  const bool general =
      stores || call[0] == "zrange" || call[0] == kRangeToStore;
  const size_t at = stores ? 2 : 1;
  By by = general ? By::kRank : ByInName(call[0]);
  bool down = call[0].starts_with("zrev");
  bool with_scores = false;
  int64_t offset = 0;
  int64_t count = -1;
  for (size_t i = at + 3; i < call.size(); ++i) {
    if (call.Is(i, "withscores") && !stores && call[0] != kRangeToStore) {
      with_scores = true;
    } else if (call.Is(i, "limit") && i + 2 < call.size()) {
      DOVETAIL_ASSIGN_OR_RETURN(offset, ParseInteger(call[++i]));
      DOVETAIL_ASSIGN_OR_RETURN(count, ParseInteger(call[++i]));
    } else if (general && !down && call.Is(i, "rev")) {
      down = true;
    } else if (general && by == By::kRank &&
               (call.Is(i, "byscore") || call.Is(i, "bylex"))) {
      by = call.Is(i, "bylex") ? By::kName : By::kScore;
    } else {
      return SyntaxError();
    }
  }
  if (count != -1 && by == By::kRank) {
    return Refusal(
        "ERR syntax error, LIMIT is only supported in combination with either "
        "BYSCORE or BYLEX");
  }
  if (with_scores && by == By::kName) {
    return Refusal(
        "ERR syntax error, WITHSCORES not supported in combination with BYLEX");
  }
  DOVETAIL_ASSIGN_OR_RETURN(Selection selection,
                            SelectBetween(call, at, by, down));
  if (by != By::kRank) Limit(selection, offset, count);
  selection.with_scores = with_scores;
  return selection;
}

Answer ZRange(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Selection it, SelectAsAsked(call));
  return AnswerRange(call, it.zset, it.ranks, it.down, it.with_scores);
}

// ZRANGESTORE, and its first half.
Answer ZRangeStore(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Selection it, SelectAsAsked(call));
  DOVETAIL_ASSIGN_OR_RETURN(const OrderKeys keys,
                            KeysAt(call, it.zset, it.ranks));
  return call[0] == kRangeToStore ? KeysAnswer(keys) : StoreKeys(call, keys);
}

// ZCOUNT and ZLEXCOUNT.
Answer ZCount(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Selection it,
                            SelectBetween(call, 1, ByInName(call[0]), false));
  return Count(it.ranks.size());
}

Answer ZRemRange(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Selection it,
                            SelectBetween(call, 1, ByInName(call[0]), false));
  return RemoveRanks(call, it.zset, {it.ranks}, Count(it.ranks.size()));
}

constexpr CommandRow kRangeRows[] = {
    {kRangeToStore, -4, Effect::kReads, ZRangeStore},
    {"zcount", 4, Effect::kReads, ZCount},
    {"zlexcount", 4, Effect::kReads, ZCount},
    {"zrange", -4, Effect::kReads, ZRange},
    {"zrangebylex", -4, Effect::kReads, ZRange},
    {"zrangebyscore", -4, Effect::kReads, ZRange},
    {"zrangestore", -5, Effect::kMoves, ZRangeStore, {1, 2, 1}},
    {"zremrangebylex", 4, Effect::kWrites, ZRemRange},
    {"zremrangebyrank", 4, Effect::kWrites, ZRemRange},
    {"zremrangebyscore", 4, Effect::kWrites, ZRemRange},
    {"zrevrange", -4, Effect::kReads, ZRange},
    {"zrevrangebylex", -4, Effect::kReads, ZRange},
    {"zrevrangebyscore", -4, Effect::kReads, ZRange},
};

}  // namespace

absl::Span<const CommandRow> RangeCommands() { return kRangeRows; }

}  // namespace dovetail::redis
