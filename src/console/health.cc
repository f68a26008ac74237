#include "src/console/health.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "crdt/text.h"
#include "net/tls/identity.h"
#include "src/console/access_findings.h"
#include "src/console/phrases.h"
#include "src/console/recovery_findings.h"

namespace dovetail::console {
namespace {

using enum Severity;
using net::ClusterMember;
using net::HealthReport;
using replica::NodeId;

// src/package/monitoring/alerts.yml has the same thresholds.
constexpr uint64_t kSlowFsyncUs = 200'000;
constexpr uint64_t kSlowDiskReadUs = 20'000;
constexpr uint64_t kDiskFreePercentMin = 10;
constexpr uint64_t kMemoryPercentMax = 85;
constexpr uint64_t kLagMsMax = 60'000;
constexpr uint64_t kTokenKeysAgeMsMax = 600'000;
constexpr absl::Duration kCertificateUrgent = absl::Hours(72);

// Nodes with the same problem share a finding. NODE stands for the first.
struct Problem {
  Severity severity;
  const char* kind;
  const char* title;
  const char* advice;
  const char* command = "";
  bool takes_all_nodes = false;  // the others are appended to the command
};

constexpr char kRemoveNode[] =
    "dovetail cluster remove NODE && dovetail cluster commit";
constexpr Problem kUnreachable{
    kDegraded, "unreachable", "Unreachable",
    "Start the node or repair its network. Only if it is gone for good:",
    kRemoveNode};
constexpr Problem kUnreachableFromMinority{
    kDegraded, "unreachable", "Unreachable",
    "Start those nodes or repair the network. They may still be serving "
    "clients."};
constexpr Problem kUnreachableAndNeeded{
    kDegraded, "unreachable", "Unreachable",
    "It may have the only copy of recent writes. Start the node or repair its "
    "network. Only if its disk is lost, give up those writes:",
    kRemoveNode};
constexpr Problem kUnreachableVoter{
    kDegraded, "unreachable", "Unreachable",
    "The ring cannot change without it, and it may have the only copy of "
    "recent "
    "writes. Start the node or repair its network. Only if its disk is lost:",
    "dovetail cluster remove NODE && dovetail cluster commit --without-vote"};
constexpr Problem kUntrusted{
    kDegraded, "untrusted_certificate", "TLS handshakes fail",
    "Open connections still work, but new ones do not. Restart nothing until "
    "all certificates are valid and from a CA that all nodes trust; the logs "
    "have details."};
constexpr Problem kDuplicate{
    kDegraded, "duplicate", "A copy of a node's data directory was refused",
    "Stop the copy, or start it with --new-cluster NAME."};
constexpr Problem kBadAddress{
    kDegraded, "advertise", "Client address does not work",
    "Clients and backups cannot connect to it. Correct its `advertise` setting "
    "or the firewall."};
constexpr Problem kForeignNetwork{
    kHealthy, "advertise", "No client address works from this machine",
    "Backups and routing need them. If this machine should reach them, correct "
    "the `advertise` settings."};
constexpr Problem kNotMember{
    kHealthy, "not_member", "Running, but not a member",
    "It owns nothing. Stop it once it has handed off its data, or add it:",
    "dovetail cluster join NODE && dovetail cluster commit"};
constexpr Problem kBrokenLinks{
    kDegraded, "partial_partition", "Partial network partition",
    "Check the firewall and the advertised peer addresses:",
    "dovetail cluster members"};
constexpr Problem kStalled{kCritical, "stalled", "Not serving requests",
                           "Check its disk and log. Before restarting it:",
                           "dovetail cluster health --can-stop NODE"};
constexpr char kFreeSpace[] =
    "Delete data (see `dovetail bucket usage`), move old backups away, enlarge "
    "the disk, add a node or turn off universal compaction. After deleting, "
    "reclaim the space:";
constexpr Problem kDiskFull{kCritical,
                            "disk_full",
                            "Disk full, writes are rejected",
                            kFreeSpace,
                            "dovetail cluster compact NODE",
                            true};
constexpr Problem kDiskLow{kDegraded,
                           "disk_nearly_full",
                           "Disk nearly full",
                           kFreeSpace,
                           "dovetail cluster compact NODE",
                           true};
constexpr Problem kSlowDisk{
    kDegraded, "slow_disk", "Slow disk",
    "Check the device and what else uses it. To move its data to a new node:",
    "dovetail cluster replace NODE NEW && dovetail cluster commit"};
constexpr Problem kSlowNode{
    kHealthy, "slow_node", "Slow to answer reads",
    "Reads avoid it. If this persists, check its CPU and network."};
constexpr char kRenew[] =
    "Renew it, and copy the new file to the node, which reloads it:";
constexpr Problem kExpiring{kDegraded, "certificate", "Certificate expiring",
                            kRenew, "dovetail ca renew"};
constexpr Problem kForeignExpiring{kDegraded, "certificate",
                                   "Certificate expiring",
                                   "Renew it with the CA that issued it. The "
                                   "node reloads the file by itself."};
constexpr Problem kNoTokenKeys{
    kCritical, "no_token_keys", "No end user can log in",
    "The node needs an RSA (2048 to 8192 bits), ECDSA or Ed25519 signing key "
    "of the issuer. Check the issuer, `jwt_issuer` and `jwks`."};
constexpr Problem kStaleTokenKeys{
    kHealthy, "stale_token_keys", "Cannot refresh the token issuer's keys",
    "Keys that the issuer has withdrawn since then still work. Check the "
    "issuer and the network, or the file that `jwks` names."};
constexpr Problem kTokenKeyCache{
    kDegraded, "token_key_cache", "Cannot cache the token issuer's keys",
    "If the node restarts while the issuer is down, it may lack the current "
    "keys. Check its disk, and the file JWKS in its data directory."};
constexpr Problem kCorrupt{
    kDegraded, "corruption", "Corrupt data",
    "The node repairs it from other replicas. If the disk is failing:",
    "dovetail cluster replace NODE NEW && dovetail cluster commit"};
constexpr Problem kMemory{
    kDegraded, "memory", "Low on memory",
    "Clients are throttled. Add memory, or reduce the node's caches."};
constexpr Problem kClock{kDegraded, "clock", "Clock not confirmed by its peers",
                         "Expired objects stay on disk. Start any nodes that "
                         "are down, and check the time synchronization:",
                         "timedatectl"};
constexpr Problem kFailing{
    kDegraded, "failing_requests", "Requests are failing",
    "See the other findings, and the errors that clients get."};
constexpr Problem kLagging{
    kDegraded, "lag", "Replica is behind",
    "It catches up by itself. If the lag grows, check its load and network:",
    "dovetail cluster status"};
constexpr Problem kBootstrapping{
    kHealthy, "transfers", "Receiving data",
    "To follow the progress:", "dovetail cluster transfers"};
constexpr Problem kRedisBlocked{
    kCritical, "redis_blocked", "The Redis port serves no data",
    "The node tries again by itself. Export the objects, and then delete them "
    "with `dovetail bucket clear`:",
    "dovetail export BUCKET"};
constexpr Problem kNoReport{kHealthy, "no_report", "No health report",
                            "It has just connected."};
constexpr Problem kOut{kHealthy, "out", "Taken out as dead",
                       "Reset counters are not garbage-collected meanwhile. If "
                       "it is gone for good:",
                       kRemoveNode};

// Partitions in which the owners that are not `absent` are no majority of some
// region. With `owner`, only its partitions and its region count.
uint32_t CountWithoutMajority(const replica::Ring& ring,
                              const std::set<NodeId>& absent,
                              const ClusterMember* owner = nullptr) {
  uint32_t count = 0;
  for (uint32_t p = 0; !absent.empty() && p < ring.partitions(); ++p) {
    const auto partition = static_cast<replica::PartitionId>(p);
    if (owner != nullptr && !ring.Owns(owner->id, partition)) continue;
    std::map<absl::string_view, uint32_t> by_region;
    uint32_t total = 0;
    bool lost = false;
    for (const NodeId id : ring.Owners(partition)) {
      if (!absent.contains(id)) continue;
      const std::string& region = ring.Find(id)->region;
      lost |= 2 * ++total >= ring.replicas();
      // With fewer than three, a region relies on the others anyway.
      if (ring.replicas(region) >= 3 &&
          (owner == nullptr || owner->region == region))
        lost |= 2 * ++by_region[region] >= ring.replicas(region);
    }
    count += lost ? 1 : 0;
  }
  return count;
}

// The largest lag that any peer reports, in ms.
std::map<NodeId, uint64_t> LagsIn(const ClusterView& view) {
  std::map<NodeId, uint64_t> lags;
  for (const ClusterMember& member : view.members) {
    if (!member.health) continue;
    for (const auto& [peer, ms] : member.health->lagging)
      lags[peer] = std::max(lags[peer], ms);
  }
  return lags;
}

bool HasUntrustedPeers(const ClusterMember& member) {
  return member.health && member.health->safety &&
         !member.health->safety->untrusted.empty();
}

std::string FailuresText(const HealthReport& report) {
  std::string text = absl::StrCat(report.failures, " of the last ",
                                  report.reads + report.writes);
  if (report.safety && report.safety->failure_code != 0)
    absl::StrAppend(&text, ", mostly with ",
                    absl::StatusCodeToString(static_cast<absl::StatusCode>(
                        report.safety->failure_code)));
  return text;
}

class Assessment {
 public:
  Assessment(const Survey& cluster, absl::Time now)
      : cluster_(cluster),
        view_(cluster.view),
        now_(now),
        lags_(LagsIn(view_)) {
    for (const ClusterMember& member : view_.members) {
      if (member.in_ring && !member.reachable) down_.insert(member.id);
    }
  }

