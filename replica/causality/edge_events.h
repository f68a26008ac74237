// The ranges in which an edge numbers its events (edge/mirror.h).
#ifndef DOVETAIL_REPLICA_CAUSALITY_EDGE_EVENTS_H_
#define DOVETAIL_REPLICA_CAUSALITY_EDGE_EVENTS_H_

#include <cstdint>

namespace dovetail::replica {

// Each guessed partition has room for so many events of one start.
inline constexpr int kGuessedRangeBits = 40;

// Of two events of one session. False if their order is unknown.
constexpr bool IsEarlierEvent(uint64_t a, uint64_t b) {
  return a >> kGuessedRangeBits == b >> kGuessedRangeBits && a < b;
}

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CAUSALITY_EDGE_EVENTS_H_
