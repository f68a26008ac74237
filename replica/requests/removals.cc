#include "replica/requests/removals.h"

#include <algorithm>
#include <variant>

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
  switch (operation.verb) {
    case crdt::Verb::kAdd:
    case crdt::Verb::kWrite:
    case crdt::Verb::kWriteBlind:
      return false;
    case crdt::Verb::kEnable:
      return operation.target_type() == crdt::Type::kDisableFlag;
    case crdt::Verb::kDisable:
      return operation.target_type() == crdt::Type::kEnableFlag;
    case crdt::Verb::kExpireIn:
    case crdt::Verb::kExpireAt:
    case crdt::Verb::kRemove:
    case crdt::Verb::kClear:
    case crdt::Verb::kReset:
    case crdt::Verb::kRemoveField:
    case crdt::Verb::kDelete:
    case crdt::Verb::kPersist:
      break;
  }
  return true;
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
