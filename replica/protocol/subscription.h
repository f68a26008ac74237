// The part of the data that a follower wants: keys of a bucket, by prefix.
#ifndef DOVETAIL_REPLICA_PROTOCOL_SUBSCRIPTION_H_
#define DOVETAIL_REPLICA_PROTOCOL_SUBSCRIPTION_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "replica/ids.h"

namespace dovetail::replica {

// Of one follower. All of them fit into a call, also with the longest keys.
inline constexpr size_t kSubscriptionsMax = 256;

struct Subscription {
  std::string bucket;
  std::string prefix;

  bool Has(absl::string_view its_bucket, absl::string_view key) const;
  // The one partition of all its keys, if the prefix contains a whole {tag}.
  std::optional<PartitionId> OnlyPartition(uint32_t partitions) const;
  bool Touches(PartitionId partition, uint32_t partitions) const {
    return OnlyPartition(partitions).value_or(partition) == partition;
  }
  friend auto operator<=>(const Subscription&, const Subscription&) = default;
};

// Errors: those of a bucket or key that no object can have.
absl::Status Validate(const Subscription& subscription);

// The keys of several subscriptions together.
class SubscribedKeys {
 public:
  SubscribedKeys() = default;
  explicit SubscribedKeys(std::vector<Subscription> subscriptions);

  // Cost: O(log subscriptions).
  bool Has(absl::string_view bucket, absl::string_view key) const;
  // In order of their keys; none contains another.
  const std::vector<Subscription>& ranges() const { return ranges_; }

 private:
  std::vector<Subscription> ranges_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PROTOCOL_SUBSCRIPTION_H_
