#include "replica/cluster/seen_stamps.h"

#include "absl/strings/str_cat.h"

namespace dovetail::replica {

absl::StatusOr<Stamp> SeenStamps::Next(NodeId node, uint64_t wall_ms) const {
  uint64_t counter = wall_ms > kWallMsMax ? 0 : wall_ms;
  for (const auto& [other, last] : last_) counter = std::max(counter, last + 1);
  counter = std::max<uint64_t>(counter, 1);
  if (counter > kCounterMax) {
    return absl::ResourceExhaustedError(
        "the configuration change counter is exhausted");
  }
  if (!last_.contains(node) && last_.size() >= kMembersMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "this part of the cluster configuration has been changed by ",
        last_.size(), " distinct nodes or node processes, which is the limit"));
  }
  return Stamp{counter, node};
}

void AppendSeen(crdt::Writer& out, const SeenStamps& seen) {
  out.Varint(seen.last_.size());
  for (const auto& [node, counter] : seen.last_) {
    out.Fixed64(Index(node));
    out.Varint(counter);
  }
}

SeenStamps ReadSeen(crdt::Reader& in) {
  SeenStamps seen;
  const size_t nodes = in.Count(8 + 1);
  if (nodes > kMembersMax) in.Fail("node count out of range");
  for (size_t i = 0; i < nodes && in.ok(); ++i) {
    const NodeId node{in.Fixed64()};
    if (i > 0 && node <= seen.last_.rbegin()->first) {
      in.Fail("nodes out of order");
    }
    const uint64_t counter = in.Varint();
    if (counter < 1 || counter > kCounterMax)
      in.Fail("change counter out of range");
    seen.last_[node] = counter;
  }
  return seen;
}

}  // namespace dovetail::replica
