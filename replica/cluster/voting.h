// Ring changes. It connects the operator's commands and the autopilot to the
// vote, and hands the chosen ring to its Cluster.
//
// A cluster's first ring comes from its settings. As soon as all members are up
// and no data moves, they replace it with a voted ring that has the same owners
// (autopilot_survey.h).
#ifndef DOVETAIL_REPLICA_CLUSTER_VOTING_H_
#define DOVETAIL_REPLICA_CLUSTER_VOTING_H_

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "replica/cluster/autopilot.h"
#include "replica/cluster/ring_vote.h"

namespace dovetail::replica {

class Cluster;

struct VotingOptions {
  uint32_t weight = kWeightDefault;  // NodeLoad::weight
  bool autopilot = false;  // turns it on if this node founds a cluster
  VoteState stored = {};
  // Both write to stable storage. They may be empty for a node that never
  // restarts.
  std::function<absl::Status(const VoteState&)> save_vote = nullptr;
  std::function<absl::Status(const ClusterConfig&)> save_config = nullptr;
};

enum class CommitRule : uint8_t {
  kSafe,
  kForce,        // although data is still moving or was lost
  kWithoutVote,  // and although a majority is lost
};

class Voting {
 public:
  // `cluster` owns it.
  Voting(Cluster& cluster, VotingOptions options, uint64_t seed,
         absl::Duration now);

  // --- From the operator. After an error, nothing has changed. ---
  // Proposes `plan`; last_proposal() then names its ring.
  absl::Status Commit(const Plan& plan, CommitRule rule, absl::Duration now);
  absl::Status Set(const SetAutopilot& change, absl::Duration now);
  absl::Status Drain(const std::string& name, absl::Duration now);
  // The members that are being drained, and the nodes that must not join.
  std::set<NodeId> Excluded() const;
  void CancelDrain(NodeId node, absl::Duration now);

  // --- From the cluster and its driver ---
  void SetWallClock(uint64_t wall_ms) { wall_ms_ = wall_ms; }
  // Errors: InvalidArgument.
  absl::Status HandleMessage(NodeId from, absl::string_view bytes,
                             absl::Duration now);
  void HandleTimers(absl::Duration now);
  // Applies VotingOptions::autopilot to the configuration of a new cluster.
  void OnFounded(ClusterConfig& config) const;
  void OnRing();
  void OnLinkChanged(NodeId node) { up_since_.erase(node); }
  // Stores the configuration with the ring of `theirs` if that is voted and
  // newer. A node must not use such a ring until it cannot forget it.
  absl::Status StoreRingOf(const ClusterConfig& theirs);
  absl::Duration next_deadline() const;

  // Whether the ring is voted, or the node is alone. Errors:
  // FailedPrecondition, which says what the first vote waits for.
  absl::Status CheckVoted(absl::Duration now) const;
  // Whether the members are about to vote on a ring that changes no owners, or
  // to complete one. That takes seconds, and a commit meanwhile would fail or
  // lose the fence of strict writes.
  bool IsAboutToSettle(absl::Duration now) const;
  // False for a member on another disk than the ring names.
  bool IsDiskAdmitted() const;
  bool proposing() const { return vote_.proposing(); }
  const RingStamp& last_proposal() const { return last_proposal_; }
  const AutopilotStatus& status() const { return autopilot_.status(); }
  const VotingOptions& options() const { return options_; }
  ClusterSnapshot Snapshot(absl::Duration now) const;

 private:
  NodeId self() const;
  absl::Status Propose(const ClusterSnapshot& snapshot, const Plan& plan,
                       CommitRule rule, absl::Duration now);
  void Tick(absl::Duration now);
  void Receive(NodeId from, const VoteMessage& message, absl::Duration now);
  void Flush(absl::Duration now);
  absl::Status Install(const ClusterConfig& change, absl::Duration now);
  void Publish(AutopilotConfig autopilot, absl::Duration now);
  bool NoteSaved(const absl::Status& saved);

  Cluster& cluster_;
  const VotingOptions options_;
  RingVote vote_;
  Autopilot autopilot_;
  uint64_t wall_ms_ = 0;
  std::map<NodeId, absl::Duration> up_since_;
  absl::Duration next_tick_;
  RingStamp last_proposal_;
  bool save_failed_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_VOTING_H_
