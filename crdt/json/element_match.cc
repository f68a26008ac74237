#include "crdt/json/element_match.h"

#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/match.h"
#include "absl/types/span.h"
#include "crdt/check.h"
#include "crdt/hooks.h"

namespace dovetail::crdt {
namespace {

using Fate = ElementMatch::Fate;
// Elements with equal symbols can be matched.
using Symbols = std::vector<size_t>;
// An index of the stored array and one of the edited array.
using IndexPair = std::pair<size_t, size_t>;

// The edit distances between the suffixes of two sequences, near the diagonal.
class DistanceBand {
 public:
  DistanceBand(absl::Span<const size_t> from, absl::Span<const size_t> to)
      : from_(from),
        to_(to),
        left_(kSlack + from.size() - std::min(from.size(), to.size())),
        width_(left_ + 1 + kSlack + to.size() -
               std::min(from.size(), to.size())) {}

  // Keeps the cost linear: a node runs this for `update`.
  bool IsAffordable() const {
    constexpr size_t kCellsPerElementMax = 128;
    return from_.size() * width_ <=
           kCellsPerElementMax * (from_.size() + to_.size());
  }

  // The equal pairs of a shortest edit script. Of several such scripts it takes
  // the one that keeps the indexes longest, because appends are common.
  std::vector<IndexPair> Align() {
    cells_.resize((from_.size() + 1) * width_);
    for (size_t i = from_.size() + 1; i-- > 0;) {
      const size_t end = std::min(to_.size() + 1, i + width_ - left_);
      for (size_t j = end; j-- > i - std::min(i, left_);) {
        const bool is_end = i == from_.size() && j == to_.size();
        cells_[i * width_ + j + left_ - i] =
            is_end ? 0
                   : std::min(
                         {Diagonal(i, j), At(i + 1, j) + 1, At(i, j + 1) + 1});
      }
    }
    std::vector<IndexPair> pairs;
    for (size_t i = 0, j = 0; i < from_.size() && j < to_.size();) {
      if (At(i, j) != Diagonal(i, j)) {
        ++(At(i, j) == At(i + 1, j) + 1 ? i : j);
        continue;
      }
      if (from_[i] == to_[j]) pairs.emplace_back(i, j);
      ++i;
      ++j;
    }
    return pairs;
  }

 private:
  static constexpr size_t kSlack = 16;
  static constexpr uint32_t kUnreachable = UINT32_MAX / 2;

  uint32_t At(size_t i, size_t j) const {
    const bool is_inside = i <= from_.size() && j <= to_.size() &&
                           j + left_ >= i && j + left_ - i < width_;
    return is_inside ? cells_[i * width_ + j + left_ - i] : kUnreachable;
  }
  uint32_t Diagonal(size_t i, size_t j) const {
    if (i == from_.size() || j == to_.size()) return kUnreachable;
    return At(i + 1, j + 1) + (from_[i] == to_[j] ? 0 : 1);
  }

  const absl::Span<const size_t> from_;
  const absl::Span<const size_t> to_;
  const size_t left_;  // how far the band reaches below the diagonal
  const size_t width_;
  std::vector<uint32_t> cells_;
};

std::vector<IndexPair> EqualAtTheirIndexes(const Symbols& from,
                                           const Symbols& to) {
  std::vector<IndexPair> pairs;
  for (size_t i = 0; i < from.size(); ++i) {
    if (from[i] == to[i]) pairs.emplace_back(i, i);
  }
  return pairs;
}

std::vector<IndexPair> EqualInShortestScript(absl::Span<const size_t> from,
                                             absl::Span<const size_t> to) {
  std::vector<IndexPair> pairs;
  size_t prefix = 0;
  for (; !from.empty() && !to.empty() && from[0] == to[0]; ++prefix) {
    pairs.emplace_back(prefix, prefix);
    from.remove_prefix(1);
    to.remove_prefix(1);
  }
  while (!from.empty() && !to.empty() && from.back() == to.back()) {
    from.remove_suffix(1);
    to.remove_suffix(1);
    pairs.emplace_back(prefix + from.size(), prefix + to.size());
  }
  if (DistanceBand band(from, to); band.IsAffordable()) {
    for (const auto& [i, j] : band.Align())
      pairs.emplace_back(prefix + i, prefix + j);
  }
  return pairs;
}

// A number, a boolean or null.
bool IsOftenRepeated(const JsonValue& value) {
  return value.shape == JsonValue::Shape::kScalar &&
         !absl::StartsWith(value.text, "\"");
}

class ElementMatcher {
 public:
  ElementMatcher(size_t stored_size, const JsonValue& edited)
      : edited_(edited),
        match_{std::vector(stored_size, Fate::kRemoved),
               std::vector<ElementMatch::Element>(edited.children.size())},
        stored_keys_(stored_size),
        edited_keys_(edited.children.size()) {
    for (size_t i = 0; i < edited.children.size(); ++i) {
      const auto origin = static_cast<size_t>(edited.children[i].origin);
      if (origin < stored_size && IsFree(origin)) {
        Pair(origin, i);
      } else {
        edited_keys_[i] = ElementKeys::Of(edited.children[i]);
        needs_keys_ = true;
      }
    }
  }

