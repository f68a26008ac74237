// The own writes of a device, laid over the leaves that a node sends. A leaf
// becomes what that node would hold if it had them, so an edit never vanishes
// because an owner lags.
//
// A write is laid over from its making until an answer has shown it. The index
// from leaves to these writes is in memory, and is made from the log when an
// answer needs it: a local write pays nothing for it.
#ifndef DOVETAIL_REPLICA_EDGE_OVERLAY_H_
#define DOVETAIL_REPLICA_EDGE_OVERLAY_H_

#include <cstdint>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/delta.h"
#include "crdt/event_set.h"
#include "replica/edge/pending.h"
#include "replica/protocol/follow_message.h"

namespace dovetail::replica {

// What `write` is at every node. Errors: DataLoss.
absl::StatusOr<crdt::Delta> DeltaOf(const PendingWrite& write);

class Overlay {
 public:
  // `log` must outlive it.
  explicit Overlay(PendingLog& log) : log_(log) {}

  // Indexes some more of the log; true if that was the rest.
  absl::StatusOr<bool> CatchUp();
  // Requires: CatchUp has returned true, and nothing was written since.
  // `applied` are the events of the owner that sent `leaf`, and list those of
  // Writers().
  absl::Status Lay(const crdt::ObjectId& object, const crdt::EventSet& applied,
                   FollowedLeaf& leaf);
  // The same for a leaf that no owner is asked about: pending writes alone.
  absl::Status LayPending(const crdt::ObjectId& object, FollowedLeaf& leaf);

  // Of the indexed writes that are laid over that leaf.
  std::vector<uint64_t> PlacesAt(const crdt::ObjectId& object,
                                 const crdt::Path& path) const;
  // Those of the indexed writes that are laid over, and the latest. Ascending.
  std::vector<crdt::ActorId> Writers() const;

  // The write at `place` is no longer laid over.
  void Lift(uint64_t place, const crdt::Delta& delta);
  // Neither is one that the log has lost; the index keeps its place in vain.
  void Forget(uint64_t place) { built_.erase(place); }
  // Gives its memory back; CatchUp begins anew.
  void Clear();

 private:
  absl::Status LayOver(const crdt::ObjectId& object,
                       const crdt::EventSet* applied, FollowedLeaf& leaf);

  PendingLog& log_;
  uint64_t indexed_until_ = 0;  // a place
  // (hash of a leaf, place of a write) → its first event
  absl::btree_map<std::pair<uint64_t, uint64_t>, crdt::Dot> index_;
  // Of those that are part of a large reset: the entries that it spans.
  std::map<std::pair<uint64_t, uint64_t>, crdt::DotSpan> spans_;
  std::map<crdt::ActorId, size_t> writers_;  // how often each is in `index_`
  std::optional<crdt::ActorId> latest_writer_;
  // By place, of late: one write may have a thousand leaves.
  std::map<uint64_t, crdt::Delta> built_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_OVERLAY_H_
