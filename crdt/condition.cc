#include "crdt/condition.h"

#include <algorithm>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "absl/numeric/int128.h"
#include "absl/strings/cord.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/json/mutators.h"
#include "crdt/limits.h"
#include "crdt/query.h"

namespace dovetail::crdt {
namespace {

constexpr absl::string_view kConditionFailedMark = "dovetail/condition-failed";

std::string TargetOf(const Operation& condition) {
  const std::string object = ToString(condition.object);
  if (condition.fields.empty()) return object;
  return absl::StrCat(
      object, " at \"",
      DebugString(condition.object.type, Path::OfFields(condition.fields)),
      "\"");
}

absl::Status Unmet(const Operation& condition, absl::string_view how) {
  return MarkConditionFailed(absl::FailedPreconditionError(
      absl::StrCat("a condition does not hold: ", TargetOf(condition), " ", how,
                   "; nothing was written")));
}

ReadSpec ReadOf(const Operation& condition) {
  ReadSpec spec;
  spec.object = condition.object;
  spec.fields = condition.fields;
  return spec;
}

absl::Status CheckAbsent(StateView& state, const Operation& condition,
                         uint64_t now_ms) {
  ReadSpec spec = ReadOf(condition);
  spec.limit = 1;
  // That leaves the text of a document out.
  spec.want_token = spec.token_for_expiry = spec.object.type == Type::kJson;
  const absl::StatusOr<ReadResult> read = Query(state, spec, now_ms);
  if (!read.ok() && !OversizeFieldOf(read.status())) return read.status();
  if (read.ok() && !read->view.present) return absl::OkStatus();
  return Unmet(condition, "exists");
}

// Each bound guards one decrement, so two of them need the stock for both.
class LowerBounds {
 public:
  // Returns the sum of the bounds on its counter so far.
  absl::StatusOr<absl::int128> Add(const Operation& condition) {
    const auto [sum, is_first] = sums_.try_emplace(
        {condition.object, Path::OfFields(condition.fields)}, 0);
    // The sum would count an overdraft limit twice.
    if (!is_first && (sum->second < 0 || condition.amount < 0)) {
      return absl::InvalidArgumentError(absl::StrCat(
          "the batch has several lower bounds on ", TargetOf(condition),
          ", and one is negative; combine them into one"));
    }
    return sum->second += condition.amount;
  }

