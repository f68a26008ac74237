#include "replica/commands/lease_times.h"

namespace dovetail::replica {

absl::Duration LeaseTimes::Extension(PartitionId partition) const {
  constexpr int kRoundTrips = 4;
  // Until that feature ends downgrades, a grantor may restart as a release that
  // waits out only home_lease.
  if (core_.placement.one_region() ||
      !core_.features.Has(Feature::kRegionalGaps))
    return absl::ZeroDuration();
  for (const NodeId owner : core_.OwnersAndBefore(partition)) {
    if (core_.IsUp(owner) && !core_.Supports(owner, Feature::kWideArea))
      return absl::ZeroDuration();
  }
  return std::min(kRoundTrips * core_.RoundTripToOwners(partition),
                  ExtensionMax());
}

absl::Duration LeaseTimes::EndOf(absl::Duration sent,
                                 absl::Duration extension) const {
  // The grantors count their promise by clocks of their own.
  constexpr double kLeasePart = 0.9;
  return sent + (core_.options.home_lease + extension) * kLeasePart;
}

absl::Duration LeaseTimes::InheritedUntil() const {
  return core_.opened + core_.options.home_lease +
         std::max(extension_max_at_start_, ExtensionMax());
}

absl::Duration LeaseTimes::ExtraWait(PartitionId partition) const {
  if (core_.placement.one_region()) return absl::ZeroDuration();
  return core_.AllowanceFor(partition) +
         std::max(Extension(partition), InheritedUntil() - core_.steady);
}

}  // namespace dovetail::replica
