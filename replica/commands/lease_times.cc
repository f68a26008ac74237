#include "replica/commands/lease_times.h"

namespace dovetail::replica {

absl::Duration LeaseTimes::Extension(PartitionId partition) const {
  constexpr int kRoundTrips = 4;
  if (core_.placement.one_region()) return absl::ZeroDuration();
  return std::min(kRoundTrips * core_.peers.RoundTripToOwners(partition),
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
  return core_.peers.AllowanceFor(partition) +
         std::max(Extension(partition), InheritedUntil() - core_.steady);
}

}  // namespace dovetail::replica
