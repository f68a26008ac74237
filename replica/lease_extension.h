// How much longer than home_lease a Redis lease may last
// (commands/lease_times.h).
#ifndef DOVETAIL_REPLICA_LEASE_EXTENSION_H_
#define DOVETAIL_REPLICA_LEASE_EXTENSION_H_

#include "absl/time/time.h"
#include "replica/ownership/placement.h"

namespace dovetail::replica {

// Enough for round trips of 600 ms. Nodes must agree on it.
inline absl::Duration LeaseExtensionMax(const Placement& ring) {
  return ring.one_region() ? absl::ZeroDuration() : absl::Milliseconds(2500);
}

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_LEASE_EXTENSION_H_