  Health Run() && {
    CheckQuorums();
    for (const ClusterMember& member : view_.members) {
      if (down_.contains(member.id))
        Note(UnreachableProblem(), member.name,
             member.condition == net::Condition::kDead
                 ? "for " + DurationText(member.since)
                 : "");
    }
    for (const ClusterMember& member : view_.members) {
      if (!member.reachable) continue;
      CheckCertificate(member);
      if (!member.in_ring) Note(kNotMember, member.name, "");
      if (!member.health) {
        Note(kNoReport, member.name, "");
        continue;
      }
      CheckDisk(member.name, *member.health);
      CheckService(member, *member.health);
      if (member.health->safety) CheckPeers(member, *member.health->safety);
      if (!member.health->redis_fault.empty())
        Note(kRedisBlocked, member.name, member.health->redis_fault);
      if (member.health->token_keys)
        CheckTokenKeys(member.name, *member.health->token_keys);
    }
    CheckAddresses();
    CheckSettings();
    findings_.append_range(AssessRecovery(cluster_));
    findings_.append_range(AssessAccess(cluster_));
    for (const auto& [problem, group] : groups_)
      findings_[group.finding].summary =
          absl::StrCat(problem->title, ": ", ShortList(group.details));
    std::ranges::stable_sort(findings_, std::greater(), &Finding::severity);
    const Severity worst =
        findings_.empty() ? kHealthy : findings_.front().severity;
    const net::CopyCensus& copies = cluster_.copies;
    return {worst, std::move(findings_), copies.wanted, copies.fewest,
            copies.under_replicated};
  }

