#include "replica/requests/decommission_guard.h"

#include <algorithm>
#include <utility>

#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

bool HasIncrement(absl::Span<const crdt::Operation> operations) {
  return std::ranges::any_of(operations, [](const crdt::Operation& one) {
    return one.verb == crdt::Verb::kAdd && crdt::HasTallies(one.target_type());
  });
}

}  // namespace

bool DecommissionGuard::IsInRing() const {
  return core_.placement.Find(core_.identity.self) != nullptr;
}

void DecommissionGuard::OnPlacement() {
  const bool was_member = std::exchange(is_member_, IsInRing());
  has_left_ = !is_member_ && (was_member || has_left_);
  if ((was_member && is_member_) ||
      DOVETAIL_MUTANT("roll: a former member extends its entries"))
    return;
  for (const auto& partition : core_.partitions)
    partition->entries().Abandon(partition->last_minted().counter + 1);
}

absl::Status DecommissionGuard::AdmitAfterLeaving(
    PartitionId partition, absl::Span<const crdt::Operation> operations) const {
  const auto is_up = [this](NodeId owner) { return core_.IsUp(owner); };
  if (!HasIncrement(operations) ||
      std::ranges::any_of(core_.placement.Owners(partition), is_up) ||
      DOVETAIL_MUTANT("roll: an isolated former member increments"))
    return absl::OkStatus();
  return absl::UnavailableError(
      "this node has left the cluster and cannot reach an owner of the key, so "
      "send the increment to a member; nothing was written");
}

bool DecommissionGuard::MayBeDropped(
    PartitionId partition, absl::Span<const crdt::Operation> operations) const {
  // No entries are removed while a previous owner still hands the partition
  // off.
  return has_left_ && HasIncrement(operations) &&
         !core_.placement.OwnedBefore(core_.identity.self, partition) &&
         !DOVETAIL_MUTANT("roll: a dropped increment is acknowledged");
}

}  // namespace dovetail::replica
