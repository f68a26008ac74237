#include "replica/shard/shard_core.h"

#include <algorithm>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replica/maybe.h"
#include "replica/retry_after.h"

namespace dovetail::replica {

void ShardCore::Reply(RequestId id, absl::Status error) {
  constexpr absl::Duration kFirst = absl::Seconds(1);
  if (IsOwnRequest(id)) return own_done.push_back(id);
  if (steady - opened < kFirst && absl::IsUnavailable(error) &&
      !MayHaveTakenEffect(error) && !RetryAfterOf(error)) {
    error = WithRetryAfter(std::move(error), absl::Milliseconds(100));
  }
  output.replies.push_back({id, std::move(error)});
}

void ShardCore::ReceiveStamps(const crdt::Leaf& leaf, Now now) {
  for (const auto& [dot, payload] : leaf.entries()) {
    const crdt::Stamped* const stamped = crdt::StampedIn(payload);
    if (stamped != nullptr && !clock.Receive(stamped->stamp, now.wall_ms)) {
      ++stats.clock_refusals;
    }
  }
}

bool ShardCore::AnotherHasMoreRoom(NodeId node, PartitionId partition) const {
  const SpaceUse admitted = disk.AdmittedAt(node);
  return admitted != SpaceUse::kNewData &&
         std::ranges::any_of(placement.Owners(partition), [&](NodeId owner) {
           return IsUp(owner) && IsProbablyWhole(owner, partition) &&
                  disk.AdmittedAt(owner) < admitted;
         });
}

}  // namespace dovetail::replica
