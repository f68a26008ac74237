#include "replica/shard/shard_core.h"

#include <algorithm>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/hooks.h"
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

absl::Status ShardCore::RoomToStandIn(PartitionId partition) const {
  if (IsOwner(partition) || Get(partition).tenure()) return absl::OkStatus();
  const uint64_t bytes = HintBytes();
  if (bytes < options.hint_bytes_max &&
      !DOVETAIL_BUGGIFY("hints: no room to stand in")) {
    return absl::OkStatus();
  }
  DOVETAIL_MARK("hints: no room");
  return absl::ResourceExhaustedError(absl::StrCat(
      "this node does not own partition ", Index(partition),
      " and already stores ", bytes, " bytes of hints; the limit is ",
      options.hint_bytes_max, " (hint_bytes_max)"));
}

uint64_t ShardCore::HintBytes() const {
  uint64_t bytes = 0;
  for (const auto& partition : partitions) {
    if (IsOwner(partition->id()) || partition->tenure()) continue;
    bytes += partition->log().bytes();
  }
  return bytes;
}

bool ShardCore::AnotherHasMoreRoom(NodeId node, PartitionId partition) const {
  const SpaceUse admitted = disk.AdmittedAt(node);
  return admitted != SpaceUse::kNewData &&
         std::ranges::any_of(placement.Owners(partition), [&](NodeId owner) {
           return peers.IsUp(owner) &&
                  quorum.IsProbablyWhole(owner, partition) &&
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