  absl::StatusOr<ElementMatch> Run(
      absl::FunctionRef<absl::StatusOr<ElementKeys>(size_t)> keys_of) && {
    for (size_t i = 0; needs_keys_ && i < stored_keys_.size(); ++i) {
      if (!IsFree(i)) continue;
      DOVETAIL_ASSIGN_OR_RETURN(stored_keys_[i], keys_of(i));
    }
    PairInOrder(&ElementKeys::id);
    if (DOVETAIL_MUTANT("json: elements are matched by their order")) {
      for (auto* some : {&stored_keys_, &edited_keys_})
        std::ranges::fill(*some, ElementKeys{"", "any"});
    }
    const bool keeps_indexes = PairAligned();
    ElementMatch aligned = match_;
    PairInOrder(&ElementKeys::value);
    KeepIncreasing();
    FindPredecessors();
    if (keeps_indexes && AreAssignmentsAsLikely(aligned)) {
      match_ = std::move(aligned);
      FindPredecessors();
    }
    return std::move(match_);
  }

 private:
  // Whether assigning the elements that `aligned` lacks takes no more edits
  // than the present match, which has only added pairs that may be equal by
  // chance.
  bool AreAssignmentsAsLikely(const ElementMatch& aligned) const {
    size_t assignments = 0;
    size_t edits = 0;
    for (size_t i = 0; i < match_.edited.size(); ++i) {
      if (aligned.edited[i].origin) continue;
      const ElementMatch::Element& element = match_.edited[i];
      // Two neighbours are unlikely to be equal by chance. Moves stay moves,
      // because concurrent swaps would otherwise duplicate values.
      const bool follows_pair =
          i > 0 && match_.edited[i - 1].origin && !aligned.edited[i - 1].origin;
      if (element.origin && (follows_pair || !IsUnmoved(i) ||
                             !IsOftenRepeated(edited_.children[i])))
        return false;
      ++assignments;
      edits += match_.stored[i] == Fate::kUnmoved ? 0 : 1;
      edits += element.origin || element.is_assigned ? 0 : 1;
    }
    return assignments <= edits;
  }

  bool IsFree(size_t origin) const {
    return match_.stored[origin] == Fate::kRemoved;
  }
  bool IsUnmoved(size_t index) const {
    const std::optional<size_t>& origin = match_.edited[index].origin;
    return origin && match_.stored[*origin] == Fate::kUnmoved;
  }
  void Pair(size_t origin, size_t index) {
    match_.edited[index].origin = origin;
    match_.stored[origin] = Fate::kMoved;
  }

  void PairInOrder(std::string ElementKeys::* key) {
    std::map<absl::string_view, std::vector<size_t>> unpaired;
    for (size_t i = stored_keys_.size(); i-- > 0;) {
      if (IsFree(i) && !(stored_keys_[i].*key).empty())
        unpaired[stored_keys_[i].*key].push_back(i);
    }
    for (size_t i = 0; i < edited_keys_.size(); ++i) {
      if (match_.edited[i].origin) continue;
      const auto equal = unpaired.find(edited_keys_[i].*key);
      if (equal == unpaired.end() || equal->second.empty()) continue;
      Pair(equal->second.back(), i);
      equal->second.pop_back();
    }
  }

