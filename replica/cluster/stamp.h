// When and where something in the cluster's configuration was changed: a total
// order in which a change comes after every change that its node had heard of.
#ifndef DOVETAIL_REPLICA_CLUSTER_STAMP_H_
#define DOVETAIL_REPLICA_CLUSTER_STAMP_H_

#include <algorithm>
#include <compare>
#include <cstdint>

#include "crdt/codec.h"
#include "replica/ids.h"

namespace dovetail::replica {

// Of epochs and stamps: far away, and one more is still a number.
inline constexpr uint64_t kCounterMax = uint64_t{1} << 62;
// A clock that is beyond this (the year 37,648) is not heeded: it would use up
// the counters.
inline constexpr uint64_t kWallMsMax = uint64_t{1} << 50;

struct Stamp {
  uint64_t counter = 0;
  NodeId node{};
  friend auto operator<=>(const Stamp&, const Stamp&) = default;
};

// The stamp of a register's next value: later than `last` whatever the clock
// says.
inline Stamp StampAfter(const Stamp& last, NodeId node, uint64_t wall_ms) {
  const uint64_t wall = wall_ms > kWallMsMax ? 0 : wall_ms;
  return {std::min(kCounterMax, std::max(wall, last.counter + 1)), node};
}

inline void AppendStamp(crdt::Writer& out, const Stamp& stamp) {
  out.Varint(stamp.counter);
  out.Fixed64(Index(stamp.node));
}

inline Stamp ReadStamp(crdt::Reader& in) {
  Stamp stamp;
  stamp.counter = in.Varint();
  stamp.node = NodeId{in.Fixed64()};
  return stamp;
}

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_STAMP_H_
