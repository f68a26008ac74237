#include "replica/protocol/subscription.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/match.h"
#include "crdt/operation.h"
#include "replica/hash.h"

namespace dovetail::replica {

bool Subscription::Has(absl::string_view its_bucket,
                       absl::string_view key) const {
  return its_bucket == bucket && absl::StartsWith(key, prefix);
}

std::optional<PartitionId> Subscription::OnlyPartition(
    uint32_t partitions) const {
  if (!HasTag(prefix)) return std::nullopt;
  return PartitionOf(bucket, prefix, partitions);
}

absl::Status Validate(const Subscription& subscription) {
  const std::string& prefix = subscription.prefix;
  return crdt::ValidateTarget(
      {subscription.bucket, prefix.empty() ? "any" : prefix}, {});
}

SubscribedKeys::SubscribedKeys(std::vector<Subscription> subscriptions) {
  std::sort(subscriptions.begin(), subscriptions.end());
  for (Subscription& one : subscriptions) {
    if (!Has(one.bucket, one.prefix)) ranges_.push_back(std::move(one));
  }
}

bool SubscribedKeys::Has(absl::string_view bucket,
                         absl::string_view key) const {
  using Name = std::pair<absl::string_view, absl::string_view>;
  const auto after = std::partition_point(
      ranges_.begin(), ranges_.end(), [&](const Subscription& range) {
        return Name(range.bucket, range.prefix) <= Name(bucket, key);
      });
  return after != ranges_.begin() && std::prev(after)->Has(bucket, key);
}

}  // namespace dovetail::replica
