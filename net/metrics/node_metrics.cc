#include "net/metrics/node_metrics.h"

#include <algorithm>
#include <map>

#include "absl/strings/str_cat.h"
#include "net/metrics/metric_families.h"
#include "replica/cluster/member.h"
#include "replica/measure/request_stats.h"

namespace dovetail::net {
namespace {

using prometheus::ClientMetric;
using replica::LevelClass;
using replica::NodeId;
using replica::RequestCounts;
using replica::RequestKind;
using replica::ShardStats;

// Sums over the shards. A name that ends in _total only grows; the others say
// how it is now.
struct ShardNumber {
  const char* name;
  const char* help;
  uint64_t ShardStats::*value;
};
constexpr ShardNumber kShardNumbers[] = {
    {"dovetail_deltas_applied_total", "Deltas applied, local or remote.",
     &ShardStats::deltas_applied},
    {"dovetail_deltas_duplicate_total",
     "Deltas received that were already applied.",
     &ShardStats::deltas_duplicate},
    {"dovetail_operations_minted_total",
     "Operations that produced a delta on this node.",
     &ShardStats::operations_minted},
    {"dovetail_commits_total", "Write batches committed (group commits).",
     &ShardStats::commits},
    {"dovetail_commits_failed_total", "Write batches that failed to commit.",
     &ShardStats::commits_failed},
    {"dovetail_fsyncs_total", "Fsyncs, both on commit and periodic.",
     &ShardStats::fsyncs},
    {"dovetail_row_cache_hits_total", "Rows found in the row cache.",
     &ShardStats::cache_hits},
    {"dovetail_row_cache_misses_total", "Rows read from RocksDB.",
     &ShardStats::cache_misses},
    {"dovetail_sync_deltas_sent_total", "Deltas sent to peers by delta sync.",
     &ShardStats::sync_deltas_sent},
    {"dovetail_log_given_up_total",
     "Deltas that a replica may still need but that were truncated because the "
     "delta log exceeded its limit.",
     &ShardStats::log_given_up},
    {"dovetail_log_gaps_total",
     "Times a peer needed deltas already truncated from the delta log.",
     &ShardStats::log_gaps},
    {"dovetail_read_mismatches_total", "Reads whose replicas differed.",
     &ShardStats::read_mismatches},
    {"dovetail_clock_refusals_total",
     "Timestamps too far ahead of this node's clock.",
     &ShardStats::clock_refusals},
    {"dovetail_redis_commands_total",
     "Redis commands executed on this node as leaseholder.",
     &ShardStats::commands_run},
    {"dovetail_redis_passed_total",
     "Redis command batches forwarded to the leaseholder.",
     &ShardStats::commands_passed},
    {"dovetail_homes_taken_total", "Partition leases acquired by this node.",
     &ShardStats::homes_taken},
    {"dovetail_homes_unsure_total",
     "Leases acquired without a majority of replicas that has every write.",
     &ShardStats::homes_unsure},
    {"dovetail_corruptions_total",
     "Rows or deltas that failed to decode or were inconsistent.",
     &ShardStats::corruptions},
    {"dovetail_operation_ids_reused_total",
     "Exactly-once operation ids reused for a different operation.",
     &ShardStats::ids_reused},
    {"dovetail_expired_removed_total",
     "Expired objects that this node removed.", &ShardStats::expired_removed},
    {"dovetail_expiry_held_back",
     "Shards that keep expired objects because this node's clock differs from "
     "those of too many owners.",
     &ShardStats::expiry_held_back},
    {"dovetail_partitions_quarantined",
     "Partitions quarantined because of corruption.", &ShardStats::quarantined},
    {"dovetail_range_syncs_total",
     "Hash-tree repairs started because no delta log reached back far enough.",
     &ShardStats::range_syncs},
    {"dovetail_range_syncs_done_total", "Hash-tree repairs completed.",
     &ShardStats::range_syncs_done},
    {"dovetail_range_rows_total", "Rows received by hash-tree repair.",
     &ShardStats::range_rows},
    {"dovetail_range_bytes_sent_total",
     "Bytes of rows sent to peers for hash-tree repair.",
     &ShardStats::range_bytes_sent},
    {"dovetail_transfer_pace_bytes",
     "Current inbound rate limit of hash-tree repair in bytes per second (0: "
     "no limit). It is lower while ramping up or yielding to requests.",
     &ShardStats::transfer_pace},
    {"dovetail_transfer_yields_total",
     "Times transfers were throttled because request latency rose.",
     &ShardStats::transfer_yields},
    {"dovetail_partitions_filling",
     "Partitions that are bootstrapping or under repair and serve no reads.",
     &ShardStats::filling},
    {"dovetail_partitions_incomplete",
     "Partitions still bootstrapping on this node after a ring change.",
     &ShardStats::incomplete},
    {"dovetail_partitions_filled_total",
     "Partitions bootstrapped on this node after a ring change.",
     &ShardStats::filled},
    {"dovetail_scrubbed_leaves_total",
     "Digest leaves whose rows were compared with the digest.",
     &ShardStats::scrubbed_leaves},
    {"dovetail_damaged_leaves_total",
     "Digest leaves found with lost or altered rows.",
     &ShardStats::damaged_leaves},
    {"dovetail_partitions_mended_total",
     "Partitions repaired after corruption.", &ShardStats::mended},
    {"dovetail_values_restored_total",
     "Values that were lost here and have been restored.",
     &ShardStats::restored},
    {"dovetail_losses_accepted_total",
     "Corrupt row ranges abandoned because no replica could restore them "
     "(--accept-loss).",
     &ShardStats::losses_accepted},
    {"dovetail_divergences_total",
     "Times a peer had applied the same deltas but held different rows.",
     &ShardStats::divergences},
    {"dovetail_hints", "Hints stored for unreachable replicas.",
     &ShardStats::hints},
    {"dovetail_hint_bytes", "Bytes of hints stored for unreachable replicas.",
     &ShardStats::hint_bytes},
    {"dovetail_partitions_handed_over_total",
     "Partitions dropped from this node after handoff to their owners.",
     &ShardStats::handed_over},
    {"dovetail_partitions_emptying",
     "Dropped partitions whose data is still being deleted.",
     &ShardStats::emptying},
    {"dovetail_context_intervals",
     "Intervals in the causal contexts of all partitions: about one for each "
     "start of a node, session or edge, in each partition that it wrote to, "
     "until it is folded.",
     &ShardStats::context_intervals},
    {"dovetail_folded_intervals",
     "Intervals that have moved from causal contexts to the fold tables on "
     "disk.",
     &ShardStats::folded_intervals},
    {"dovetail_windowed_reads_total",
     "Quorum reads that had to merge a wide counter entry by entry.",
     &ShardStats::windowed_reads},
    {"dovetail_digest_reads_total",
     "Quorum reads of other nodes that were confirmed without reading rows.",
     &ShardStats::digest_reads},
    {"dovetail_whole_summaries_total",
     "Large causal contexts sent to peers in full rather than incrementally.",
     &ShardStats::whole_summaries},
    {"dovetail_unknown_bases_total",
     "Incremental peer messages dropped because their base message was lost.",
     &ShardStats::bases_unknown},
    {"dovetail_follows_held", "Edge and watch requests waiting for a change.",
     &ShardStats::follows_held},
    {"dovetail_follow_memory_bytes",
     "Bytes held by edge and watch requests and their responses.",
     &ShardStats::follow_bytes},
    {"dovetail_follow_bytes_sent_total", "Bytes sent to edges and watches.",
     &ShardStats::follow_bytes_sent},
    {"dovetail_follows_refused_total",
     "Edge and watch requests rejected because there were too many.",
     &ShardStats::follows_refused},
    {"dovetail_journal_bytes",
     "Size of the in-memory journal of recent changes, in bytes.",
     &ShardStats::journal_bytes},
    {"dovetail_journal_misses_total",
     "Partitions that an edge or watch had to compare, because the journal did "
     "not reach back far enough (journal_mb).",
     &ShardStats::journal_misses},
};

void AddProcess(const NodeMetrics& metrics, Families& families) {
  families.Gauge("dovetail_build_info",
                 "Always 1; the labels have the running version.", uint64_t{1},
                 {{"version", metrics.version}});
  families.Gauge("process_start_time_seconds",
                 "Start of this process, in seconds since the Unix epoch.",
                 absl::ToDoubleSeconds(metrics.started - absl::UnixEpoch()));
}

// Whether its series begin at 0 and not with the first request that ends so:
// else a rate would not see the first burst of failures.
bool IsExpected(absl::StatusCode outcome) {
  switch (outcome) {
    case absl::StatusCode::kOk:
    case absl::StatusCode::kInvalidArgument:
    case absl::StatusCode::kDeadlineExceeded:
    case absl::StatusCode::kFailedPrecondition:
    case absl::StatusCode::kResourceExhausted:
    case absl::StatusCode::kUnavailable:
    case absl::StatusCode::kDataLoss:
      return true;
    default:  // no request ends so today
      return false;
  }
}

void AddRequests(const NodeMetrics& metrics, Families& families) {
  RequestCounts counts;
  for (const ShardMeasures& shard : metrics.shards) counts.Add(shard.requests);
  for (size_t k = 0; k < replica::kRequestKinds; ++k) {
    for (size_t l = 0; l < replica::kLevelClasses; ++l) {
      const auto kind = static_cast<RequestKind>(k);
      const auto level = static_cast<LevelClass>(l);
      const auto& durations = counts.durations(kind, level);
      const Labels labels = {{"kind", std::string(NameOf(kind))},
                             {"level", std::string(NameOf(level))}};
      if (durations.count > 0) {
        families.Histogram(
            "dovetail_request_duration_seconds",
            "Time from arrival to reply, including the queue and the commit.",
            durations, labels);
      }
      for (size_t o = 0; o < replica::kOutcomes; ++o) {
        const auto outcome = static_cast<absl::StatusCode>(o);
        const uint64_t count = counts.count(kind, level, outcome);
        if (count == 0 && !IsExpected(outcome)) continue;
        Labels more = labels;
        more.push_back({"outcome", replica::OutcomeName(outcome)});
        families.Counter("dovetail_requests_total", "Requests answered.", count,
                         std::move(more));
      }
    }
  }
  families.Counter("dovetail_requests_refused_total",
                   "Requests refused because a shard's queue was full.",
                   metrics.host.requests_refused);
  families.Gauge("dovetail_client_connections", "Open client connections.",
                 uint64_t{metrics.client_connections});
  families.Gauge("dovetail_user_connections", "Open connections of end users.",
                 uint64_t{metrics.users.connections});
  families.Counter("dovetail_logins_refused_total",
                   "Logins refused on the web port.",
                   metrics.users.logins_refused);
  families.Counter("dovetail_user_calls_refused_total",
                   "Calls of end users rejected by a rate or upload limit.",
                   metrics.users.calls_refused);
  families.Counter("dovetail_membership_lookups_total",
                   "Reads of a set to check a rule with --if-member.",
                   metrics.users.membership_lookups);
  if (metrics.memory.budget > 0) {
    families.Gauge("dovetail_memory_bytes", "Allocated memory in bytes.",
                   metrics.memory.used);
    families.Gauge("dovetail_memory_budget_bytes",
                   "Memory budget in bytes; clients are throttled near it.",
                   metrics.memory.budget);
    families.Counter("dovetail_calls_refused_for_memory_total",
                     "Client calls rejected because of memory pressure.",
                     metrics.memory.refused);
  }
  if (metrics.identity_left) {
    families.Counter("dovetail_calls_slowed_for_rate_total",
                     "Responses delayed by a per-identity rate limit.",
                     metrics.rates.slowed);
    families.Counter("dovetail_calls_refused_for_rate_total",
                     "Calls rejected by a per-identity rate limit.",
                     metrics.rates.refused);
    families.Gauge("dovetail_identity_seconds_left",
                   "Seconds until this node's certificate expires.",
                   absl::ToDoubleSeconds(*metrics.identity_left));
  }
}

void AddRedis(const RequestCounts& counts, Families& families) {
  for (const RequestKind kind : {RequestKind::kRead, RequestKind::kWrite}) {
    const ClientMetric::Label label{"kind", std::string(NameOf(kind))};
    families.Histogram("dovetail_redis_request_duration_seconds",
                       "Time from parsing to the reply, including retries.",
                       counts.durations(kind, {}), {label});
    for (size_t o = 0; o < replica::kOutcomes; ++o) {
      const auto outcome = static_cast<absl::StatusCode>(o);
      const uint64_t count = counts.count(kind, {}, outcome);
      if (count == 0 && !IsExpected(outcome)) continue;
      families.Counter("dovetail_redis_requests_total",
                       "Redis data commands, once for each partition.", count,
                       {label, {"outcome", replica::OutcomeName(outcome)}});
    }
  }
}

void AddSafety(const NodeMetrics& metrics, Families& families) {
  const SafetyReport safety = metrics.health.safety.value_or(SafetyReport());
  families.Gauge("dovetail_replicas_wanted",
                 "The configured replication factor; 1 on a single node.",
                 uint64_t{metrics.copies.wanted});
  families.Gauge("dovetail_complete_replicas_min",
                 "The fewest complete, reachable replicas of any partition.",
                 uint64_t{metrics.copies.fewest});
  families.Gauge("dovetail_partitions_under_replicated",
                 "Partitions with too few complete, reachable replicas.",
                 uint64_t{metrics.copies.under_replicated});
  families.Gauge("dovetail_transfers_stalled_seconds",
                 "Time since the transfers to this node made progress.",
                 safety.transfers_stalled_ms / 1000);
  families.Gauge("dovetail_buckets_over_quota",
                 "Buckets that accept only removals.",
                 uint64_t{safety.buckets_over_quota});
  if (!metrics.identity_left) return;
  families.Gauge("dovetail_identity_lifetime_seconds",
                 "The validity period of this node's certificate.",
                 safety.identity_lifetime_ms / 1000);
}

void AddTokenKeys(const TokenKeysReport& keys, Families& families) {
  families.Gauge("dovetail_token_keys",
                 "Usable signing keys of the issuer of end users' tokens.",
                 keys.usable);
  if (keys.is_loaded) {
    families.Gauge("dovetail_token_keys_age_seconds",
                   "Time since the issuer's keys were last read.",
                   keys.age_ms / 1000);
  }
  const char* const help =
      "1 while the issuer's keys cannot be refreshed, or cached on disk.";
  families.Gauge("dovetail_token_keys_failing", help,
                 keys.refresh_error.empty() ? 0.0 : 1.0, {{"step", "refresh"}});
  families.Gauge("dovetail_token_keys_failing", help,
                 keys.cache_error.empty() ? 0.0 : 1.0, {{"step", "cache"}});
}

void AddDisk(const HealthReport& health, Families& families) {
  families.Gauge("dovetail_disk_bytes", "Size of the data's file system.",
                 health.disk_bytes);
  families.Gauge("dovetail_disk_free_bytes",
                 "Free space on the data's file system.",
                 health.disk_free_bytes);
  families.Gauge("dovetail_disk_reserve_bytes",
                 "Writes are rejected with less free space.",
                 health.disk_reserve_bytes);
  for (const auto& [operation, us] : {std::pair("fsync", health.fsync_us),
                                      std::pair("read", health.disk_read_us)}) {
    families.Gauge("dovetail_disk_latency_seconds",
                   "Median of the last few disk operations.",
                   static_cast<double>(us) / 1e6, {{"operation", operation}});
  }
  families.Gauge("dovetail_last_backup_timestamp_seconds",
                 "Start of the last complete backup; 0 if there is none.",
                 health.last_backup_ms / 1000);
}

void AddShards(const NodeMetrics& metrics, Families& families) {
  for (size_t i = 0; i < metrics.shards.size(); ++i) {
    const ShardMeasures& shard = metrics.shards[i];
    const Labels labels = {{"shard", absl::StrCat(i)}};
    families.Gauge("dovetail_requests_in_flight", "Requests in progress.",
                   uint64_t{shard.requests_in_flight}, labels);
    families.Gauge("dovetail_shard_queue_inputs",
                   "Inputs waiting for the shard.",
                   uint64_t{shard.queued_inputs}, labels);
    families.Gauge("dovetail_shard_queue_bytes",
                   "Bytes of inputs waiting for the shard.",
                   uint64_t{shard.queued_bytes}, labels);
    families.Counter("dovetail_shard_prefetches_total",
                     "Inputs that waited for a reader thread.",
                     shard.prefetches, labels);
    families.Counter(
        "dovetail_shard_writes_delayed_total",
        "Writes delayed because flushes or compactions were behind.",
        shard.writes_delayed, labels);
  }
  for (const ShardNumber& number : kShardNumbers) {
    uint64_t sum = 0;
    for (const ShardMeasures& shard : metrics.shards) {
      sum += shard.stats.*number.value;
    }
    if (std::string(number.name).ends_with("_total")) {
      families.Counter(number.name, number.help, sum);
    } else {
      families.Gauge(number.name, number.help, sum);
    }
  }
  families.Counter("dovetail_peer_messages_dropped_total",
                   "Messages from peers dropped because a queue was full.",
                   metrics.host.messages_dropped);
  families.Counter("dovetail_peer_messages_unsent_total",
                   "Messages to peers not sent because they were too large.",
                   metrics.host.messages_unsent);
}

void AddPeers(const NodeMetrics& metrics, Families& families) {
  for (const NodeMetrics::Peer& peer : metrics.peers) {
    const Labels labels = {{"peer", peer.name}};
    families.Gauge("dovetail_peer_up", "1 if the link to the peer works.",
                   uint64_t{peer.link.up}, labels);
    families.Gauge("dovetail_peer_reachable",
                   "1 if the link to the peer works and gossip does not report "
                   "the peer as dead.",
                   uint64_t{peer.reachable}, labels);
    families.Counter("dovetail_peer_frames_sent_total", "Frames sent.",
                     peer.link.frames_sent, labels);
    families.Counter("dovetail_peer_frames_received_total", "Frames received.",
                     peer.link.frames_received, labels);
    families.Counter(
        "dovetail_peer_frames_dropped_total",
        "Frames dropped because the queue was full or there was no connection.",
        peer.link.frames_dropped, labels);
    families.Counter("dovetail_peer_frame_bytes_total",
                     "Bytes of frames queued for the peer.",
                     peer.link.bytes_queued, labels);
    families.Counter(
        "dovetail_peer_sent_bytes_total",
        "Bytes sent to the peer, after compression (only between regions).",
        peer.link.bytes_sent, labels);
    families.Counter("dovetail_peer_times_up_total",
                     "Times that the link came up.", peer.link.times_up,
                     labels);
  }
}

void AddPeerTimes(const NodeMetrics& metrics, Families& families) {
  struct OverShards {
    replica::AnswerTimes times;
    uint64_t slow = 0;
  };
  std::map<NodeId, OverShards> peers;
  for (const ShardMeasures& shard : metrics.shards) {
    for (const replica::PeerTime& part : shard.peer_times) {
      OverShards& peer = peers[part.peer];
      peer.times.Add(part.times);
      peer.slow += part.slow ? 1 : 0;
    }
  }
  for (const NodeMetrics::Peer& peer : metrics.peers) {
    const auto it = peers.find(peer.id);
    if (it == peers.end()) continue;  // it was asked nothing
    const Labels labels = {{"peer", peer.name}};
    if (it->second.times.answers() > 0) {
      families.Gauge("dovetail_peer_answer_p95_seconds",
                     "95th percentile of the peer's recent read latency.",
                     absl::ToDoubleSeconds(it->second.times.p95()), labels);
    }
    families.Gauge("dovetail_peer_slow_shards",
                   "Local shards that query the peer last because it is much "
                   "slower than other peers.",
                   it->second.slow, labels);
  }
}

void AddSync(const NodeMetrics& metrics, Families& families) {
  std::map<NodeId, replica::SyncLag> lags;
  for (const ShardMeasures& shard : metrics.shards) {
    for (const replica::SyncLag& part : shard.sync_lags) {
      replica::SyncLag& lag = lags[part.peer];
      lag.events += part.events;
      lag.has_all_until = std::min(lag.has_all_until, part.has_all_until);
      lag.partitions_behind += part.partitions_behind;
      lag.partitions_unheard += part.partitions_unheard;
    }
  }
  for (const NodeMetrics::Peer& peer : metrics.peers) {
    const auto it = lags.find(peer.id);
    if (it == lags.end()) continue;  // it owns nothing that is here
    const replica::SyncLag& lag = it->second;
    const Labels labels = {{"peer", peer.name}};
    families.Gauge(
        "dovetail_sync_lag_events",
        "Changes applied here that the peer lacked in its last report.",
        lag.events, labels);
    families.Gauge("dovetail_sync_lag_seconds",
                   "Age of the oldest change that the peer may lack.",
                   absl::ToDoubleSeconds(std::max(
                       absl::ZeroDuration(), metrics.now - lag.has_all_until)),
                   labels);
    families.Gauge("dovetail_sync_partitions_behind",
                   "Partitions in which the peer is behind this node.",
                   uint64_t{lag.partitions_behind}, labels);
    families.Gauge(
        "dovetail_sync_partitions_unheard",
        "Partitions that the peer has not reported since this node started.",
        uint64_t{lag.partitions_unheard}, labels);
  }
}

void AddGossip(const NodeMetrics& metrics, Families& families) {
  constexpr std::array<const char*, replica::kMemberStates> kStates = {
      "alive", "suspect", "dead", "left"};
  for (size_t i = 0; i < metrics.members.size(); ++i) {
    families.Gauge("dovetail_gossip_members",
                   "Members known to gossip, including this node.",
                   metrics.members[i], {{"state", kStates[i]}});
  }
  const replica::MembershipCounters& gossip = metrics.gossip;
  families.Counter("dovetail_gossip_probes_failed_total",
                   "Probes of members that were not answered.",
                   gossip.probes_failed);
  families.Counter("dovetail_gossip_suspicions_total",
                   "Members suspected by this node's own probes.",
                   gossip.suspicions_raised);
  families.Counter("dovetail_gossip_refutations_total",
                   "Times that this node refuted a suspicion of itself.",
                   gossip.refutations);
  families.Counter("dovetail_gossip_stalls_total",
                   "Process stalls that this node detected in itself.",
                   gossip.stalls);
  families.Counter("dovetail_gossip_members_refused_total",
                   "Members refused because there are too many.",
                   gossip.members_refused);
  families.Counter(
      "dovetail_gossip_claims_refused_total",
      "Gossip updates ignored because their incarnation is in the future.",
      gossip.claims_refused);
  families.Counter("dovetail_gossip_relays_refused_total",
                   "Relayed probes refused because there were too many.",
                   gossip.relays_refused);
  families.Counter(
      "dovetail_gossip_pings_for_others_total",
      "Probes received at this address that were meant for another node.",
      gossip.pings_for_others);
  families.Gauge(
      "dovetail_gossip_local_health",
      "Lifeguard local health score: 0 is healthy, higher is slower.",
      uint64_t{metrics.local_health});
  families.Gauge("dovetail_gossip_rumors_queued",
                 "Membership updates queued for gossip.",
                 uint64_t{metrics.rumors_queued});
  families.Gauge("dovetail_ring_epoch",
                 "Epoch of the ring that this node uses.", metrics.ring_epoch);
  const std::string& reason = metrics.autopilot_waiting;
  families.Gauge("dovetail_autopilot_waiting",
                 "1 while the autopilot waits, with its reason.",
                 reason.empty() ? 0.0 : 1.0,
                 {{"reason", reason.empty() ? "none" : reason}});
}

}  // namespace

std::string ToPrometheusText(const NodeMetrics& metrics) {
  Families families;
  AddProcess(metrics, families);
  AddRequests(metrics, families);
  AddRedis(metrics.redis, families);
  AddSafety(metrics, families);
  if (metrics.health.token_keys)
    AddTokenKeys(*metrics.health.token_keys, families);
  AddDisk(metrics.health, families);
  AddShards(metrics, families);
  AddPeers(metrics, families);
  AddPeerTimes(metrics, families);
  AddSync(metrics, families);
  AddGossip(metrics, families);
  for (const auto& [name, value] : metrics.storage) {
    families.Gauge(absl::StrCat("dovetail_rocksdb_", name),
                   absl::StrCat("RocksDB: ", name, "."), value);
  }
  for (const auto& [name, help, value, kind] : metrics.counters) {
    Labels labels;
    if (kind != nullptr) labels = {{"kind", kind}};
    families.Counter(name, help, value, labels);
  }
  return families.Text();
}

}  // namespace dovetail::net