 private:
  void Note(const Problem& problem, const std::string& node,
            absl::string_view detail, Severity at_least = kHealthy) {
    const auto [group, added] =
        groups_.try_emplace(&problem, Group{findings_.size(), {}});
    if (added) {
      findings_.push_back(
          {problem.severity, problem.kind, "", problem.advice,
           absl::StrReplaceAll(problem.command,
                               {{"NODE", NameInCommand(node)}})});
    }
    Finding& finding = findings_[group->second.finding];
    finding.severity = std::max(finding.severity, at_least);
    if (!added && problem.takes_all_nodes)
      absl::StrAppend(&finding.command, " ", NameInCommand(node));
    finding.nodes.push_back(node);
    group->second.details.push_back(
        detail.empty() ? crdt::Word(node)
                       : absl::StrCat(crdt::Word(node), " (", detail, ")"));
  }

  const Problem& UnreachableProblem() const {
    if (cut_off_) return kUnreachableFromMinority;
    // The first vote needs every member.
    if (!cluster_.config.ring->voted()) return kUnreachableVoter;
    return 2 * cluster_.copies.fewest < cluster_.copies.wanted
               ? kUnreachableAndNeeded
               : kUnreachable;
  }

  void CheckQuorums() {
    const replica::Ring& ring = *cluster_.ring;
    const uint32_t lost = CountWithoutMajority(ring, down_);
    if (lost == 0) return;
    findings_.push_back(
        {kCritical, "no_quorum",
         absl::StrCat("No quorum: ", lost, " of ", ring.partitions(),
                      " partitions lack a majority of their replicas"),
         cut_off_ ? absl::StrCat(
                        crdt::Word(view_.node_name),
                        " may be the node that is cut off. Ask another one:")
                  : "Strict requests fail there, and others may miss writes. "
                    "Bring the unreachable nodes back.",
         cut_off_ ? "dovetail --node HOST:PORT cluster health" : ""});
  }

