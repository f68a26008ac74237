#include "replica/requests/removals.h"

#include <algorithm>
#include <variant>

#include "crdt/json/mutators.h"

namespace dovetail::replica {
namespace {

bool OnlyRemoves(const crdt::DeltaLeaf& leaf) {
  if (leaf.path.IsExpiry()) return true;
  return std::ranges::all_of(leaf.store.entries(), [](const auto& entry) {
    if (const auto* tally = std::get_if<crdt::Tally>(&entry.second))
      return tally->fully_reset();
    const auto* mark = std::get_if<crdt::Polarity>(&entry.second);
    return mark != nullptr && *mark == crdt::Polarity::kRemoved;
  });
}

}  // namespace

bool IsRemoval(const crdt::Operation& operation) {
  using Effect = crdt::VerbTraits::Effect;
  if (operation.verb == crdt::Verb::kEnable)
    return operation.target_type() == crdt::Type::kDisableFlag;
  if (operation.verb == crdt::Verb::kDisable)
    return operation.target_type() == crdt::Type::kEnableFlag;
  if (crdt::IsPatchOrEdit(operation.verb))
    return crdt::OnlyRemovesJson(operation);
  const Effect effect = crdt::TraitsOf(operation.verb).effect;
  return effect != Effect::kAdds && effect != Effect::kReplaces;
}

SpaceUse SpaceUseOf(absl::Span<const crdt::Operation> operations) {
  return std::ranges::all_of(operations, IsRemoval) ? SpaceUse::kRemoval
                                                    : SpaceUse::kNewData;
}

SpaceUse SpaceUseOf(const crdt::Delta& delta) {
  return std::ranges::all_of(delta.leaves, OnlyRemoves) ? SpaceUse::kRemoval
                                                        : SpaceUse::kNewData;
}

}  // namespace dovetail::replica
