#include "src/redis/commands/combining.h"

#include <algorithm>
#include <cmath>
#include <iterator>
#include <map>
#include <numeric>
#include <optional>
#include <set>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "crdt/types/order.h"
#include "crdt/types/score.h"
#include "src/redis/commands/command_table.h"

namespace dovetail::redis {
namespace {

enum class Aggregate : uint8_t { kSum, kMin, kMax };

struct Recipe {
  std::vector<double> weights;
  Aggregate aggregate = Aggregate::kSum;
  bool with_scores = false;
  int64_t most = 0;  // that are counted; 0: all
};

absl::StatusOr<Recipe> ParseRecipe(const Words& words, size_t i,
                                   size_t sources) {
  const bool counts = words[0] == "zintercard";
  const bool weighs = !counts && !words[0].starts_with("zdiff");
  const auto is = [&](absl::string_view option) {
    return absl::EqualsIgnoreCase(words[i], option);
  };
  Recipe recipe{std::vector<double>(sources, 1)};
  for (; i < words.size(); ++i) {
    const size_t left = words.size() - i - 1;
    if (weighs && left >= sources && is("weights")) {
      for (double& weight : recipe.weights) {
        const std::optional<double> given = DoubleOf(words[++i]);
        if (!given) return Refusal("ERR weight value is not a float");
        weight = *given;
      }
    } else if (weighs && left > 0 && is("aggregate")) {
      ++i;
      if (!is("sum") && !is("min") && !is("max")) return SyntaxError();
      recipe.aggregate = is("sum")   ? Aggregate::kSum
                         : is("min") ? Aggregate::kMin
                                     : Aggregate::kMax;
    } else if (!counts && !words[0].ends_with("store") && is("withscores")) {
      recipe.with_scores = true;
    } else if (counts && left > 0 && is("limit")) {
      DOVETAIL_ASSIGN_OR_RETURN(
          recipe.most,
          ParseAtLeast(words[++i], 0, "ERR LIMIT can't be negative"));
    } else {
      return SyntaxError();
    }
  }
  return recipe;
}

double OrZero(double number) { return std::isnan(number) ? 0 : number; }

double Together(Aggregate how, double so_far, double next) {
  if (how == Aggregate::kSum) return OrZero(so_far + next);
  return (how == Aggregate::kMin ? next < so_far : next > so_far) ? next
                                                                  : so_far;
}

OrderKeys Merge(const std::string& name, const Recipe& recipe,
                const std::vector<OrderKeys>& sources) {
  const bool unites = name.starts_with("zunion");
  const bool subtracts = name.starts_with("zdiff");
  // Sums depend on their order, and Redis begins with the smallest.
  std::vector<size_t> order(sources.size());
  std::iota(order.begin(), order.end(), 0);
  if (!subtracts) {
    std::stable_sort(order.begin(), order.end(), [&](size_t a, size_t b) {
      return sources[a].size() < sources[b].size();
    });
  }
  struct Seen {
    double score = 0;
    size_t times = 0;
  };
  std::map<absl::string_view, Seen> members;
  for (const size_t i : order) {
    for (const std::string& key : sources[i]) {
      const absl::string_view member = crdt::MemberInKey(key);
      if (!unites && i != order.front() && !members.contains(member)) continue;
      const double score = crdt::ScoreInKey(key) * recipe.weights[i];
      Seen& seen = members[member];
      seen.score = seen.times++ == 0 ? OrZero(score)
                                     : Together(recipe.aggregate, seen.score,
                                                unites ? OrZero(score) : score);
    }
  }
  OrderKeys keys;
  for (const auto& [member, seen] : members) {
    if (unites || seen.times == (subtracts ? 1 : sources.size())) {
      keys.push_back(crdt::OrderKeyOf(seen.score, member));
    }
  }
  std::sort(keys.begin(), keys.end());
  return keys;
}

// The members of a set have the score 1.
absl::StatusOr<OrderKeys> ReadScored(Call& call, const std::string& key) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object zset,
                            call.Look(key, crdt::Type::kSortedSet));
  if (zset.size > 0) return KeysAt(call, zset, {0, zset.size});
  DOVETAIL_ASSIGN_OR_RETURN(const Object set, call.Find(key, crdt::Type::kSet));
  DOVETAIL_ASSIGN_OR_RETURN(const Members members, ReadWhole(call, set));
  OrderKeys keys;
  for (const Member& member : members)
    keys.push_back(crdt::OrderKeyOf(1, member.name));
  return keys;
}

Answer AllToCombine(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const OrderKeys keys, ReadScored(call, call[1]));
  return KeysAnswer(keys);
}

// `sources` belong to the words from 3 on. Null if none of those is `word`.
const OrderKeys* SourceNamed(const Call& call, const std::string& word,
                             const std::vector<OrderKeys>& sources) {
  for (size_t i = 0; i < sources.size(); ++i) {
    if (call[3 + i] == word) return &sources[i];
  }
  return nullptr;
}

Answer ZCombine(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto places, SourcesOf(call.words()));
  std::vector<OrderKeys> sources;
  size_t members = 0;
  for (size_t i = places.first; i < places.second; ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(sources.emplace_back(),
                              ReadScored(call, call[i]));
    DOVETAIL_RETURN_IF_ERROR(CheckCombinable(members += sources.back().size()));
  }
  DOVETAIL_ASSIGN_OR_RETURN(
      Combined combined, CombineScored(call.words(), sources, call.protocol()));
  if (!combined.answer.empty()) return std::move(combined.answer);
  return StoreKeys(call, combined.keys, SourceNamed(call, call[1], sources));
}