  void CheckCertificate(const ClusterMember& member) {
    const uint64_t ends_ms =
        member.health ? member.health->identity_ends_ms : 0;
    const absl::Duration left =
        (ends_ms == 0 ? member.identity_ends
                      : absl::UnixEpoch() + absl::Milliseconds(ends_ms)) -
        now_;
    const absl::Duration lifetime = CertificateLifetime(member);
    if (left > net::WarnBeforeEnd(lifetime)) return;
    const bool known = lifetime > absl::ZeroDuration();
    const bool urgent =
        left < kCertificateUrgent && (!known || left < lifetime / 10);
    Note(known && member.health->safety->foreign_ca ? kForeignExpiring
                                                    : kExpiring,
         member.name,
         left > absl::ZeroDuration() ? "in " + DurationText(left) : "expired",
         urgent ? kCritical : kDegraded);
  }

  void CheckPeers(const ClusterMember& member,
                  const net::SafetyReport& report) {
    std::vector<std::string> untrusted;
    for (const NodeId id : report.untrusted) {
      if (const ClusterMember* peer = cluster_.Find(id))
        untrusted.push_back(crdt::Word(peer->name));
    }
    if (!untrusted.empty())
      Note(kUntrusted, member.name, "with " + ShortList(untrusted));
    for (const auto& [id, address] : report.duplicates) {
      const ClusterMember* const original = cluster_.Find(id);
      if (original != nullptr && copied_.insert(id).second)
        Note(kDuplicate, original->name,
             "the copy is at " + crdt::Word(address));
    }
    if (member.id == view_.node && report.buckets_over_quota > 0)
      findings_.push_back(
          {kHealthy, "over_quota",
           "Over quota: " + Counted(report.buckets_over_quota, "bucket"),
           "Only removals are accepted there. To see the sizes:",
           "dovetail bucket usage"});
  }

  void CheckTokenKeys(const std::string& node,
                      const net::TokenKeysReport& keys) {
    const bool is_failing = !keys.refresh_error.empty();
    const std::string error =
        is_failing ? ": " + crdt::Word(keys.refresh_error) : std::string();
    const std::string age = DurationText(absl::Milliseconds(keys.age_ms));
    if (!keys.is_loaded) {
      if (is_failing) Note(kNoTokenKeys, node, "cannot read the keys" + error);
    } else if (keys.usable == 0) {
      Note(
          kNoTokenKeys, node,
          absl::StrCat("the issuer listed no usable key ", age, " ago", error));
    } else if (is_failing) {
      Note(kStaleTokenKeys, node,
           absl::StrCat("last read ", age, " ago", error),
           keys.age_ms > kTokenKeysAgeMsMax ? kDegraded : kHealthy);
    }
    if (!keys.cache_error.empty())
      Note(kTokenKeyCache, node, crdt::Word(keys.cache_error));
  }

  void CheckAddresses() {
    const bool all = cluster_.bad_addresses.size() + down_.size() >=
                     cluster_.ring->spec().members.size();
    for (const ClusterMember& member : view_.members) {
      // A certificate explains it better.
      if (cluster_.bad_addresses.contains(member.id) &&
          !HasUntrustedPeers(member))
        Note(all ? kForeignNetwork : kBadAddress, member.name,
             cluster_.bad_addresses.at(member.id).message());
    }
  }

