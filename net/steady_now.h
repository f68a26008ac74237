// The clock that never goes back, as time since a fixed point.
#ifndef DOVETAIL_NET_STEADY_NOW_H_
#define DOVETAIL_NET_STEADY_NOW_H_

#include <chrono>

#include "absl/time/time.h"

namespace dovetail::net {

inline absl::Duration SteadyNow() {
  return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
}

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_STEADY_NOW_H_
