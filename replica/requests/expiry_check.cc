#include "replica/requests/expiry_check.h"

#include <algorithm>
#include <cstdint>

#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "replica/partition/default_ttl.h"
#include "replica/partition/write_times.h"
#include "replica/requests/bucket_defaults.h"
#include "replica/shard/request_owner.h"

namespace dovetail::replica {

const crdt::ObjectId* FindPassedExpiry(Partition& partition,
                                       const WriteRequest& write) {
  const uint64_t now_ms = write.expiry.now_ms;
  if (write.offline) {
    for (const Lifetime& one : write.offline->lifetimes) {
      if (one.HasPassed(now_ms)) return &write.operations[one.operation].object;
    }
  }
  const crdt::ObjectId* previous = nullptr;
  for (const crdt::Operation& one : write.operations) {
    if (previous != nullptr && *previous == one.object) continue;
    previous = &one.object;
    if (!write.id && ReplacesObject(one)) continue;
    if (!partition.state().May(Use::kHold)) return nullptr;
    // The write itself meets an error again, and reports it.
    const auto here = partition.rows().objects().ExpiryOf(one.object);
    if (here.ok() &&
        (here->HasExpired(now_ms) ||
         (write.offline && crdt::HasExpired(here->due_ms(), now_ms))))
      return &one.object;
  }
  return nullptr;
}

IfExpired WithoutMajority(const ShardCore& core, const WriteRequest& write,
                          const RequestOptions& options) {
  if (write.IsConditional()) return IfExpired::kRefuse;
  if (!write.offline) {
    const bool is_strict =
        core.quorum.IsStrict(options) &&
        !DOVETAIL_MUTANT("ttl: a strict write revives values");
    return is_strict ? IfExpired::kRefuse : IfExpired::kRevive;
  }
  // An edge asks for strict quorums only to learn when its write is safe.
  const auto is_strict = [&core](const crdt::Operation& one) {
    return core.quorum.IsStrict(DefaultsOf(core, one.object.bucket));
  };
  if (std::ranges::any_of(write.operations, is_strict))
    return IfExpired::kRefuse;
  return IfExpired::kIgnore;
}

absl::Status PrepareExpiry(Partition& partition, RequestId id,
                           std::vector<crdt::Operation>& operations,
                           ExpiryClock& clock) {
  if (OwnerOf(id) == RequestOwner::kReaper) {
    clock.only_expired = operations.front().verb == crdt::Verb::kDelete;
    if (!clock.only_expired) clock = {};
    return absl::OkStatus();
  }
  if (std::ranges::count(operations, crdt::Verb::kExpireAt,
                         &crdt::Operation::verb) == 0)
    return absl::OkStatus();
  if (!partition.state().May(Use::kMint)) return absl::OkStatus();  // it fails
  absl::Status status =
      CoverObservedWrites(partition.rows().objects(), operations);
  partition.Note(status);
  return status;
}

}  // namespace dovetail::replica