  void CheckDisk(const std::string& node, const HealthReport& report) {
    const uint64_t free = report.disk_free_bytes;
    if (report.disk_bytes > 0 &&
        free < std::max(2 * report.disk_reserve_bytes,
                        report.disk_bytes / 100 * kDiskFreePercentMin)) {
      Note(free < report.disk_reserve_bytes ? kDiskFull : kDiskLow, node,
           absl::StrCat(BytesText(free), " of ", BytesText(report.disk_bytes),
                        " free"));
    }
    if (report.fsync_us >= kSlowFsyncUs) {
      Note(kSlowDisk, node,
           "an fsync takes " +
               DurationText(absl::Microseconds(report.fsync_us)));
    } else if (report.disk_read_us >= kSlowDiskReadUs) {
      Note(kSlowDisk, node,
           "a read takes " +
               DurationText(absl::Microseconds(report.disk_read_us)));
    }
    if (report.quarantined > 0)
      Note(kCorrupt, node, Counted(report.quarantined, "partition"));
  }

  void CheckService(const ClusterMember& member, const HealthReport& report) {
    const std::string& node = member.name;
    if (report.stalled_ms >= net::kStalledMs)
      Note(kStalled, node,
           "for " + DurationText(absl::Milliseconds(report.stalled_ms)));
    if (report.memory_budget_bytes > 0 &&
        report.memory_bytes >
            report.memory_budget_bytes / 100 * kMemoryPercentMax)
      Note(kMemory, node,
           absl::StrCat(BytesText(report.memory_bytes), " of ",
                        BytesText(report.memory_budget_bytes), " used"));
    if (report.expiry_held_back > 0) Note(kClock, node, "");
    if (const uint64_t requests = report.reads + report.writes;
        report.failures > std::max<uint64_t>(requests / 100, 2))
      Note(kFailing, node, FailuresText(report),
           2 * report.failures > requests ? kCritical : kDegraded);
    if (report.transfers > 0) {
      if (!report.transfers_stalled())
        Note(kBootstrapping, node, Counted(report.transfers, "partition"));
    } else if (lags_[member.id] > kLagMsMax) {
      Note(kLagging, node,
           "by " + DurationText(absl::Milliseconds(lags_[member.id])));
    }
    if (member.slow_for.size() > 1) Note(kSlowNode, node, "");
    if (!HasUntrustedPeers(member)) CheckLinks(node, report);
  }

  // Nodes that have just started are still connecting.
  void CheckLinks(const std::string& node, const HealthReport& report) {
    constexpr uint64_t kConnectingMs = 10'000;
    std::vector<std::string> peers;
    for (const NodeId id : report.unreachable) {
      const ClusterMember* const peer =
          down_.contains(id) ? nullptr : cluster_.Find(id);
      if (peer != nullptr && peer->health && !HasUntrustedPeers(*peer) &&
          std::min(report.uptime_ms, peer->health->uptime_ms) > kConnectingMs)
        peers.push_back(crdt::Word(peer->name));
    }
    if (!peers.empty())
      Note(kBrokenLinks, node, "cannot reach " + ShortList(peers));
  }

  void CheckSettings() {
    for (const std::string& warning : view_.warnings)
      findings_.push_back(
          {kDegraded, "redundancy", "Redundancy: " + warning, "", ""});
    for (const std::string& source : view_.restoring) {
      const std::string name = crdt::Word(source);
      findings_.push_back(
          {kDegraded, "restoring",
           "A restore of cluster " + name + " has not finished",
           "Until it has, expired objects stay on disk and some writes to them "
           "fail. If it was interrupted, run it again. Only to give it up:",
           "dovetail cluster abandon-restore " + name});
    }
    if (view_.transfers_paused)
      findings_.push_back({kDegraded, "paused", "Transfers are paused",
                           "Lost replicas are not rebuilt until you run:",
                           "dovetail cluster resume"});
    if (const auto& voted = cluster_.config.ring->voted(); voted && !cut_off_) {
      for (const replica::RingMember& member : voted->out)
        Note(kOut, member.name, "");
    }
  }

  struct Group {
    size_t finding;
    std::vector<std::string> details;
  };

