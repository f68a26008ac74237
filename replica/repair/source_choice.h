// Which peer a replica fetches from when several have what it lacks. The choice
// affects only cost and speed: every source is tried eventually.
#ifndef DOVETAIL_REPLICA_REPAIR_SOURCE_CHOICE_H_
#define DOVETAIL_REPLICA_REPAIR_SOURCE_CHOICE_H_

#include <cstdint>
#include <map>
#include <set>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "replica/ids.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class SourceChoice {
 public:
  // `core` must outlive it.
  explicit SourceChoice(const ShardCore& core) : core_(core) {}

  // Whether `peer` is in another region, and a complete owner in this one
  // `has_more` than this node. If transfers stall, that owner loses its
  // precedence.
  bool HasNearer(NodeId peer, PartitionId partition,
                 absl::FunctionRef<bool(NodeId)> has_more);
  // A part of some backlog has arrived.
  void OnProgress() { progress_at_ = core_.steady; }

  // --- Delta sync: one source at a time, so that a backlog comes once ---

  // Whether `peer` is, or now becomes, the partition's source.
  bool MayPullFrom(NodeId peer, PartitionId partition);
  // `more`: the source has more chunks.
  void OnChunk(NodeId from, PartitionId partition, bool more);
  bool IsStreamingFromAnother(NodeId peer, PartitionId partition) const;

  // --- Hash-tree repair ---

  // The nearest of `candidates`: by zone, region and round trip. Equally near
  // ones take turns, and one that was tried twice in vain comes after all the
  // others. Requires: there is one.
  NodeId Pick(PartitionId partition, absl::Span<const NodeId> candidates);
  // These are known to have what is missing, so they come before nearer ones.
  void Prefer(PartitionId partition, absl::Span<const NodeId> sources) {
    preferred_[partition] = {sources.begin(), sources.end()};
  }
  // The last one was not tried in vain.
  void OnServed(PartitionId partition) { attempts_.erase(partition); }

  void OnPeerDown(NodeId peer);
  void OnPlacement();

 private:
  struct Pull {
    NodeId from{};
    absl::Duration until;  // then another source may replace it
    absl::Duration streams_until = -absl::InfiniteDuration();
  };
  struct Precedence {
    absl::Duration since;
    bool is_lost = false;
  };

  absl::Duration PullDeadline(NodeId peer) const;
  bool IsInThisZone(NodeId node) const;

  const ShardCore& core_;
  std::map<PartitionId, Pull> pulls_;
  std::map<PartitionId, Precedence> precedence_;
  absl::Duration progress_at_ = -absl::InfiniteDuration();
  std::map<PartitionId, std::map<NodeId, uint64_t>> attempts_;
  std::map<PartitionId, std::set<NodeId>> preferred_;
  std::map<NodeId, uint64_t> last_pick_;
  uint64_t picks_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_SOURCE_CHOICE_H_
