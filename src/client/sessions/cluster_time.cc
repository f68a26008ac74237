#include "src/client/sessions/cluster_time.h"

#include <algorithm>

namespace dovetail::internal {

void ClusterTime::Learn(absl::Time time, absl::Duration asked_at,
                        const Local& now, bool confirmed) {
  if (!confirmed && reading_ && reading_->confirmed && !HasJumped(now)) return;
  reading_ = {time, now.steady - asked_at, now, confirmed};
}

bool ClusterTime::NeedsReading(const Local& now) const {
  return !reading_ || !reading_->confirmed || HasJumped(now) ||
         now.steady - reading_->received.steady > kReadingLifetime;
}

absl::Time ClusterTime::At(const Local& now) const {
  if (!reading_) return now.wall;
  const absl::Time earliest =
      reading_->time + (now.steady - reading_->received.steady);
  // After a suspension the reading is only a lower bound.
  if (HasJumped(now)) return std::max(now.wall, earliest);
  return std::clamp(now.wall, earliest, earliest + reading_->round_trip);
}

bool ClusterTime::HasJumped(const Local& now) const {
  const Local& then = reading_->received;
  return absl::AbsDuration((now.wall - then.wall) -
                           (now.steady - then.steady)) > kJumpMax;
}

}  // namespace dovetail::internal
