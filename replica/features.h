// What releases have added to the protocol between nodes and to stored data.
//
// A node announces the features that it supports in its hello. To add one, add
// an enumerator and a row: the hello, the cluster configuration, `cluster
// status` and `cluster upgrade finish` follow from the table.
#ifndef DOVETAIL_REPLICA_FEATURES_H_
#define DOVETAIL_REPLICA_FEATURES_H_

#include <cstdint>
#include <initializer_list>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace dovetail::replica {

// The values are bit numbers on disk and on the wire: never reuse one.
enum class Feature : uint8_t {
  kCompression = 0,       // net::PeerCompressed
  kActorRetirement = 1,   // RollQuestion
  kSubscriptions = 2,     // FollowQuery
  kContextDeltas = 3,     // Abridgement
  kTokenCheckpoints = 4,  // seal.h
  kRowSlices = 5,         // RowSlice
  kWriteAuthors = 6,      // WriteRequest::author in a Forward
  kClientTags = 7,        // Message::client
  kPermissions = 8,       // ClusterConfig::rights
  kRedis = 9,             // placement by slot, CommandMessage; allows strings
  kLists = 10,            // list and zset; with Redis also pub/sub and scripts
  kHll = 11,              // hll; with Redis also WAIT and cross-partition moves
  kStrings = 12,          // string without Redis; ClusterConfig::features
  kAtomicStores = 13,     // SUNIONSTORE and the like run at the leaseholder
  kOrigin = 14,           // ClusterConfig::origin
  kOfflineWrites = 15,    // WriteRequest::offline in a Forward
  kRedisQueries = 16,     // net::PeerQuery
  kLeaveNotices = 17,     // HomeAnswer::Kind::kLeaving
  kVotes = 18,            // VotedRing, VoteMessage, ClusterConfig::autopilot
  kHealthReports = 19,    // net::HealthReport
  kFolds = 20,            // fold.h, FoldMessage, version 2 of `follow`
  kWideCounters = 21,     // crdt/wide_leaf.h, ReadQuery::entries_from
  kCheckBytes = 22,       // object_codec.h
  kCopyReports = 23,      // net::HealthReport::safety
  kQuotas = 24,           // BucketProperty::kQuota
  kUploadOrder = 25,      // OfflineInfo::predecessors, resent in a Forward
  kWideArea = 26,         // relayed writes and the like: message.h, HomeCall
  kRegionalGaps = 27,     // VotedRing::gaps, Holdings::stranded
  kJson = 28,             // json; protocol/known_types.h
  kQueries = 29,      // ClusterConfig::indexes; ListRequest::start, end, index
  kConditions = 30,   // conditions in a Forward, and its hops; intent.h
  kUsers = 31,        // rules for user/NAME in ClusterConfig::rights
  kDigestReads = 32,  // ReadQuery::rows_digest
  kWriteTimes = 33,   // crdt/write_time.h; ClusterConfig::restores
  kIndexWildcards = 34,  // ~* in the fields of ClusterConfig::indexes
  kAttestations = 35,  // Attestation; the last two fields of net::SafetyReport
  kConditionIndexes = 36,  // crdt::FailedConditionOf in a Forwarded
  kSharing = 37,           // $* and $? in the rules of ClusterConfig::rights
  kSchemas = 38,  // ClusterConfig::schemas; WriteRequest::subject in a Forward
  kBackupPermission = 39,  // Right::kBackup in ClusterConfig::rights
  kAudit = 40,             // BucketProperty::kAudit
  kProtocol5 = 41,         // all that release 0.5.0 adds (docs/formats.md)
};

enum class Activation : uint8_t {
  kPerLink,  // used towards every peer that announces it
  // Cluster-wide: enabled in a new cluster, or by `cluster upgrade finish`.
  kByDefault,
  // Cluster-wide, and changes behaviour: enabled by a command of its own.
  kOptIn,
  // Cluster-wide: enabled without a command, once the default features are and
  // all members have announced it.
  kAutomatic,
};

struct FeatureRow {
  Feature feature;
  const char* name;
  Activation activation;
};

