// Which replicas count towards a quorum: this node's, by the state of its
// partitions, and those of other nodes, by what their summaries have said.
//
// A replica's standing (ownership/standing.h) says whether it is complete under
// the current ring, under the previous one, or under neither.
#ifndef DOVETAIL_REPLICA_SHARD_QUORUM_RULES_H_
#define DOVETAIL_REPLICA_SHARD_QUORUM_RULES_H_

#include <map>
#include <memory>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "replica/options.h"
#include "replica/ownership/placement.h"
#include "replica/ownership/standing.h"
#include "replica/partition/partition.h"
#include "replica/request.h"
#include "replica/shard/peers.h"
#include "replica/shard/shard.h"

namespace dovetail::replica {

class QuorumRules {
 public:
  // The references must outlive it. Partition p is at p / identity.shards.
  QuorumRules(const ShardOptions& options, const Placement& placement,
              const Shard::Identity& identity,
              const std::vector<std::unique_ptr<Partition>>& partitions,
              const Peers& peers, UnlistedBoard& board)
      : options_(options),
        placement_(placement),
        identity_(identity),
        partitions_(partitions),
        peers_(peers),
        board_(board) {}

  // --- Requests ---
  bool IsStrict(const RequestOptions& request) const {
    return (request.quorums == Quorums::kDefault
                ? options_.quorums_default
                : request.quorums) == Quorums::kStrict;
  }
  // A strict request under a voted ring counts only answers with that ring's
  // stamp.
  bool IsFenced(const RequestOptions& request) const {
    return placement_.voted() && IsStrict(request);
  }

  // --- This node ---
  // False on another disk than a voted ring names for this node.
  bool IsDiskAdmitted() const;
  // What acknowledgements, answers and summaries carry.
  RingStamp AnswerStamp() const {
    return IsDiskAdmitted() ? placement_.ring() : EpochOnly(placement_.ring());
  }
  Standing StandingOf(PartitionId partition) const;
  // The same, if a voted ring names this node's disk.
  std::optional<Standing> ExactStandingOf(PartitionId partition) const;
  // Whether the local replica can be read by itself.
  absl::Status Readable(PartitionId partition) const;
  // Whether it can answer as one of several. While partitions move, readers
  // know that it may be incomplete.
  absl::Status MayAnswer(PartitionId partition) const;
  // Whether a listing here may lack objects of the partition.
  bool IsUnlisted(PartitionId partition) const;
  // Tells the node's other shards so. A partition counts as listed again only
  // if its state is `committed`.
  void Publish(PartitionId partition, bool committed);

  // --- Other nodes ---
  // `ring` is the stamp of the summary that reported `standing`.
  void OnReport(PartitionId partition, NodeId node, const RingStamp& ring,
                Standing standing);
  // Call it when the ring changes.
  void ForgetReports();
  // Those that have reported on the partition, in order.
  std::vector<NodeId> ReportersOf(PartitionId partition) const;
  // What another node has reported with the stamp of this voted ring, while
  // partitions move.
  std::optional<Standing> ExactReportOf(PartitionId partition,
                                        NodeId node) const;
  // Whether `node` is complete under either ring. Until it has reported, the
  // placement decides.
  bool IsProbablyWhole(NodeId node, PartitionId partition) const;
  // Whether that holds for another owner, present or previous, even if it is
  // unreachable.
  bool AnotherIsWhole(PartitionId partition) const;
  // Whether no such owner that is reachable comes before this node.
  bool IsFirstOwner(PartitionId partition) const;

 private:
  using Reports = std::map<std::pair<PartitionId, NodeId>, Standing>;

  const Partition& Get(PartitionId partition) const;

  const ShardOptions& options_;
  const Placement& placement_;
  const Shard::Identity& identity_;
  const std::vector<std::unique_ptr<Partition>>& partitions_;
  const Peers& peers_;
  UnlistedBoard& board_;
  Reports reports_;
  Reports exact_reports_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_QUORUM_RULES_H_
