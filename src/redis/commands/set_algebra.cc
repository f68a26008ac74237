#include "src/redis/commands/set_algebra.h"

#include <algorithm>
#include <iterator>
#include <list>
#include <optional>
#include <utility>

#include "absl/strings/match.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "src/redis/commands/collection.h"

namespace dovetail::redis {
namespace {

Members MembersOfSet(const Names& names) {
  Members members;
  for (const absl::string_view name : names)
    members.push_back({std::string(name), ""});
  return members;
}

// The inputs of one command. Errors: TooMuchAtOnce, of all together.
class SetInputs {
 public:
  explicit SetInputs(Call& call) : call_(call) {}

  absl::Status Add(Names names) {
    members_ += names.size();
    for (const absl::string_view name : names) bytes_ += name.size();
    sets_.push_back(std::move(names));
    return members_ > kMembersAtOnceMax || bytes_ > kMemberBytesAtOnceMax
               ? TooMuchAtOnce()
               : absl::OkStatus();
  }

  absl::Status Read(const std::string& key) {
    DOVETAIL_ASSIGN_OR_RETURN(const Object set,
                              call_.Find(key, crdt::Type::kSet));
    if (members_ + set.size > kMembersAtOnceMax) return TooMuchAtOnce();
    DOVETAIL_ASSIGN_OR_RETURN(read_.emplace_back(), ReadWhole(call_, set));
    Names names;
    for (const Member& member : read_.back()) names.emplace_back(member.name);
    if (key == call_[1]) destination_ = {set, sets_.size()};
    return Add(std::move(names));
  }

  Names Combine(const std::string& how) const {
    return CombineSets(how, sets_);
  }

  // Under the first key. A large set is replaced in several writes, so if it is
  // an input, only the difference is written: a crash then loses no member.
  Answer Store(const std::string& how) {
    const Names result = Combine(how);
    const auto& [set, index] = destination_;
    if (set.size > crdt::kDotsPerClearDelta && !result.empty()) {
      RemoveMembers(call_, set, MembersOfSet(Without(sets_[index], result)));
      AddMembers(call_, set.id, MembersOfSet(Without(result, sets_[index])));
      if (set.expires_ms != 0) call_.Persist(set);
    } else {
      DOVETAIL_RETURN_IF_ERROR(call_.Delete(call_[1]).status());
      AddMembers(call_, {call_.bucket(), call_[1], crdt::Type::kSet},
                 MembersOfSet(result));
    }
    return Count(result.size());
  }

 private:
  Call& call_;
  std::list<Members> read_;  // what `sets_` points into
  std::vector<Names> sets_;
  std::pair<Object, size_t> destination_;  // and its index, if it was read
  size_t members_ = 0;
  size_t bytes_ = 0;
};

Answer RunSetOperation(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const SetOperation operation,
                            ParseSetOperation(call.words()));
  SetInputs inputs(call);
  for (size_t i = operation.first; i < operation.end; ++i)
    DOVETAIL_RETURN_IF_ERROR(inputs.Read(call[i]));
  if (call[0].ends_with("store")) return inputs.Store(call[0]);
  return SetAnswer(call[0], operation, inputs.Combine(call[0]),
                   call.protocol());
}

Answer StoreSets(Call& call) {
  SetInputs inputs(call);
  for (size_t i = 3; i < call.size(); ++i) {
    DOVETAIL_RETURN_IF_ERROR(call[i].empty() ? inputs.Read(call[1])
                                             : inputs.Add(BulksIn(call[i])));
  }
  return inputs.Store(call[2]);
}

constexpr KeyPlaces kSetKeys = {1, -1, 1};

constexpr CommandRow kSetAlgebraRows[] = {
    {kStoreSets, -4, Effect::kMoves, StoreSets},
    {"sdiff", -2, Effect::kReads, RunSetOperation, kSetKeys},
    {"sdiffstore", -3, Effect::kMoves, RunSetOperation, kSetKeys},
    {"sinter", -2, Effect::kReads, RunSetOperation, kSetKeys},
    {"sintercard", -3, Effect::kReads, RunSetOperation, {0, 0, 1, 1}},
    {"sinterstore", -3, Effect::kMoves, RunSetOperation, kSetKeys},
    {"sunion", -2, Effect::kReads, RunSetOperation, kSetKeys},
    {"sunionstore", -3, Effect::kMoves, RunSetOperation, kSetKeys},
};

}  // namespace

absl::StatusOr<SetOperation> ParseSetOperation(const Words& words) {
  if (words[0].ends_with("store")) return SetOperation{2, words.size()};
  if (words[0] != "sintercard") return SetOperation{1, words.size()};
  DOVETAIL_ASSIGN_OR_RETURN(
      const int64_t keys,
      ParseAtLeast(words[1], 1, "ERR numkeys should be greater than 0"));
  if (keys > std::ssize(words) - 2)
    return Refusal("ERR Number of keys can't be greater than number of args");
  SetOperation operation{2, 2 + static_cast<size_t>(keys)};
  for (size_t i = operation.end; i < words.size(); i += 2) {
    if (!absl::EqualsIgnoreCase(words[i], "limit") || i + 1 == words.size())
      return SyntaxError();
    DOVETAIL_ASSIGN_OR_RETURN(
        const int64_t limit,
        ParseAtLeast(words[i + 1], 0, "ERR LIMIT can't be negative"));
    operation.count_max = static_cast<size_t>(limit);
  }
  return operation;
}

Names CombineSets(const std::string& how, std::vector<Names> sets) {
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
  return Without(sets[0], sets[1]);
}

Names Without(const Names& all, const Names& some) {
  Names left;
  std::ranges::set_difference(all, some, std::back_inserter(left));
  return left;
}

std::string SetAnswer(const std::string& how, const SetOperation& operation,
                      const Names& result, Protocol protocol) {
  if (how == "sintercard") {
    return Count(operation.count_max == 0
                     ? result.size()
                     : std::min(operation.count_max, result.size()));
  }
  std::string answer = Header(Shape::kSet, result.size(), protocol);
  for (const absl::string_view name : result) AppendBulk(answer, name);
  return answer;
}

absl::Span<const CommandRow> SetAlgebraCommands() { return kSetAlgebraRows; }

}  // namespace dovetail::redis