inline constexpr FeatureRow kFeatureTable[] = {
    {Feature::kCompression, "compression", Activation::kPerLink},
    {Feature::kActorRetirement, "actor-retirement", Activation::kPerLink},
    {Feature::kSubscriptions, "subscriptions", Activation::kPerLink},
    {Feature::kContextDeltas, "context-deltas", Activation::kPerLink},
    {Feature::kTokenCheckpoints, "token-checkpoints", Activation::kPerLink},
    {Feature::kRowSlices, "row-slices", Activation::kPerLink},
    {Feature::kWriteAuthors, "write-authors", Activation::kPerLink},
    {Feature::kClientTags, "client-tags", Activation::kPerLink},
    {Feature::kPermissions, "permissions", Activation::kByDefault},
    {Feature::kRedis, "redis", Activation::kOptIn},
    {Feature::kLists, "lists", Activation::kByDefault},
    {Feature::kHll, "hll", Activation::kByDefault},
    {Feature::kStrings, "strings", Activation::kByDefault},
    {Feature::kAtomicStores, "atomic-stores", Activation::kByDefault},
    {Feature::kOrigin, "origin", Activation::kByDefault},
    {Feature::kOfflineWrites, "offline-writes", Activation::kPerLink},
    {Feature::kRedisQueries, "redis-queries", Activation::kPerLink},
    {Feature::kLeaveNotices, "leave-notices", Activation::kPerLink},
    {Feature::kVotes, "votes", Activation::kOptIn},
    {Feature::kHealthReports, "health-reports", Activation::kPerLink},
    {Feature::kFolds, "folds", Activation::kByDefault},
    {Feature::kWideCounters, "wide-counters", Activation::kByDefault},
    {Feature::kCheckBytes, "check-bytes", Activation::kByDefault},
    {Feature::kCopyReports, "copy-reports", Activation::kPerLink},
    {Feature::kQuotas, "quotas", Activation::kByDefault},
    {Feature::kUploadOrder, "upload-order", Activation::kPerLink},
    {Feature::kWideArea, "wide-area", Activation::kPerLink},
    {Feature::kRegionalGaps, "regional-gaps", Activation::kByDefault},
    {Feature::kJson, "json", Activation::kByDefault},
    {Feature::kQueries, "queries", Activation::kByDefault},
    {Feature::kConditions, "conditions", Activation::kByDefault},
    {Feature::kUsers, "users", Activation::kByDefault},
    {Feature::kDigestReads, "digest-reads", Activation::kPerLink},
    {Feature::kWriteTimes, "write-times", Activation::kByDefault},
    {Feature::kIndexWildcards, "index-wildcards", Activation::kByDefault},
    {Feature::kAttestations, "attestations", Activation::kPerLink},
    {Feature::kConditionIndexes, "condition-indexes", Activation::kPerLink},
    {Feature::kSharing, "sharing", Activation::kByDefault},
    {Feature::kSchemas, "schemas", Activation::kByDefault},
    {Feature::kBackupPermission, "backup-permission", Activation::kByDefault},
    {Feature::kAudit, "audit", Activation::kByDefault},
    {Feature::kProtocol5, "protocol-5", Activation::kAutomatic},
};

class FeatureSet {
 public:
  constexpr FeatureSet() = default;
  constexpr FeatureSet(std::initializer_list<Feature> features) {
    for (const Feature feature : features) bits_ |= Bit(feature);
  }

  // What this release supports.
  static constexpr FeatureSet All() {
    FeatureSet all;
    for (const FeatureRow& row : kFeatureTable) all.Add({row.feature});
    return all;
  }
  static constexpr FeatureSet With(Activation activation) {
    FeatureSet some;
    for (const FeatureRow& row : kFeatureTable) {
      if (row.activation == activation) some.Add({row.feature});
    }
    return some;
  }
  // Drops the bits of later releases.
  static constexpr FeatureSet FromBits(uint64_t bits) {
    FeatureSet known = All();
    known.bits_ &= bits;
    return known;
  }

  constexpr void Add(FeatureSet more) { bits_ |= more.bits_; }

  constexpr uint64_t bits() const { return bits_; }
  constexpr bool empty() const { return bits_ == 0; }
  constexpr bool Has(Feature feature) const {
    return (bits_ & Bit(feature)) != 0;
  }
  constexpr FeatureSet Without(FeatureSet others) const {
    others.bits_ = bits_ & ~others.bits_;
    return others;
  }
  // In the order of the table.
  std::vector<std::string> Names() const;

  friend constexpr bool operator==(FeatureSet, FeatureSet) = default;

 private:
  static constexpr uint64_t Bit(Feature feature) {
    return uint64_t{1} << static_cast<int>(feature);
  }

  uint64_t bits_ = 0;
};

// What a new cluster has, and `cluster upgrade finish` enables.
inline constexpr FeatureSet kDefaultFeatures =
    FeatureSet::With(Activation::kByDefault);
inline constexpr FeatureSet kAutomaticFeatures =
    FeatureSet::With(Activation::kAutomatic);
// What `cluster enable-redis` enables.
inline constexpr FeatureSet kRedisFeatures = {Feature::kRedis, Feature::kLists,
                                              Feature::kHll};

// "lists, hll"; "none".
std::string ToString(FeatureSet features);

// FailedPrecondition, for `things` that need a default feature.
absl::Status NotEnabledYet(absl::string_view things);

// The error message for a node that has not announced `missing`.
std::string UnsupportedBy(const std::string& node, FeatureSet missing);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_FEATURES_H_
