// Admits a shard's writes by the free disk space.
//
// A commit holds the writes of many requests, and fails as a whole. So each
// write is admitted beforehand by its kind (SpaceUse), and the commit may use
// the reserve.
#ifndef DOVETAIL_REPLICA_SHARD_DISK_ROOM_H_
#define DOVETAIL_REPLICA_SHARD_DISK_ROOM_H_

#include <map>
#include <utility>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replica/ids.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

class DiskRoom {
 public:
  // `storage` must outlive it.
  DiskRoom(NodeId self, Storage& storage) : self_(self), storage_(storage) {}

  // Call after each commit, and once a second.
  void Refresh(absl::Duration now);
  void OnCommitFailed(const absl::Status& why, absl::Duration now);
  // As in Shard::HandleFullPeers.
  void SetFullPeers(std::map<NodeId, SpaceUse> peers) {
    full_peers_ = std::move(peers);
  }

  // If false, every check passes.
  bool is_short() const { return is_short_; }
  // Errors: ResourceExhausted.
  absl::Status Check(SpaceUse use, absl::Duration now) const;
  // The first kind of write that the node's disk admits.
  SpaceUse AdmittedAt(NodeId node) const;

 private:
  const NodeId self_;
  Storage& storage_;
  bool is_short_ = false;
  // After a commit found no room at all, nothing is admitted for a moment.
  absl::Status refusal_;
  absl::Duration refuses_until_ = -absl::InfiniteDuration();
  std::map<NodeId, SpaceUse> full_peers_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_DISK_ROOM_H_