 private:
  std::map<std::pair<ObjectId, Path>, absl::int128> sums_;
};

// `total` is the bound of `condition` plus the earlier ones on its counter.
absl::Status CheckAtLeast(StateView& state, const Operation& condition,
                          absl::int128 total, uint64_t now_ms) {
  DOVETAIL_ASSIGN_OR_RETURN(const ReadResult read,
                            Query(state, ReadOf(condition), now_ms));
  int64_t number = read.view.number;
  if (!read.view.values.empty()) {
    const std::string& text = read.view.values.front();
    if (!absl::SimpleAtoi(text, &number) || absl::StrCat(number) != text) {
      return absl::InvalidArgumentError(
          absl::StrCat(TargetOf(condition), " is not an integer"));
    }
  }
  if (number >= total) return absl::OkStatus();
  return Unmet(
      condition,
      absl::StrFormat("is %d, which is less than %d%s", number, total,
                      total == condition.amount
                          ? ""
                          : ", the sum of the batch's conditions on it"));
}

// Without what replicas may add or drop while the value stays as it is: reset
// counter entries, and orphans in a document.
ObservedLeaf Significant(const ObservedToken& token, const Path& path,
                         ObservedLeaf leaf) {
  DropUnreachable(leaf.entries);
  const Type type = LeafTypeOf(token.object.type, path.bytes());
  if (!HasTallies(type)) return leaf;
  ObservedLeaf live;
  for (size_t i = 0; i < std::min(leaf.dots.size(), leaf.tallies.size()); ++i) {
    const Tally& tally = leaf.tallies[i];
    if (tally.fully_reset() && !StandsForText(type, tally)) continue;
    live.dots.push_back(leaf.dots[i]);
    if (!DOVETAIL_MUTANT("conditions: unchanged ignores tallies"))
      live.tallies.push_back(tally);
  }
  return live;
}

std::map<Path, ObservedLeaf> SignificantUnder(const Path& place,
                                              const ObservedToken& token) {
  std::map<Path, ObservedLeaf> leaves;
  for (const auto& [path, leaf] : token.leaves) {
    if (!path.HasPrefix(place)) continue;
    ObservedLeaf kept = Significant(token, path, leaf);
    if (!kept.dots.empty()) leaves.emplace(path, std::move(kept));
  }
  return leaves;
}

absl::Status CheckUnchanged(StateView& state, const Operation& condition,
                            uint64_t now_ms) {
  const ObservedToken& then = *condition.observed;
  ReadSpec spec = ReadOf(condition);
  spec.want_token = true;
  DOVETAIL_ASSIGN_OR_RETURN(const ParsedPath scope,
                            ParsePlace(then.object.type, then.scope.bytes()));
  spec.element = scope.element;
  DOVETAIL_ASSIGN_OR_RETURN(const ReadResult now, Query(state, spec, now_ms));
  bool is_partial = now.more;
  if (spec.object.type == Type::kJson) {
    DOVETAIL_RETURN_IF_ERROR(EntriesOf(then).status());
    DOVETAIL_ASSIGN_OR_RETURN(const Leaf* const entries, EntriesOf(*now.token));
    is_partial = HasOmittedRoot(*entries);
  }
  if (is_partial) {
    return absl::ResourceExhaustedError(
        absl::StrCat(TargetOf(condition),
                     " is too large to compare; the limit is ", kReplyBytesMax,
                     " bytes (kReplyBytesMax). Put the condition on one "
                     "field or element, or on a version counter"));
  }
  const Path& place = now.token->scope;
  if (SignificantUnder(place, then) == SignificantUnder(place, *now.token))
    return absl::OkStatus();
  return Unmet(condition, "has changed since it was read");
}

absl::Status CheckOne(StateView& state, const Operation& condition,
                      LowerBounds& bounds, uint64_t now_ms) {
  DOVETAIL_RETURN_IF_ERROR(Validate(condition));
  if (condition.verb == Verb::kRequireAbsent)
    return CheckAbsent(state, condition, now_ms);
  if (condition.verb == Verb::kRequireUnchanged)
    return CheckUnchanged(state, condition, now_ms);
  DOVETAIL_ASSIGN_OR_RETURN(const absl::int128 total, bounds.Add(condition));
  return CheckAtLeast(state, condition, total, now_ms);
}

}  // namespace

bool HasConditions(absl::Span<const Operation> operations) {
  return std::ranges::any_of(operations, IsCondition, &Operation::verb);
}

absl::Status CheckConditions(StateView& state,
                             absl::Span<const Operation> operations,
                             uint64_t now_ms) {
  LowerBounds bounds;
  uint32_t index = 0;
  for (const Operation& one : operations) {
    if (!IsCondition(one.verb)) continue;
    absl::Status holds = CheckOne(state, one, bounds, now_ms);
    if (IsConditionFailed(holds))
      return MarkConditionFailed(std::move(holds), index);
    DOVETAIL_RETURN_IF_ERROR(holds);
    ++index;
  }
  return absl::OkStatus();
}

std::optional<std::string> VersionOf(const ObservedToken& token) {
  for (const auto& [path, leaf] : token.leaves) {
    if (HasOmittedRoot(leaf.entries)) return std::nullopt;
  }
  return ObservedToken{token.object, token.scope,
                       SignificantUnder(token.scope, token)}
      .Encode();
}

absl::Status MarkConditionFailed(absl::Status status,
                                 std::optional<uint32_t> index) {
  // No temporary: Clang 19 and GCC 14 mangle Cord(std::string&&) differently.
  const std::string text = index ? absl::StrCat(*index) : "";
  status.SetPayload(kConditionFailedMark, absl::Cord(text));
  return status;
}

std::optional<uint32_t> FailedConditionOf(const absl::Status& status) {
  const auto mark = status.GetPayload(kConditionFailedMark);
  uint32_t index = 0;
  if (!mark || !absl::SimpleAtoi(std::string(*mark), &index))
    return std::nullopt;
  return index;
}

bool IsConditionFailed(const absl::Status& status) {
  return status.GetPayload(kConditionFailedMark).has_value();
}

}  // namespace dovetail::crdt
