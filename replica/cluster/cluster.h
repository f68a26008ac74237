// The cluster as one node sees it: who belongs to it, who owns what, who can be
// reached. Gossip (membership.h) says the last, the configuration
// (cluster_config.h) the others; here they meet. A state machine like its
// parts: inputs bring the time, outputs are drained after each.
//
//   Membership --- who is alive ---+
//   links up and down -------------+--> Reachable / Unreachable
//   gossip, frames: "I go by ring (epoch, digest)" -+
//   configurations from nodes ----------------------+--> NewRing, persist it
//   the operator: stage, abort, commit, buckets ----+--> NewBuckets
//
// How a configuration spreads. Who changes its own pushes it to the nodes it
// has links to (kConfigFanout of them, drawn at random, so that it reaches
// everybody in a few rounds). Who meets a node that goes by another asks for
// the newer, or sends its own if that is the newer; who gets one merges it and
// answers if the sender's was not the whole of it. So any two that talk end
// with the same, whatever was lost.
//
// Invariants:
// 1. A node is reachable exactly while the link to it is up, it is admitted
//    (admission.h) and supports the enabled features, and membership does not
//    hold it dead or gone. That never changes who owns what.
// 2. The ring only goes forward in the order of Precedes(). A committed ring
//    that lost to one it is no ancestor of is kept for the operator.
// 3. Who is known but in no committed ring owns nothing.
// 4. The same inputs and the same seed give the same outputs.
#ifndef DOVETAIL_REPLICA_CLUSTER_CLUSTER_H_
#define DOVETAIL_REPLICA_CLUSTER_CLUSTER_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "replica/cluster/admission.h"
#include "replica/cluster/announcements.h"
#include "replica/cluster/awaited_owners.h"
#include "replica/cluster/changes.h"
#include "replica/cluster/cluster_config.h"
#include "replica/cluster/cluster_events.h"
#include "replica/cluster/membership.h"
#include "replica/cluster/ring.h"
#include "replica/cluster/ring_plan.h"
#include "replica/cluster/stamp_author.h"
#include "replica/cluster/voting.h"
#include "replica/ids.h"
#include "replica/measure/node_load.h"
#include "replica/ownership/ring_stamp.h"
#include "replica/splitmix.h"

namespace dovetail::replica {

// Nodes that a change is pushed to at once.
inline constexpr size_t kConfigFanout = 16;
// The same configuration goes to the same node, and the same question, once in
// this time at the most.
inline constexpr absl::Duration kConfigRetry = absl::Seconds(1);

// To a node there is a link to.
struct ClusterEnvelope {
  enum class Kind : uint8_t { kGossip, kConfig, kConfigRequest, kVote };
  NodeId to{};
  Kind kind = Kind::kGossip;
  std::string bytes;  // EncodeGossip, EncodeClusterConfig, none, VoteMessage
};

// What a node says of its data, in the payload of its info.
struct Holdings {
  // Whether any partition there has ever had an event.
  bool data = false;
  // By this ring it owns so many partitions that it does not yet have all of.
  // No ring: it did not say.
  RingStamp ring;
  uint32_t incomplete = 0;
  // It has heard that by this ring nobody is incomplete any more.
  bool settled = false;
  // Some are incomplete, and all of those are stranded (repair/filling.h).
  bool stranded = false;
  friend bool operator==(const Holdings&, const Holdings&) = default;
};
std::string EncodeHoldings(const Holdings& holdings);
// Absent: it has said nothing yet, or what nobody understands.
std::optional<Holdings> HoldingsOf(const MemberInfo& info);

class Cluster {
 public:
  // Simulated nodes share the result, which is expensive for large rings.
  using ComputeRing =
      std::function<std::shared_ptr<const Ring>(const RingSpec&)>;

