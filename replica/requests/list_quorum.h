// Whether the pages that a listing has, or can still get, meet R for every
// partition.
//
// While partitions move, that takes R owners and R previous owners, or else R
// complete owners, because the previous ones then drop their copies.
#ifndef DOVETAIL_REPLICA_REQUESTS_LIST_QUORUM_H_
#define DOVETAIL_REPLICA_REQUESTS_LIST_QUORUM_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/requests/list_cover.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class ListQuorum {
 public:
  // `core` must outlive it. Errors: of RequiredOwners.
  static absl::StatusOr<ListQuorum> Resolve(const ShardCore& core,
                                            const RequestOptions& options,
                                            const ListRequest& request);

  // False for the partitions that cannot have a key with the prefix.
  bool Concerns(PartitionId partition) const {
    return only_.value_or(partition) == partition;
  }

  // Forgets all pages. A fenced listing also moves to the present ring.
  absl::Status Restart();
  // The arguments are as in ListAnswer.
  void NotePage(NodeId node, const RingStamp& ring,
                const std::vector<PartitionId>& unlisted,
                std::vector<PartitionId> complete);

  bool IsMetBy(const std::vector<NodeId>& nodes) const;
  // Adds to `nodes` until their pages would meet R.
  Cover Grow(std::vector<NodeId> nodes,
             absl::FunctionRef<bool(NodeId)> may_ask) const;

  // Sets the R of a read that decides about one object.
  void SetLevel(PartitionId partition, PresenceQuery& query) const;
  bool IsUnlisted(NodeId node, PartitionId partition) const {
    return unlisted_.contains({node, partition});
  }
  bool asks_all() const { return asks_all_; }
  bool fenced() const { return core_->quorum.IsFenced(options_); }
  // Peers::AllowanceFor the farthest node that it may ask.
  absl::Duration Allowance() const;

 private:
  struct PageState {
    RingStamp ring;
    std::vector<PartitionId> complete;
  };

  ListQuorum(const ShardCore& core, const RequestOptions& options)
      : core_(&core), options_(options) {}
  absl::Status ResolveLevel();
  std::vector<NodeId> MembersMissingFrom(
      const std::vector<NodeId>& nodes) const;
  bool HasBefore() const {
    return core_->placement.moves() && !before_.empty();
  }
  bool Counts(CoverOf whose, NodeId node, PartitionId partition) const;
  // before_, without the partitions for which `nodes` include R complete
  // owners.
  std::vector<uint32_t> StillRequiredBefore(const std::vector<NodeId>& nodes,
                                            bool silent_are_complete) const;

  const ShardCore* core_;
  RequestOptions options_;
  std::optional<PartitionId> only_;
  bool asks_all_ = false;  // exactly the reachable members, whatever R is
  std::vector<uint32_t> required_;  // R by partition
  std::vector<uint32_t> before_;    // of the previous owners
  std::map<NodeId, PageState> pages_;
  std::set<std::pair<NodeId, PartitionId>> unlisted_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_LIST_QUORUM_H_
