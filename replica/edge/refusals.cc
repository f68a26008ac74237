#include "replica/edge/refusals.h"

#include <algorithm>
#include <variant>
#include <vector>

#include "replica/edge/overlay.h"
#include "replica/hash.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

// Nothing depends on a damaged write, which the node will report.
std::vector<crdt::DeltaLeaf> LeavesOf(const PendingWrite& write) {
  return DeltaOf(write).value_or(crdt::Delta()).leaves;
}

bool CarriesTotal(const crdt::DeltaLeaf& leaf) {
  return !leaf.path.IsExpiry() &&
         std::ranges::any_of(leaf.store.entries(), [&](const auto& entry) {
           return leaf.object.type == crdt::Type::kHll ||
                  std::holds_alternative<crdt::Tally>(entry.second);
         });
}

std::pair<uint64_t, uint64_t> NameOfLeaf(const crdt::DeltaLeaf& leaf) {
  const Hash128 hash = HashBytes(IndexKey(leaf.object) + leaf.path.bytes());
  return {hash.high, hash.low};
}

}  // namespace

void Refusals::Add(const PendingWrite& write) {
  for (const crdt::DeltaLeaf& leaf : LeavesOf(write)) {
    if (CarriesTotal(leaf)) totals_.insert(NameOfLeaf(leaf));
    if (!absl::IsResourceExhausted(write.refusal)) continue;
    for (const crdt::Dot dot : leaf.store.Dots()) over_limit_.insert(dot);
  }
}

bool Refusals::Blocks(const PendingWrite& write) const {
  return !totals_.empty() &&
         std::ranges::any_of(LeavesOf(write), [this](const auto& leaf) {
           return CarriesTotal(leaf) && totals_.contains(NameOfLeaf(leaf));
         });
}

bool Refusals::IsRemedy(const PendingWrite& write) const {
  return !over_limit_.empty() &&
         std::ranges::any_of(LeavesOf(write), [this](const auto& leaf) {
           return std::ranges::any_of(leaf.superseded, [this](crdt::Dot dot) {
             return over_limit_.contains(dot);
           });
         });
}

}  // namespace dovetail::replica