  // Times are since a fixed point of this process and never go back.
  // Requires: `config` has a ring; no earlier process of the node had this
  // `seed`; the rest as Membership. `announced`: as stored, and what this
  // process announces.
  Cluster(const MembershipOptions& options, MemberInfo self,
          uint64_t incarnation, uint64_t seed, ClusterConfig config,
          absl::Duration now, Announcements announced = {},
          VotingOptions voting = {}, ComputeRing compute = ComputeShared);
  Cluster(const Cluster&) = delete;
  Cluster& operator=(const Cluster&) = delete;

  // --- From other nodes; `from` is whom the link authenticated ---
  // Calls the handler for `kind`.
  absl::Status HandleMessage(NodeId from, ClusterEnvelope::Kind kind,
                             absl::string_view bytes, absl::Duration now);
  // InvalidArgument: not what a node of ours sends; close the link.
  absl::Status HandleGossip(NodeId from, absl::string_view bytes,
                            absl::Duration now);
  // Also FailedPrecondition: that process cannot be in this cluster; refuse it.
  absl::Status HandleConfig(NodeId from, absl::string_view bytes,
                            absl::Duration now);
  void HandleConfigRequest(NodeId from, absl::Duration now);
  // A frame came that was placed by this ring; `stamp` may be 0, "by none".
  void HandlePeerRing(NodeId from, const RingStamp& stamp, absl::Duration now);
  // Somebody who is no node goes by that ring. If it is newer than this node's,
  // some of the others are asked for theirs.
  void HandleClientRing(const RingStamp& stamp, absl::Duration now);
  // Before anything else from that process, which `process` tells from others
  // of the same name. A new one is not admitted until its configuration comes.
  void HandleHello(NodeId peer, Announcement announcement, uint64_t process,
                   absl::Duration now);
  void HandleLinkUp(NodeId peer, absl::Duration now);
  void HandleLinkDown(NodeId peer, absl::Duration now);
  // What the node says of its load, for people and for the autopilot.
  void HandleLoad(NodeId from, NodeLoad load, absl::Duration now);
  void HandleTimers(absl::Duration now);

  // --- From this node ---
  // What it carries; what others are told. The epoch is filled in.
  const NodeLoad& SetOwnLoad(NodeLoad load, absl::Duration now);
  // What others hear of it; same id and name. Keeps the payload.
  void SetSelfInfo(MemberInfo info, absl::Duration now);
  // Until the first call it is unknown. `settled` is filled in.
  void SetHoldings(Holdings holdings, absl::Duration now);
  // The same of a node that has all of what it owns.
  void SetHoldsData(bool holds, absl::Duration now);

  // Tells the others that this node goes for good. It must own nothing.
  void Leave(absl::Duration now);

  // --- From the operator ---
  // Errors: InvalidArgument, FailedPrecondition, ResourceExhausted.
  absl::Status Stage(StagedChange change, absl::Duration now);
  // Joins of those of these names; of no names, of all who are alive and in no
  // ring. Returns the names staged.
  absl::StatusOr<std::vector<std::string>> StageJoins(
      const std::vector<std::string>& names, absl::Duration now);
  // Of a member by its name. Also refused: what makes no plan together with
  // what else is staged.
  absl::Status StageNamed(const NamedChange& change, absl::Duration now);
  // Takes back all that is staged.
  void Abort(absl::Duration now);
  // A forced commit needs no staged change: it accepts lost disks.
  absl::StatusOr<Plan> MakePlan(CommitRule rule = CommitRule::kSafe) const;
  // Proposes a ring with what is staged (Voting::Commit). `base_epoch`: of the
  // plan that was looked at, 0 if none was. Errors: FailedPrecondition, if the
  // ring has changed since, or `rule` does not allow it.
  absl::Status Commit(uint64_t base_epoch, absl::Duration now,
                      CommitRule rule = CommitRule::kSafe);
  Voting& voting() { return voting_; }
  const Voting& voting() const { return voting_; }
  // `wall_ms`: of this node's clock; orders changes that were made apart.
  // Errors: of CheckSettings and BucketTable; nothing has changed.
  absl::Status ChangeBucket(const BucketChange& change, uint64_t wall_ms,
                            absl::Duration now);

