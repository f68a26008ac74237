// The time on a device whose own clock may be wrong: that clock, and what it
// was off by at the last contact. Times to live count from it, so a clock that
// is behind would have nodes remove what was just written.
//
// Nobody tells a device that its clock was set since then. All it knows is that
// the last contact is past:
//
//   the clock was far behind, and now shows a later time than that contact, or
//   it was ahead, and with its correction shows an earlier one
//       it was put right, and needs no correction
//   neither reading can be true, as after a start without a battery
//       time goes on from that contact
#ifndef DOVETAIL_REPLICA_EDGE_LEARNT_CLOCK_H_
#define DOVETAIL_REPLICA_EDGE_LEARNT_CLOCK_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

class LearntClock {
 public:
  // A clock that is off by less needs no correction.
  static constexpr absl::Duration kCloseEnough = absl::Seconds(1);
  // One that was behind by less is not taken for put right: the device may as
  // well have been offline for so long.
  static constexpr absl::Duration kFarBehind = absl::Hours(30 * 24);

  // `storage` must outlive it.
  explicit LearntClock(Storage& storage) : storage_(storage) {}
  // Errors: of the storage.
  absl::Status Open();

  // A node has said `time_ms` within `took` before the device's clock showed
  // `wall_ms`. 0, and what is no time, change nothing. Errors: of the storage;
  // it holds until the next start all the same.
  absl::Status Learn(uint64_t time_ms, absl::Duration took, uint64_t wall_ms);
  // The time when the device's clock shows `wall_ms`.
  uint64_t TimeAt(uint64_t wall_ms);
  // A clock that is so far behind was probably reset at a boot, and then misses
  // the time for which the device was off.
  bool MayHaveStopped(uint64_t wall_ms) {
    return absl::Milliseconds(TimeAt(wall_ms)) >
           absl::Milliseconds(wall_ms) + kFarBehind;
  }

 private:
  Storage& storage_;
  // Of the same moment; 0: there was no contact yet.
  int64_t contact_ms_ = 0;
  int64_t contact_wall_ms_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_LEARNT_CLOCK_H_