  // Returns whether each pair has the same index in both arrays.
  bool PairAligned() {
    // A pair has its stored index as its symbol, and values follow those.
    std::map<absl::string_view, size_t> values;
    const auto symbol_of = [&](const ElementKeys& keys) {
      return values.try_emplace(keys.value, stored_keys_.size() + values.size())
          .first->second;
    };
    Symbols from;
    for (size_t i = 0; i < stored_keys_.size(); ++i)
      from.push_back(IsFree(i) ? symbol_of(stored_keys_[i]) : i);
    Symbols to;
    bool keeps_indexes = stored_keys_.size() == edited_keys_.size();
    for (size_t i = 0; i < edited_keys_.size(); ++i) {
      const std::optional<size_t>& origin = match_.edited[i].origin;
      to.push_back(origin ? *origin : symbol_of(edited_keys_[i]));
      keeps_indexes = keeps_indexes && origin.value_or(i) == i;
    }
    for (const auto& [origin, index] : keeps_indexes
                                           ? EqualAtTheirIndexes(from, to)
                                           : EqualInShortestScript(from, to)) {
      Pair(origin, index);
      match_.stored[origin] = Fate::kUnmoved;
    }
    return keeps_indexes;
  }

  // Calls `visit` for each gap between unmoved elements, with the indexes at
  // which it begins and ends in both arrays.
  template <class Visit>
  void ForEachGap(Visit visit) {
    IndexPair begin;
    for (size_t i = 0; i < match_.edited.size(); ++i) {
      if (!IsUnmoved(i)) continue;
      const IndexPair end(match_.edited[i].origin.value_or(0), i);
      visit(begin, end);
      begin = {end.first + 1, i + 1};
    }
    visit(begin, IndexPair(match_.stored.size(), match_.edited.size()));
  }

  // In each gap, a longest increasing subsequence of its pairs stays too.
  void KeepIncreasing() {
    std::vector<size_t> previous(match_.stored.size(), SIZE_MAX);
    ForEachGap([&](IndexPair begin, IndexPair end) {
      std::vector<size_t> ends;  // of the best subsequence of each length
      for (size_t i = begin.second; i < end.second; ++i) {
        const size_t origin = match_.edited[i].origin.value_or(SIZE_MAX);
        if (origin < begin.first || origin >= end.first) continue;
        const auto at = std::ranges::lower_bound(ends, origin);
        if (at != ends.begin()) previous[origin] = at[-1];
        at == ends.end() ? ends.push_back(origin) : void(*at = origin);
      }
      for (size_t i = ends.empty() ? SIZE_MAX : ends.back(); i != SIZE_MAX;
           i = previous[i])
        match_.stored[i] = Fate::kUnmoved;
    });
  }

  void FindPredecessors() {
    ForEachGap([&](IndexPair begin, IndexPair end) {
      const bool keeps_size =
          end.first - begin.first == end.second - begin.second;
      for (auto [origin, i] = begin; origin < end.first && i < end.second;
           ++origin, ++i) {
        ElementMatch::Element& element = match_.edited[i];
        element.predecessor = origin;
        element.is_assigned = keeps_size && !element.origin && IsFree(origin);
      }
    });
  }

  const JsonValue& edited_;
  ElementMatch match_;
  // Empty for elements that are matched by identity.
  std::vector<ElementKeys> stored_keys_;
  std::vector<ElementKeys> edited_keys_;
  bool needs_keys_ = false;
};

}  // namespace

ElementKeys ElementKeys::Of(const JsonValue& element) {
  const JsonValue* const id = element.Find("id");
  return {id == nullptr || id->is_null() ? "" : MatchKeyOf(*id),
          MatchKeyOf(element)};
}

absl::StatusOr<ElementMatch> MatchElements(
    size_t stored_size,
    absl::FunctionRef<absl::StatusOr<ElementKeys>(size_t)> stored_keys,
    const JsonValue& edited) {
  return ElementMatcher(stored_size, edited).Run(stored_keys);
}

}  // namespace dovetail::crdt
