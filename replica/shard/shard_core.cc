#include "replica/shard/shard_core.h"

#include <algorithm>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replica/maybe.h"
#include "replica/retry_after.h"

namespace dovetail::replica {

void ShardCore::Reply(RequestId id, absl::Status error) {
  if (steady - opened < kConnectTime && absl::IsUnavailable(error) &&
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

absl::Duration ShardCore::RoundTripTo(NodeId node) const {
  constexpr absl::Duration kUnmeasured = absl::Milliseconds(300);
  if (const auto measured = peer_times.RoundTrip(node)) return *measured;
  return IsRemote(node) ? kUnmeasured : absl::ZeroDuration();
}

absl::Duration ShardCore::RoundTripToOwners(PartitionId partition) const {
  absl::Duration longest;
  for (const auto owners :
       {placement.Owners(partition), placement.Before(partition)}) {
    for (const NodeId owner : owners)
      longest = std::max(longest, RoundTripTo(owner));
  }
  return longest;
}

bool ShardCore::AnotherHasMoreRoom(NodeId node, PartitionId partition) const {
  const SpaceUse admitted = disk.AdmittedAt(node);
  return admitted != SpaceUse::kNewData &&
         std::ranges::any_of(placement.Owners(partition), [&](NodeId owner) {
           return IsUp(owner) && IsProbablyWhole(owner, partition) &&
                  disk.AdmittedAt(owner) < admitted;
         });
}

absl::Status ShardCore::ChooseIndexFor(ListRequest& request) const {
  if (!request.index) return absl::OkStatus();
  const auto is_built = [this](const IndexDefinition& index) {
    return unlisted->indexes().PercentOf(index.id()) == IndexBoard::kBuilt;
  };
  return ChooseIndex(indexes, is_built, request);
}

}  // namespace dovetail::replica
