#include "replica/edge/refusals.h"

#include <algorithm>
#include <variant>
#include <vector>

#include "crdt/json/collect.h"
#include "crdt/json/edit.h"
#include "crdt/json/schema_violation.h"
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

template <class Entries>
bool HasAny(const Entries& entries, const crdt::DeltaLeaf& leaf,
            const std::vector<crdt::Dot>& dots) {
  const uint64_t hash = NameOfLeaf(leaf).second;
  return std::ranges::any_of(
      dots, [&](crdt::Dot dot) { return entries.contains({hash, dot}); });
}

}  // namespace

void Refusals::Add(const PendingWrite& write) {
  // Removing or replacing what encloses a value removes the value too.
  for (const crdt::Operation& one : write.operations) {
    if (one.verb != crdt::Verb::kEdit ||
        !absl::IsResourceExhausted(write.refusal))
      continue;
    const uint64_t document = NameOfLeaf({one.object, {}, {}, {}}).second;
    const auto edit =
        crdt::JsonEdit::Decode(one.value).value_or(crdt::JsonEdit());
    for (const crdt::JsonEdit::Target& target : edit.targets) {
      for (const crdt::Dot dot : target.lineage)
        over_limit_.emplace(document, dot);
    }
  }
  for (const crdt::DeltaLeaf& leaf : LeavesOf(write)) {
    const auto name = NameOfLeaf(leaf);
    if (CarriesTotal(leaf)) totals_.insert(name);
    if (crdt::IsDocument(leaf) && crdt::SchemaViolationOf(write.refusal))
      under_schema_.insert(name.second);
    for (const crdt::Leaf::Entry& entry : leaf.store.entries()) {
      if (absl::IsResourceExhausted(write.refusal))
        over_limit_.emplace(name.second, entry.first);
      if (!crdt::IsDocument(leaf)) continue;
      in_documents_.emplace(name.second, entry.first);
      if (crdt::JsonOf(entry).kind() == crdt::JsonKind::kIncrement)
        increments_.emplace(name.second, entry.first);
    }
  }
}

bool Refusals::CarriesTotalOfOne(const PendingWrite& write) const {
  if (totals_.empty() && increments_.empty()) return false;
  return std::ranges::any_of(LeavesOf(write), [this](const auto& leaf) {
    if (!crdt::IsDocument(leaf))
      return CarriesTotal(leaf) && totals_.contains(NameOfLeaf(leaf));
    return HasAny(increments_, leaf, leaf.superseded);
  });
}

bool Refusals::NeedsEntryOfOne(const PendingWrite& write) const {
  return !in_documents_.empty() &&
         std::ranges::any_of(LeavesOf(write), [this](const auto& leaf) {
           return crdt::IsDocument(leaf) &&
                  HasAny(in_documents_, leaf, crdt::MissingParents(leaf.store));
         });
}

bool Refusals::ReplacesInvalidEntry(const PendingWrite& write) const {
  return !under_schema_.empty() &&
         std::ranges::any_of(LeavesOf(write), [this](const auto& leaf) {
           return under_schema_.contains(NameOfLeaf(leaf).second) &&
                  HasAny(in_documents_, leaf, leaf.superseded);
         });
}

bool Refusals::IsBuiltOnBy(const PendingWrite& write) const {
  return CarriesTotalOfOne(write) || ReplacesInvalidEntry(write) ||
         NeedsEntryOfOne(write);
}

bool Refusals::Blocks(const PendingWrite& write) const {
  return CarriesTotalOfOne(write) || ReplacesInvalidEntry(write) ||
         (NeedsEntryOfOne(write) && !IsRemedy(write));
}

bool Refusals::IsRemedy(const PendingWrite& write) const {
  return !over_limit_.empty() &&
         std::ranges::any_of(LeavesOf(write), [this](const auto& leaf) {
           return HasAny(over_limit_, leaf, leaf.superseded);
         });
}

}  // namespace dovetail::replica
