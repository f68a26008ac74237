#include "replica/store/removals.h"

#include <algorithm>
#include <variant>

#include "crdt/json/mutators.h"
#include "replica/hash.h"

namespace dovetail::replica {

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
  // An intent record is small, and its batch has been admitted by its own kind.
  const auto uses_reserve = [](const crdt::Operation& it) {
    return IsRemoval(it) || it.object.bucket == kIntentBucket;
  };
  return std::ranges::all_of(operations, uses_reserve) ? SpaceUse::kRemoval
                                                       : SpaceUse::kNewData;
}

SpaceUse SpaceUseOf(const crdt::Delta& delta) {
  const auto uses_reserve = [](const crdt::DeltaLeaf& it) {
    return !crdt::AddsValue(it) || it.object.bucket == kIntentBucket;
  };
  return std::ranges::all_of(delta.leaves, uses_reserve) ? SpaceUse::kRemoval
                                                         : SpaceUse::kNewData;
}

}  // namespace dovetail::replica
