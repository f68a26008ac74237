// How long leases last (homes.h), and the timers that go with them.
//
// A lease must outlast three round trips, or it lapses between two commands of
// a remote client. So across regions a caller asks for an extension of
// home_lease. Measurements decide only what is asked for: each answer says what
// was promised, and a new process waits out the longest promise that its ring
// allows.
#ifndef DOVETAIL_REPLICA_COMMANDS_LEASE_TIMES_H_
#define DOVETAIL_REPLICA_COMMANDS_LEASE_TIMES_H_

#include <algorithm>

#include "absl/time/time.h"
#include "replica/commands/command_message.h"
#include "replica/ids.h"
#include "replica/lease_extension.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class LeaseTimes {
 public:
  // A call is sent again after so long, and then less and less often.
  static constexpr absl::Duration kCallAgainMin = absl::Milliseconds(25);
  static constexpr absl::Duration kCallAgainMax = absl::Milliseconds(100);

  explicit LeaseTimes(const ShardCore& core) : core_(core) {}

  // The most that this node grants under its ring.
  absl::Duration ExtensionMax() const {
    return LeaseExtensionMax(core_.placement);
  }
  // What it asks for.
  absl::Duration Extension(PartitionId partition) const;
  absl::Duration Length(PartitionId partition) const {
    return core_.options.home_lease + Extension(partition);
  }
  // How long a grant of a call that was `sent` lets this node serve.
  absl::Duration EndOf(absl::Duration sent, absl::Duration extension) const;
  // When the promises of this node's previous process have all run out.
  absl::Duration InheritedUntil() const;
  // What distance adds to the time that a command may wait for a leaseholder.
  absl::Duration ExtraWait(PartitionId partition) const;

  absl::Duration CallAgainAt(PartitionId partition,
                             absl::Duration pause) const {
    return core_.steady + std::max(kCallAgainMin, pause) +
           core_.peers.AllowanceFor(partition);
  }

  void OnPeerDown() { last_loss_ = core_.steady; }
  // Whether peers that are up have had the time to connect since the start.
  bool HadTimeToConnect() const {
    return core_.steady >=
           core_.opened + core_.options.home_alone_after + ExtensionMax();
  }
  // And since one was last lost.
  bool HadTimeToReconnect(PartitionId partition) const {
    return HadTimeToConnect() &&
           core_.steady >= last_loss_ + core_.options.home_alone_after +
                               Extension(partition);
  }

 private:
  const ShardCore& core_;
  const absl::Duration extension_max_at_start_ = ExtensionMax();
  absl::Duration last_loss_ = -absl::InfiniteDuration();
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_LEASE_TIMES_H_
