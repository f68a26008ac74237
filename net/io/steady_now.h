// The clock that never goes back, as time since a fixed point; and the other.
#ifndef DOVETAIL_NET_IO_STEADY_NOW_H_
#define DOVETAIL_NET_IO_STEADY_NOW_H_

#include <algorithm>
#include <chrono>
#include <cstdint>

#include "absl/time/time.h"

namespace dovetail::net {

inline absl::Duration SteadyNow() {
  return absl::FromChrono(std::chrono::steady_clock::now().time_since_epoch());
}

// Since 1970, and at least 1: 0 stands for no time.
inline uint64_t WallMs() {
  const auto wall = std::chrono::duration_cast<std::chrono::milliseconds>(
      std::chrono::system_clock::now().time_since_epoch());
  return static_cast<uint64_t>(std::max<int64_t>(wall.count(), 1));
}

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_STEADY_NOW_H_