  // Errors: of IndexTable; of NeedsCompleteConfig.
  absl::Status ChangeIndex(const IndexRequest& request, uint64_t wall_ms,
                           absl::Duration now);
  // Errors: of CheckNewSchema and SchemaTable; of NeedsCompleteConfig.
  absl::Status ChangeSchema(const SchemaRequest& request, uint64_t wall_ms,
                            absl::Duration now);

  // Why this node cannot enforce one of them; empty if it can enforce all.
  const std::string& schema_fault() const { return settings_.schema_fault(); }

  // Errors: of RightsTable::Change; nothing has changed.
  absl::Status ChangeRights(const RightsChange& change, uint64_t wall_ms,
                            absl::Duration now);

  // Merges the permissions, bucket properties and indexes of a backup; later
  // changes win. If it has an origin, the edges of that cluster are accepted
  // from now on. Errors: of NeedsCompleteConfig.
  absl::Status Restore(const ClusterConfig& backup, absl::Duration now);

  // For the whole cluster. `wall_ms`: as above.
  void PauseTransfers(bool paused, uint64_t wall_ms, absl::Duration now);
  // As RestoreTable::Set.
  absl::Status MarkRestore(const std::string& of_cluster, bool unfinished,
                           uint64_t wall_ms, absl::Duration now);
  // For the whole cluster, permanently. Requires: its databases are empty.
  void EnableRedis(absl::Duration now);
  // Joins `theirs` into the configuration, and tells the other nodes but
  // `from`. Requires: it is of this cluster.
  void MergeConfig(const ClusterConfig& theirs, std::optional<NodeId> from,
                   absl::Duration now);
  // Whether the cluster has an origin and all features of this release, which
  // it gets by itself. Errors: FailedPrecondition, which says what it waits
  // for.
  absl::Status CheckUpgraded() const;
  // Whether `features` are enabled, or announced by all members and all
  // connected nodes. Errors: FailedPrecondition, which names the other nodes.
  absl::Status CheckSupported(FeatureSet features) const;

  // --- Outputs: events first, then the configuration to persist, then what
  // goes to others ---
  std::vector<ClusterEvent::Any> TakeEvents();
  // Whether config(), KnownPeers() or announcements() may have changed since
  // the last call.
  bool TakeUnsaved();
  std::vector<ClusterEnvelope> TakeMessages();
  absl::Duration next_deadline() const {
    return std::min(membership_.next_deadline(), voting_.next_deadline());
  }

  // --- What is known ---
  const ClusterConfig& config() const { return config_; }
  const Announcements& announcements() const { return announced_; }
  const Ring& ring() const { return *ring_; }
  // Names the ring on frames.
  RingStamp ring_stamp() const;
  const Membership& membership() const { return membership_; }
  bool IsReachable(NodeId node) const { return reachable_.contains(node); }
  // Whether shards may exchange messages with it.
  bool IsAdmitted(NodeId node) const;
  // This node's side of admission.h.
  Applicant applicant() const;
  // A founder that has not met all the others yet.
  bool provisional() const { return !config_.origin && applicant().founder; }
  AwaitedOwners Awaited() const;
  // The epoch that `node` said last it goes by; 0: nothing heard.
  uint64_t EpochOf(NodeId node) const;
  const LoadTable& loads() const { return loads_; }
  // Whether all owners have said that they are complete by this ring.
  bool settled() const { return settled_; }
  // The last committed ring that lost, if any.
  const std::optional<CommittedRing>& superseded() const { return superseded_; }
  // All others that were heard of, for the next start.
  std::vector<MemberRecord> KnownPeers() const;

 private:
  friend class Voting;

