// What the nodes of a cluster share: the committed
// ring, the changes that operators have staged for the next one, the properties
// of buckets (bucket_table.h), and who may do what (rights_table.h). A value
// that gossip spreads; any two meet in Merge(), in any order and any number of
// times, and everybody ends with the same.
//
// The members vote on each ring (ring_vote.h), so there is normally one for
// each epoch. A commit without a vote, or a restored disk image, can make a
// second. Rings are therefore totally ordered by (epoch, digest), and the
// greater wins everywhere. A node that held the loser keeps it (`superseded`),
// so that its operator can see what it would have changed. A ring names the
// digests of its ancestors, which tells a loser from an ancestor even after
// later commits.
//
// Staged changes are an observed-remove map, as all data here: an entry has a
// stamp (counter, node), `seen` covers every stamp that was ever heard of, and
// an entry that one side holds and the other has seen but does not hold has
// been committed or aborted: it stays cleared, without tombstones. Entries for
// one member that were staged at the same time are all kept, or the outcome
// would depend on who met whom first; the one with the latest stamp counts.
#ifndef DOVETAIL_REPLICA_CLUSTER_CLUSTER_CONFIG_H_
#define DOVETAIL_REPLICA_CLUSTER_CLUSTER_CONFIG_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/codec.h"
#include "replica/cluster/autopilot_config.h"
#include "replica/cluster/bucket_table.h"
#include "replica/cluster/committed_ring.h"
#include "replica/cluster/index_table.h"
#include "replica/cluster/restore_table.h"
#include "replica/cluster/rights_table.h"
#include "replica/cluster/ring.h"
#include "replica/cluster/schema_table.h"
#include "replica/cluster/seen_stamps.h"
#include "replica/cluster/stamp.h"
#include "replica/cluster/transfer_switch.h"
#include "replica/cluster_flags.h"
#include "replica/features.h"
#include "replica/ids.h"
#include "replica/origin/origin.h"
#include "replica/ownership/ring_stamp.h"

namespace dovetail::replica {

inline constexpr size_t kMemberNameBytesMax = 64;
inline constexpr size_t kZoneBytesMax = 64;      // of a region's name too
inline constexpr size_t kAddressBytesMax = 262;  // a DNS name, ':', a port
inline constexpr size_t kStagedMax = kMembersMax;
// A full cluster, every name as long as it may be, the one before it, as much
// staged, as many properties of buckets, indexes, and rules of who may do what.
inline constexpr size_t kClusterConfigBytesMax = size_t{12} << 20;

// A node as gossip introduces it, whether it owns anything or not. Known by its
// id: addresses may change from one start to the next.
struct MemberRecord {
  NodeId id{};
  std::string name;
  std::string peer_address;
  std::string client_address;
  std::string zone;
  std::string region;
  friend bool operator==(const MemberRecord&, const MemberRecord&) = default;
};
std::string EncodeMemberRecord(const MemberRecord& record);
absl::StatusOr<MemberRecord> DecodeMemberRecord(absl::string_view bytes);

enum class ChangeKind : uint8_t {
  kJoin = 1,     // `member` becomes a member
  kLeave = 2,    // `subject` is one no longer
  kReplace = 3,  // `member` takes the place of `subject`
  kWeight = 4,   // `subject` weighs `weight` from now on
  kRemove = 5,   // as kLeave, and its disk is lost
  kReplicas =
      6,  // N becomes `weight` in `member.region`, or if empty everywhere
};

struct StagedChange {
  ChangeKind kind = ChangeKind::kJoin;
  NodeId subject{};   // whose change it is: one for each member
  RingMember member;  // of kJoin (the subject itself) and kReplace
  uint32_t weight = 0;
  friend bool operator==(const StagedChange&, const StagedChange&) = default;
};
StagedChange Join(RingMember member);
StagedChange Leave(NodeId id);
StagedChange Remove(NodeId id);
StagedChange Replace(NodeId old, RingMember by);
StagedChange SetWeight(NodeId id, uint32_t weight);
StagedChange SetReplicas(const std::string& region, uint32_t replicas);

class StagedChanges {
 public:
  using Key = std::pair<NodeId, Stamp>;  // subject first
  using Entries = std::map<Key, StagedChange>;

  // At `node`, in place of what was staged for the same member.
  // Errors: ResourceExhausted (kStagedMax, and of SeenStamps::Next).
  absl::Status Stage(NodeId node, StagedChange change);
  // Takes back what is staged for `subject`; false if that is nothing.
  bool Abort(NodeId subject);
  void AbortAll() { entries_.clear(); }
  // Takes back exactly these, not what was staged since.
  void Clear(const std::set<Key>& committed);
  // What is beyond kStagedMax then counts as aborted, the last subjects first.
  void Merge(const StagedChanges& theirs);

  bool empty() const { return entries_.empty(); }
  const Entries& entries() const { return entries_; }
  const SeenStamps& seen() const { return seen_; }
  // One for each member: those that count.
  std::map<NodeId, StagedChange> Effective() const;

  friend bool operator==(const StagedChanges&, const StagedChanges&) = default;

 private:
  friend void AppendStaged(crdt::Writer& out, const StagedChanges& staged);
  friend StagedChanges ReadStaged(crdt::Reader& in);

  Entries entries_;
  SeenStamps seen_;
};
void AppendStaged(crdt::Writer& out, const StagedChanges& staged);
StagedChanges ReadStaged(crdt::Reader& in);

struct ClusterConfig {
  // Absent: a node that has just joined and heard of none yet.
  std::optional<CommittedRing> ring;
  StagedChanges staged;
  BucketTable buckets;
  TransferSwitch transfers;
  RightsTable rights;
  // Whether the keys of Redis databases are placed by hash slot.
  bool redis = false;
  // Whether it has all of the cluster's tables. It is set when the founders
  // have met (announcements.h), and spreads by merges. Until then, a node that
  // joins or has lost its disk does not know the schemas.
  bool complete = false;
  FeatureSet features = {};  // only grows
  // Absent until the initial members have met.
  std::optional<ClusterOrigin> origin = std::nullopt;
  AutopilotConfig autopilot = {};
  // All owners of this voted ring have become complete. Gossip says so too, but
  // forgets it when all nodes restart.
  bool ring_settled = false;
  // These three are empty unless `complete`.
  IndexTable indexes = {};
  RestoreTable restores = {};
  SchemaTable schemas = {};

  ClusterFlags flags() const { return {complete, redis, features}; }
  uint64_t epoch() const { return ring.has_value() ? ring->epoch() : 0; }
  friend bool operator==(const ClusterConfig&, const ClusterConfig&) = default;
};

struct ConfigMerge {
  // Whether `mine` is another than before.
  bool changed = false;
  // The ring of the two that lost, if the other did not grow from it: a commit
  // that was made at the same time as another and is void.
  std::optional<CommittedRing> superseded;
  // Records of buckets that went beyond kBucketRecordsMax and are void.
  size_t buckets_dropped = 0;
};
// Joins `theirs` into `mine`: commutative, associative and idempotent in what
// becomes of `mine`. Requires: they are of one cluster (admission.h).
ConfigMerge Merge(ClusterConfig& mine, const ClusterConfig& theirs);

// The ring and the staged changes, which is all that clients decode.
// Requires: it has a ring.
ClusterConfig ForClients(const ClusterConfig& config);

std::string EncodeClusterConfig(const ClusterConfig& config);
// Errors: InvalidArgument.
absl::StatusOr<ClusterConfig> DecodeClusterConfig(absl::string_view bytes);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_CLUSTER_CONFIG_H_
