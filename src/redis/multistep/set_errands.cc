// SINTER, SUNION and SDIFF: each set is read, and they are combined here.
#include <algorithm>
#include <iterator>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "crdt/types/string_value.h"
#include "src/redis/commands/call.h"
#include "src/redis/multistep/errands.h"

namespace dovetail::redis {
namespace {

// In order, as sets are read.
using Names = std::vector<absl::string_view>;

// They are combined in one round of the loop, which all clients share.
constexpr int64_t kCombinedMembersMax = 2'000'000;

// `how` is the name of the command.
Names Combine(const std::string& how, const std::vector<std::string>& answers) {
  std::vector<Names> sets;
  sets.reserve(answers.size());
  for (const std::string& answer : answers) sets.push_back(BulksIn(answer));
  const bool intersects = how.starts_with("sinter");
  const bool subtracts = how.starts_with("sdiff");
  // Two by two, so that many sets cost log n passes and not n. What is
  // subtracted is united first.
  const size_t from = subtracts ? 1 : 0;
  for (size_t apart = 1; from + apart < sets.size(); apart *= 2) {
    for (size_t i = from; i + apart < sets.size(); i += 2 * apart) {
      Names both;
      if (intersects) {
        std::ranges::set_intersection(sets[i], sets[i + apart],
                                      std::back_inserter(both));
      } else {
        std::ranges::set_union(sets[i], sets[i + apart],
                               std::back_inserter(both));
      }
      sets[i] = std::move(both);
    }
  }
  if (!subtracts || sets.size() == 1) return std::move(sets.front());
  Names left;
  std::ranges::set_difference(sets[0], sets[1], std::back_inserter(left));
  return left;
}

// The keys are the words [first, end).
void ReadSets(Errand& errand, size_t first, size_t end,
              std::function<void(const Names&)> done) {
  std::vector<Words> reads;
  for (size_t i = first; i < end; ++i) {
    reads.push_back({"smembers", errand.words()[i]});
  }
  errand.Ask(std::move(reads), [&errand, done = std::move(done)](
                                   const std::vector<std::string>& answers) {
    int64_t members = 0;
    for (const std::string& answer : answers) members += NumberIn(answer);
    if (members > kCombinedMembersMax) {
      return errand.End(Error(absl::StrCat(
          "ERR the sets have ", members, " members in total; the limit is ",
          kCombinedMembersMax, " (kCombinedMembersMax)")));
    }
    done(Combine(errand.words()[0], answers));
  });
}

absl::Status Show(Errand& errand) {
  ReadSets(errand, 1, errand.words().size(), [&errand](const Names& names) {
    std::string answer = Header(Shape::kSet, names.size(), errand.protocol());
    for (const absl::string_view name : names) AppendBulk(answer, name);
    errand.End(std::move(answer));
  });
  return absl::OkStatus();
}

absl::Status Store(Errand& errand) {
  ReadSets(errand, 2, errand.words().size(), [&errand](const Names& names) {
    errand.Replace("sadd", {names.begin(), names.end()}, 1);
  });
  return absl::OkStatus();
}

absl::Status InterCard(Errand& errand) {
  const Words& words = errand.words();
  const std::optional<int64_t> keys = crdt::IntegerOf(words[1]);
  if (!keys || *keys < 1)
    return Refusal("ERR numkeys should be greater than 0");
  if (*keys > std::ssize(words) - 2) {
    return Refusal("ERR Number of keys can't be greater than number of args");
  }
  const size_t end = 2 + static_cast<size_t>(*keys);
  size_t most = 0;
  for (size_t i = end; i < words.size(); i += 2) {
    if (!absl::EqualsIgnoreCase(words[i], "limit") || i + 1 == words.size()) {
      return SyntaxError();
    }
    const std::optional<int64_t> limit = crdt::IntegerOf(words[i + 1]);
    if (!limit || *limit < 0) return Refusal("ERR LIMIT can't be negative");
    most = static_cast<size_t>(*limit);
  }
  ReadSets(errand, 2, end, [&errand, most](const Names& names) {
    errand.End(Count(most == 0 ? names.size() : std::min(most, names.size())));
  });
  return absl::OkStatus();
}

constexpr KeyPlaces kSetKeys = {1, -1, 1};

constexpr ErrandRow kSetRows[] = {
    {"sdiff", -2, Show, false, kSetKeys},
    {"sdiffstore", -3, Store, false, kSetKeys},
    {"sinter", -2, Show, false, kSetKeys},
    {"sintercard", -3, InterCard, false, {0, 0, 1, 1}},
    {"sinterstore", -3, Store, false, kSetKeys},
    {"sunion", -2, Show, false, kSetKeys},
    {"sunionstore", -3, Store, false, kSetKeys},
};

}  // namespace

absl::Span<const ErrandRow> SetErrands() { return kSetRows; }

}  // namespace dovetail::redis
