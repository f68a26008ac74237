// What a node tells operators about itself and its edges. Peers use it only
// to avoid full disks and to enforce quotas.
#ifndef DOVETAIL_NET_HEALTH_REPORT_H_
#define DOVETAIL_NET_HEALTH_REPORT_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "replica/ids.h"
#include "replica/shard/shard_stats.h"

namespace dovetail::net {

// Replicas exchange their state about once a second, so less lag is normal.
inline constexpr uint64_t kLagReportedMs = 3'000;
// A shard that has not responded for so long counts as stalled.
inline constexpr uint64_t kStalledMs = 10'000;

// Transfers without progress for so long count as stalled.
inline constexpr uint64_t kTransfersStalledMs = 30'000;

// The part of a health report about replicas and their safety.
struct SafetyReport {
  std::string copies;     // replica::EncodeCopyStates; empty until it is known
  bool new_disk = false;  // not the one that the voted ring names
  uint64_t transfers_stalled_ms = 0;
  uint64_t identity_lifetime_ms = 0;
  bool foreign_ca = false;   // `dovetail ca` did not issue its certificate
  uint8_t failure_code = 0;  // the most frequent absl::StatusCode of `failures`
  uint32_t buckets_over_quota = 0;
  std::vector<replica::NodeId>
      untrusted;  // peers with which TLS handshakes fail
  // Copies of peers' data directories that were refused lately, with their
  // addresses.
  std::map<replica::NodeId, std::string> duplicates;
  // Of buckets with a quota, by the hash of the name. Only peers get these.
  std::map<uint64_t, replica::BucketSize> bucket_sizes;
  // As Shard::PartitionsInDoubt and Shard::PartitionsWithStuckFollows.
  std::set<replica::PartitionId> in_doubt = {};
  uint32_t stuck_follows = 0;
  friend bool operator==(const SafetyReport&, const SafetyReport&) = default;
};

// The signing keys with which a node verifies the tokens of end users.
struct TokenKeysReport {
  bool is_loaded = false;  // from the issuer or the cache; there may be none
  uint64_t usable = 0;
  uint64_t age_ms = 0;  // since they were last read from their source
  // Of the last attempt; empty if it succeeded. They may quote the issuer.
  std::string refresh_error;
  std::string cache_error;
  friend bool operator==(const TokenKeysReport&,
                         const TokenKeysReport&) = default;
};

// Sent to each peer once a second. 0 means none or unknown.
struct HealthReport {
  uint64_t uptime_ms = 0;
  uint64_t stalled_ms = 0;  // since a shard stopped responding
  uint64_t disk_bytes = 0;
  uint64_t disk_free_bytes = 0;
  uint64_t disk_reserve_bytes = 0;  // writes fail with less free
  uint64_t fsync_us = 0;            // recent median, or the one in progress
  uint64_t disk_read_us = 0;        // recent median
  uint64_t memory_bytes = 0;
  uint64_t memory_budget_bytes = 0;
  uint64_t identity_ends_ms = 0;  // since 1970
  uint64_t last_backup_ms = 0;    // since 1970
  uint64_t quarantined = 0;       // partitions
  uint64_t expiry_held_back = 0;  // shards whose clock is not confirmed
  uint64_t transfers = 0;         // partitions that are bootstrapping
  uint64_t transfers_left_ms = 0;
  uint64_t window_ms = 0;  // the period of the next five, up to 10 s
  uint64_t reads = 0;      // including listings and Redis commands
  uint64_t writes = 0;
  uint64_t failures = 0;  // not counting clients' mistakes
  uint64_t p50_us = 0;
  uint64_t p99_us = 0;
  std::vector<replica::NodeId> unreachable;  // ring members
  // Peers that are more than a few seconds behind, or have not said; in ms.
  std::map<replica::NodeId, uint64_t> lagging;
  std::optional<SafetyReport> safety = std::nullopt;
  std::optional<TokenKeysReport> token_keys = std::nullopt;  // with a web port
  bool restoring = false;         // it knows of an unfinished restore
  std::string schema_fault = {};  // why it cannot enforce one of the schemas
  std::string redis_fault = {};   // why its Redis port cannot serve

  bool disk_full() const {
    return disk_bytes > 0 && disk_free_bytes < disk_reserve_bytes;
  }
  bool transfers_stalled() const {
    return safety && safety->transfers_stalled_ms >= kTransfersStalledMs;
  }
  friend bool operator==(const HealthReport&, const HealthReport&) = default;
};

// An edge introduces itself with this, followed by its name if it has one.
inline constexpr char kEdgeClientName[] = "dovetail edge";

// Since the node started.
struct EdgeContact {
  std::string name;
  std::string address;
  uint64_t last_contact_ms = 0;  // since 1970
  uint64_t refusals = 0;         // of writes, including retries
  uint64_t last_refusal_ms = 0;
  std::string last_refusal;  // may quote keys
};

inline constexpr size_t kEdgesPerPage = 200;

// The most recently refused edges come first, then the most recently heard.
inline bool IsListedBefore(const EdgeContact& a, const EdgeContact& b) {
  return std::tie(a.last_refusal_ms, a.last_contact_ms) >
         std::tie(b.last_refusal_ms, b.last_contact_ms);
}

struct EdgePage {
  std::vector<EdgeContact> edges;
  bool more = false;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HEALTH_REPORT_H_
