#include "replica/edge/lifetimes.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>

#include "crdt/check.h"
#include "replica/partition/default_ttl.h"

namespace dovetail::replica {
namespace {

uint64_t OrNever(uint64_t expires_ms) {
  return expires_ms == 0 ? Lifetime::kNever : expires_ms;
}

}  // namespace

absl::StatusOr<bool> BeginLifetimes(ObjectRows& rows, const DefaultTtls& ttls,
                                    const std::vector<bool>& not_observed,
                                    PendingWrite& write) {
  std::vector<crdt::Operation>& operations = write.operations;
  const size_t given = operations.size();
  const std::vector<size_t> candidates =
      ttls.empty() ? std::vector<size_t>()
                   : DefaultTtlCandidates(operations, not_observed);
  std::map<crdt::ObjectId, Lifetime> lifetimes;
  for (uint32_t i = 0; i < given; ++i) {
    const crdt::Operation& one = operations[i];
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring before,
                              rows.ExpiryOf(one.object));
    const Lifetime found{
        .operation = i,
        .before_ms = before.exists() ? OrNever(before.expires_ms()) : 0};
    Lifetime& lifetime = lifetimes.try_emplace(one.object, found).first->second;
    if (ReplacesTime(one) || crdt::RemovesObject(one)) lifetime.before_ms = 0;
    const auto ttl = ttls.find(one.object.bucket);
    // A full batch leaves the default to the coordinator.
    if (ttl != ttls.end() && operations.size() < crdt::kOperationsPerBatchMax &&
        std::ranges::binary_search(candidates, size_t{i}) &&
        (!before.exists() || ReplacesTime(one))) {
      lifetime.operation = static_cast<uint32_t>(operations.size());
      lifetime.is_default = true;
      crdt::Operation expire;
      expire.object = one.object;
      expire.verb = crdt::Verb::kExpireAt;
      expire.amount = static_cast<int64_t>(
          std::min(write.id.stamp.wall_ms + ttl->second, Lifetime::kNever));
      operations.push_back(std::move(expire));
    }
  }
  for (const auto& [object, lifetime] : lifetimes)
    write.lifetimes.push_back(lifetime);
  return operations.size() > given;
}

absl::Status FinishLifetimes(ObjectRows& rows, PendingWrite& write) {
  for (Lifetime& one : write.lifetimes) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const ObjectRows::Expiring after,
        rows.ExpiryOf(write.operations[one.operation].object));
    one.after_ms = OrNever(after.expires_ms());
  }
  std::erase_if(write.lifetimes, [](const Lifetime& one) {
    return !one.is_default && OrNever(one.before_ms) == Lifetime::kNever &&
           one.after_ms == Lifetime::kNever;
  });
  return absl::OkStatus();
}

}  // namespace dovetail::replica