Answer StoreScored(Call& call) {
  const Words command = KeysIn(call[2]);
  if (command.size() < 4) return SyntaxError();
  std::vector<OrderKeys> sources;
  size_t members = 0;
  for (size_t i = 3; i < call.size(); ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(
        sources.emplace_back(),
        call[i].empty() ? ReadScored(call, call[1]) : KeysIn(call[i]));
    DOVETAIL_RETURN_IF_ERROR(CheckCombinable(members += sources.back().size()));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Combined combined,
                            CombineScored(command, sources, call.protocol()));
  return StoreKeys(call, combined.keys, SourceNamed(call, "", sources));
}

constexpr KeyPlaces kCounted = {0, 0, 1, 1};
constexpr KeyPlaces kTargetAndCounted = {1, 1, 1, 2};

constexpr CommandRow kCombiningRows[] = {
    {kAllToCombine, 2, Effect::kReads, AllToCombine},
    {kStoreScored, -4, Effect::kMoves, StoreScored},
    {"zdiff", -3, Effect::kReads, ZCombine, kCounted},
    {"zdiffstore", -4, Effect::kMoves, ZCombine, kTargetAndCounted},
    {"zinter", -3, Effect::kReads, ZCombine, kCounted},
    {"zintercard", -3, Effect::kReads, ZCombine, kCounted},
    {"zinterstore", -4, Effect::kMoves, ZCombine, kTargetAndCounted},
    {"zunion", -3, Effect::kReads, ZCombine, kCounted},
    {"zunionstore", -4, Effect::kMoves, ZCombine, kTargetAndCounted},
};

}  // namespace

std::string KeysAnswer(const OrderKeys& keys) {
  std::string answer = ArrayHeader(keys.size());
  for (const std::string& key : keys) AppendBulk(answer, key);
  return answer;
}

OrderKeys KeysIn(const std::string& answer) {
  const std::vector<absl::string_view> keys = BulksIn(answer);
  return {keys.begin(), keys.end()};
}

absl::StatusOr<std::pair<size_t, size_t>> SourcesOf(const Words& words) {
  const size_t first = words[0].ends_with("store") ? 3 : 2;
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t count,
                            ParseInteger(words[first - 1]));
  if (count < 1) {
    return Refusal(absl::StrCat("ERR at least 1 input key is needed for '",
                                words[0], "' command"));
  }
  if (static_cast<size_t>(count) > words.size() - first) return SyntaxError();
  return std::pair(first, first + static_cast<size_t>(count));
}

// They are merged in one go, in which nobody else is served.
absl::Status CheckCombinable(size_t members) {
  constexpr size_t kMost = 2 * kMembersAtOnceMax;
  if (members <= kMost) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "the keys have too many members in total; the limit is ", kMost));
}

absl::StatusOr<Combined> CombineScored(const Words& words,
                                       const std::vector<OrderKeys>& sources,
                                       Protocol protocol) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto places, SourcesOf(words));
  DOVETAIL_ASSIGN_OR_RETURN(const Recipe recipe,
                            ParseRecipe(words, places.second, sources.size()));
  Combined combined{Merge(words[0], recipe, sources), ""};
  if (words[0] == "zintercard") {
    const auto count = std::ssize(combined.keys);
    combined.answer =
        Integer(recipe.most == 0 ? count : std::min(recipe.most, count));
  } else if (!words[0].ends_with("store")) {
    combined.answer = MembersAnswer(
        combined.keys, ScoresIfAsked(recipe.with_scores, protocol), protocol);
  }
  return combined;
}

ScoredChanges ChangesTo(const OrderKeys& before, const OrderKeys& after) {
  ScoredChanges changes;
  std::ranges::set_difference(after, before,
                              std::back_inserter(changes.written));
  std::ranges::set_difference(before, after,
                              std::back_inserter(changes.removed));
  std::set<absl::string_view> written;
  for (const std::string& key : changes.written)
    written.insert(crdt::MemberInKey(key));
  std::erase_if(changes.removed, [&](const std::string& key) {
    return written.contains(crdt::MemberInKey(key));
  });
  return changes;
}

// A large key is replaced in several writes, so if it is an input, only the
// difference is written: a crash then loses no member.
Answer StoreKeys(Call& call, const OrderKeys& keys, const OrderKeys* before) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object zset,
                            call.Look(call[1], crdt::Type::kSortedSet));
  const bool in_place = before != nullptr &&
                        zset.size > crdt::kDotsPerClearDelta && !keys.empty();
  const ScoredChanges changes =
      in_place ? ChangesTo(*before, keys) : ScoredChanges{keys};
  if (in_place && zset.expires_ms != 0) call.Persist(zset);
  DOVETAIL_RETURN_IF_ERROR(in_place ? RemoveKeys(call, zset, changes.removed)
                                    : call.Delete(call[1]).status());
  Members members;
  for (const std::string& key : changes.written) {
    members.push_back({std::string(crdt::MemberInKey(key)),
                       crdt::ScoreText(crdt::ScoreInKey(key))});
  }
  AddMembers(call, {call.bucket(), call[1], crdt::Type::kSortedSet},
             std::move(members));
  return Count(keys.size());
}

absl::Span<const CommandRow> CombiningCommands() { return kCombiningRows; }

}  // namespace dovetail::redis
