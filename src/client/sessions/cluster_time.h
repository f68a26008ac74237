// The cluster's time as a client knows it. An exactly-once session turns TTLs
// into expiry times itself, so by a clock that is behind, its objects would
// expire early, or on arrival.
#ifndef DOVETAIL_SRC_CLIENT_SESSIONS_CLUSTER_TIME_H_
#define DOVETAIL_SRC_CLIENT_SESSIONS_CLUSTER_TIME_H_

#include <optional>

#include "absl/time/time.h"

namespace dovetail::internal {

class ClusterTime {
 public:
  // This machine's clocks at one moment.
  struct Local {
    absl::Time wall;
    absl::Duration steady;
  };

  // Limits the drift between this machine's steady clock and the cluster.
  static constexpr absl::Duration kReadingLifetime = absl::Minutes(1);
  // If the local clocks move apart by more, the wall clock was set or the
  // machine was suspended, which stops the steady clock.
  static constexpr absl::Duration kJumpMax = absl::Milliseconds(100);

  // A node reported `time` between `asked_at`, by the steady clock, and `now`.
  // Unless other nodes have `confirmed` it, it serves until a better one comes.
  void Learn(absl::Time time, absl::Duration asked_at, const Local& now,
             bool confirmed = true);
  bool NeedsReading(const Local& now) const;
  // The local wall clock, if the last reading allows that it is right.
  absl::Time At(const Local& now) const;

 private:
  struct Reading {
    absl::Time time;
    absl::Duration round_trip;
    Local received;
    bool confirmed;
  };
  bool HasJumped(const Local& now) const;

  std::optional<Reading> reading_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_SESSIONS_CLUSTER_TIME_H_