  const Survey& cluster_;
  const ClusterView& view_;
  const absl::Time now_;
  const bool cut_off_ = MayBeCutOff(cluster_);
  std::map<NodeId, uint64_t> lags_;
  std::set<NodeId> down_;
  std::set<NodeId> copied_;
  std::vector<Finding> findings_;
  std::map<const Problem*, Group> groups_;
};

// Null if requests can rely on it.
const char* WhyUnreliable(const Survey& cluster, const ClusterMember& member,
                          NodeId stopped,
                          const std::map<NodeId, uint64_t>& lags) {
  if (!member.reachable) return "is unreachable";
  if (!member.load || member.load_age > absl::Seconds(5))
    return "has not reported lately";
  if (member.load->filling > 0 || member.load->epoch != cluster.ring->epoch())
    return "is still receiving data";
  if (member.health && member.health->disk_full()) return "has a full disk";
  if (lags.contains(member.id)) return "is catching up";
  if (!member.health) return "has not reported its health yet";
  const HealthReport& report = *member.health;
  if (report.uptime_ms < 2 * net::kLagReportedMs) return "has just started";
  for (const NodeId id : report.unreachable) {
    const ClusterMember* const peer = cluster.Find(id);
    if (id != stopped && peer != nullptr && peer->reachable)
      return "cannot reach a node that is up";
  }
  if (report.quarantined > 0) return "has corrupt partitions";
  if (!cluster.copies.IsComplete(member.id, *cluster.ring))
    return "has incomplete replicas";
  if (report.safety &&
      std::ranges::any_of(report.safety->untrusted,
                          [&](NodeId id) { return id != stopped; }))
    return "fails TLS handshakes with other members";
  return report.stalled_ms >= net::kStalledMs ? "is not serving requests"
                                              : nullptr;
}

}  // namespace

const char* NameOf(Severity severity) {
  if (severity == kHealthy) return "healthy";
  return severity == kDegraded ? "degraded" : "critical";
}

Health AssessHealth(const Survey& cluster, absl::Time now) {
  return Assessment(cluster, now).Run();
}

nlohmann::ordered_json ToJson(const Health& health) {
  auto findings = nlohmann::ordered_json::array();
  for (const Finding& it : health.findings) {
    findings.push_back({{"severity", it.label()},
                        {"kind", it.kind},
                        {"nodes", it.nodes},
                        {"summary", it.summary},
                        {"advice", it.advice},
                        {"command", it.command}});
  }
  return {{"verdict", NameOf(health.verdict)},
          {"findings", findings},
          {"copies",
           {{"wanted", health.copies_wanted},
            {"fewest", health.fewest_copies},
            {"under_replicated", health.under_replicated}}}};
}

absl::StatusOr<std::vector<std::string>> ObjectionsToStopping(
    const Survey& cluster, const std::string& node) {
  const auto& members = cluster.view.members;
  const auto stopped = std::ranges::find(members, node, &ClusterMember::name);
  if (stopped == members.end())
    return absl::InvalidArgumentError(
        absl::StrCat("there is no node named ", crdt::Word(node),
                     "; see `dovetail cluster members`"));
  const auto lags = LagsIn(cluster.view);
  std::set<NodeId> absent = {stopped->id};
  std::vector<std::string> reasons;
  bool moving = false;
  for (const ClusterMember& member : members) {
    if (member.id == stopped->id || member.partitions == 0) continue;
    moving |= member.reachable && member.load &&
              (member.load->filling > 0 ||
               member.load->epoch != cluster.ring->epoch());
    if (const char* const why =
            WhyUnreliable(cluster, member, stopped->id, lags)) {
      absent.insert(member.id);
      reasons.push_back(absl::StrCat(crdt::Word(member.name), " ", why));
    }
  }
  std::vector<std::string> objections;
  if (const uint32_t lost =
          CountWithoutMajority(*cluster.ring, absent, &*stopped);
      lost > 0) {
    if (cluster.ring->replicas() < 3)
      reasons.push_back(
          absl::StrCat("the replication factor is ", cluster.ring->replicas()));
    objections.push_back(absl::StrCat(
        Counted(lost, "partition"),
        " would lack a majority of up-to-date replicas: ", ShortList(reasons)));
  }
  if (HasUntrustedPeers(*stopped))
    objections.push_back(
        "its TLS handshakes with other members fail, so it could not "
        "reconnect");
  if (moving && stopped->reachable && stopped->load && stopped->load->held > 0)
    objections.push_back(
        "data is moving, and this node may be a source; see `dovetail cluster "
        "transfers`");
  return objections;
}

}  // namespace dovetail::console