  using Kind = ClusterEnvelope::Kind;
  // What was last said to a node, so as not to repeat it.
  struct Talk {
    ConfigDigest sent;
    absl::Duration sent_at = -absl::InfiniteDuration();
    absl::Duration asked_at = -absl::InfiniteDuration();
    uint64_t asked_epoch = 0;
    uint64_t epoch = 0;   // that it goes by
    bool merged = false;  // its configuration has come to this process
    bool connected = false;
    bool admitted = true;
    bool in_doubt = false;  // whether it is still a founder
    uint64_t process = 0;
    std::optional<Announcement> hello;
  };

  void Drain(absl::Duration now);
  void OnMembership(const MembershipEvent& event, absl::Duration now);
  void OnConflict(const MemberInfo& other);
  void UpdateReach(NodeId node);
  void MeetConfig(NodeId from, const ConfigDigest& theirs, absl::Duration now);
  absl::StatusOr<ClusterConfig> DecodeConfig(absl::string_view bytes) const;
  void SendVote(NodeId to, std::string bytes);
  void OnChanged(bool new_ring, std::optional<NodeId> but, absl::Duration now);
  void TellFlags();
  // Takes the steps that need no operator: founding the cluster, converting one
  // of an earlier release, and enabling features. Returns whether config_ has
  // changed.
  bool Advance();
  bool UpdateFounding();
  // The members of the ring to which this node has no working link.
  std::vector<std::string> UnreachableMembers() const;
  // The enabled features that `node` is known not to support.
  FeatureSet MissingAt(NodeId node) const;
  absl::Status CheckCompatible(NodeId node, const std::string& name) const;
  // Errors: of CheckSameCluster; the peer is then no longer admitted.
  absl::Status Admit(NodeId from, const ClusterConfig& theirs,
                     absl::Duration now);
  // Makes linked_ the peers that are connected and admitted.
  void UpdateLink(NodeId peer, absl::Duration now);
  void RecordHello(NodeId peer, absl::Duration now);
  void CreateOrigin(uint32_t replicas_goal);
  void OnSuperseded(const CommittedRing& lost);
  void SendConfig(NodeId to, absl::Duration now);
  void AskForConfig(NodeId from, uint64_t epoch, absl::Duration now);
  // Tells of the ring, with the one before it unless all is settled.
  void TellRing();
  void UpdateSettled();
  // What it has said about this ring; absent if nothing.
  std::optional<Holdings> SaidOf(const RingMember& member) const;
  // Of the next change of a table that has seen these.
  StampAuthor AuthorFor(const SeenStamps& seen) const;
  std::string NameOf(NodeId node) const;
  // Null: gossip does not know it.
  const MemberInfo* Known(const std::string& name) const;
  // InvalidArgument: there is none.
  absl::StatusOr<NodeId> MemberCalled(const std::string& name) const;
  absl::StatusOr<StagedChange> Named(const NamedChange& change) const;
  absl::StatusOr<StagedChange> NamedReplicas(const NamedChange& change) const;
  void Log(std::string text);

  Membership membership_;
  StampAuthor process_;
  ClusterConfig config_;
  Announcements announced_;
  std::string encoded_;         // config_
  ConfigDigest config_digest_;  // of encoded_
  std::shared_ptr<const Ring> ring_;
  std::shared_ptr<const Ring> ring_before_;  // of config_; null if it has none
  bool settled_ = false;
  std::optional<CommittedRing> superseded_;
  SplitMix random_;
  std::set<NodeId> linked_;
  std::set<NodeId> reachable_;
  std::map<NodeId, Talk> talks_;
  LoadTable loads_;
  SettingsNotifier settings_;
  ClusterFlags told_flags_;
  bool unsaved_ = false;
  std::vector<ClusterEvent::Any> events_;
  std::vector<ClusterEnvelope> messages_;
  Voting voting_;
  const ComputeRing compute_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_CLUSTER_H_
