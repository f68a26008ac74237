#include "crdt/types/counter.h"

#include <algorithm>
#include <limits>
#include <optional>

#include "absl/numeric/int128.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "crdt/wide_leaf.h"

namespace dovetail::crdt {
namespace {

// This writer's latest entry, the only one that it goes on with.
std::optional<std::pair<Dot, Tally>> OwnEntry(const DeltaBuilder& builder,
                                              const Leaf& leaf) {
  std::optional<std::pair<Dot, Tally>> own;
  for (const auto& [dot, payload] : leaf.entries()) {
    const auto* const tally = std::get_if<Tally>(&payload);
    if (tally == nullptr) continue;
    if (builder.Owns(dot) || DOVETAIL_MUTANT("counter: extends any entry")) {
      own.emplace(dot, *tally);
    }
  }
  return own;
}

// An entry that this batch has added to is all that its next addition needs,
// however many other writers the counter has.
absl::StatusOr<Leaf> ReadForAdding(DeltaBuilder& builder, const Path& path) {
  if (const Leaf* const written = builder.Written(path)) {
    const auto own = OwnEntry(builder, *written);
    if (own && !own->second.fully_reset()) return Leaf(own->first, own->second);
  }
  return builder.Read(path);
}

absl::Status Raise(uint64_t& total, uint64_t amount) {
  if (amount > kTallyMax || total > kTallyMax - amount) {
    return absl::ResourceExhaustedError(
        absl::StrCat("adding ", amount, " to this writer's total of ", total,
                     " exceeds the limit of ", kTallyMax, " (kTallyMax)"));
  }
  total += amount;
  return absl::OkStatus();
}

}  // namespace

absl::Status AddToCounter(DeltaBuilder& builder, const Path& path) {
  DOVETAIL_ASSIGN_OR_RETURN(const Leaf leaf, ReadForAdding(builder, path));
  const int64_t amount = builder.operation().amount;
  // Unsigned negation: the least int64 has no positive twin.
  const auto size = amount < 0 ? -static_cast<uint64_t>(amount)
                               : static_cast<uint64_t>(amount);
  const auto own = OwnEntry(builder, leaf);
  const bool extend = own && !own->second.fully_reset();
  Tally tally = extend ? own->second : Tally();
  DOVETAIL_RETURN_IF_ERROR(
      Raise(amount < 0 ? tally.subtracted : tally.added, size));
  if (extend) {
    builder.Emit(path, Leaf(own->first, tally), {});
  } else {
    DOVETAIL_MARK_IF("counter: an entry beside those of other writers",
                     !own && !leaf.empty());
    DOVETAIL_MARK_IF("counter: a new entry retires the reset one",
                     own.has_value());
    std::vector<Dot> retired;
    if (own) retired.push_back(own->first);
    builder.Emit(path, Leaf(builder.Mint(), tally), std::move(retired));
  }
  return absl::OkStatus();
}

size_t DotsToRemove(Type leaf_type, const ObservedLeaf& observed) {
  if (!HasTallies(leaf_type)) return observed.dots.size();
  return static_cast<size_t>(
      std::ranges::count_if(observed.tallies, [&](const Tally& tally) {
        return !tally.fully_reset() || StandsForText(leaf_type, tally);
      }));
}

Removal RemovalOf(const DeltaBuilder& builder, Type leaf_type,
                  const ObservedLeaf& observed) {
  if (!HasTallies(leaf_type)) return {Leaf(), observed.dots};
  DOVETAIL_CHECK(observed.dots.size() == observed.tallies.size());
  const bool by_token = builder.operation().observed.has_value();
  Leaf store;
  std::vector<Dot> retired;
  for (size_t i = 0; i < observed.dots.size(); ++i) {
    const Dot dot = observed.dots[i];
    Tally tally = observed.tallies[i];
    if (StandsForText(leaf_type, tally)) retired.push_back(dot);
    if (tally.fully_reset()) continue;
    if ((!by_token && builder.MayRetire(dot)) ||
        DOVETAIL_MUTANT("counter: a reset retires every entry")) {
      DOVETAIL_MARK_IF("counter: a reset retires its own entry",
                       builder.Owns(dot));
      retired.push_back(dot);
      continue;
    }
    DOVETAIL_MARK_IF("counter: a reset by token", by_token);
    tally.reset_added = tally.added;
    if (!DOVETAIL_MUTANT("counter: a reset forgets the subtractions")) {
      tally.reset_subtracted = tally.subtracted;
    }
    store.Append(dot, tally);
  }
  return {std::move(store), std::move(retired)};
}

std::vector<Dot> EntriesToRetire(const Leaf& leaf,
                                 absl::FunctionRef<bool(Dot)> may_retire) {
  std::vector<Dot> dots;
  for (const auto& [dot, payload] : leaf.entries()) {
    const auto* const tally = std::get_if<Tally>(&payload);
    if (tally != nullptr && tally->fully_reset() && may_retire(dot)) {
      dots.push_back(dot);
    }
  }
  return dots;
}

std::vector<Dot> ResetEntries(const Leaf& leaf) {
  return EntriesToRetire(leaf, [](Dot) { return true; });
}

absl::int128 SumOf(const Leaf& leaf) {
  const Total* const total = TotalOf(leaf);
  absl::int128 sum = total == nullptr ? 0 : SumOf(*total);
  for (const auto& [dot, payload] : leaf.entries()) {
    const auto* const tally = std::get_if<Tally>(&payload);
    if (tally == nullptr) continue;
    sum += absl::int128(tally->added) - absl::int128(tally->reset_added);
    sum -=
        absl::int128(tally->subtracted) - absl::int128(tally->reset_subtracted);
  }
  return sum;
}

int64_t CounterValue(const Leaf& leaf) {
  const absl::int128 least = std::numeric_limits<int64_t>::min();
  const absl::int128 greatest = std::numeric_limits<int64_t>::max();
  return static_cast<int64_t>(std::clamp(SumOf(leaf), least, greatest));
}

}  // namespace dovetail::crdt
