#include "net/wire/health_codec.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "net/wire/client_codec.h"
#include "net/wire/frame.h"
#include "net/wire/guarded.h"
#include "net/wire/maintenance_codec.h"
#include "net/wire/wire_data.h"
#include "replica/cluster/bucket_table.h"

namespace dovetail::net {
namespace {

void EncodeSafety(const SafetyReport& report, wire::SafetyReport::Builder out) {
  out.setCopies(AsData(report.copies));
  out.setNewDisk(report.new_disk);
  out.setTransfersStalledMs(report.transfers_stalled_ms);
  out.setIdentityLifetimeMs(report.identity_lifetime_ms);
  out.setForeignCa(report.foreign_ca);
  out.setFailureCode(report.failure_code);
  out.setBucketsOverQuota(report.buckets_over_quota);
  auto untrusted = out.initUntrusted(Size(report.untrusted.size()));
  for (unsigned i = 0; i < untrusted.size(); ++i)
    untrusted.set(i, replica::Index(report.untrusted[i]));
  auto duplicate = report.duplicates.begin();
  for (auto to : out.initDuplicates(Size(report.duplicates.size()))) {
    to.setNode(replica::Index(duplicate->first));
    to.setAddress(AsText(duplicate++->second));
  }
  auto bucket = report.bucket_sizes.begin();
  for (auto to : out.initBucketSizes(Size(report.bucket_sizes.size()))) {
    to.setBucketHash(bucket->first);
    EncodeBucketSize(bucket++->second, to.initSize());
  }
  if (!report.in_doubt.empty()) {
    auto in_doubt = out.initInDoubt(Size(report.in_doubt.size()));
    for (unsigned i = 0; const replica::PartitionId partition : report.in_doubt)
      in_doubt.set(i++, replica::Index(partition));
  }
  out.setStuckFollows(report.stuck_follows);
}

absl::StatusOr<SafetyReport> DecodeSafety(wire::SafetyReport::Reader in) {
  if (std::max(in.getUntrusted().size(), in.getDuplicates().size()) >
          replica::kMembersMax ||
      in.getBucketSizes().size() > replica::kBucketRecordsMax ||
      std::max<size_t>(in.getCopies().size(), in.getInDoubt().size()) >
          replica::kPartitionsMax)
    return absl::InvalidArgumentError("a health report is too large");
  SafetyReport report;
  report.copies = AsString(in.getCopies());
  report.new_disk = in.getNewDisk();
  report.transfers_stalled_ms = in.getTransfersStalledMs();
  report.identity_lifetime_ms = in.getIdentityLifetimeMs();
  report.foreign_ca = in.getForeignCa();
  report.failure_code = in.getFailureCode();
  report.buckets_over_quota = in.getBucketsOverQuota();
  for (const uint64_t id : in.getUntrusted())
    report.untrusted.push_back(replica::NodeId{id});
  for (const auto one : in.getDuplicates())
    report.duplicates[replica::NodeId{one.getNode()}] =
        AsString(one.getAddress());
  for (const auto one : in.getBucketSizes())
    report.bucket_sizes[one.getBucketHash()] = DecodeBucketSize(one.getSize());
  for (const uint16_t partition : in.getInDoubt())
    report.in_doubt.insert(replica::PartitionId{partition});
  report.stuck_follows = in.getStuckFollows();
  return report;
}

void EncodeTokenKeys(const TokenKeysReport& report,
                     wire::HealthReport::TokenKeys::Builder out) {
  out.setIsLoaded(report.is_loaded);
  out.setUsable(report.usable);
  out.setAgeMs(report.age_ms);
  out.setRefreshError(AsText(report.refresh_error));
  out.setCacheError(AsText(report.cache_error));
}

TokenKeysReport DecodeTokenKeys(wire::HealthReport::TokenKeys::Reader in) {
  return {in.getIsLoaded(), in.getUsable(), in.getAgeMs(),
          AsString(in.getRefreshError()), AsString(in.getCacheError())};
}

}  // namespace

void EncodeHealth(const HealthReport& report, wire::HealthReport::Builder out) {
  out.setUptimeMs(report.uptime_ms);
  out.setStalledMs(report.stalled_ms);
  out.setDiskBytes(report.disk_bytes);
  out.setDiskFreeBytes(report.disk_free_bytes);
  out.setDiskReserveBytes(report.disk_reserve_bytes);
  out.setFsyncUs(report.fsync_us);
  out.setDiskReadUs(report.disk_read_us);
  out.setMemoryBytes(report.memory_bytes);
  out.setMemoryBudgetBytes(report.memory_budget_bytes);
  out.setIdentityEndsMs(report.identity_ends_ms);
  out.setLastBackupMs(report.last_backup_ms);
  out.setQuarantined(report.quarantined);
  out.setRestoring(report.restoring);
  if (!report.schema_fault.empty())
    out.setSchemaFault(AsText(report.schema_fault));
  if (!report.redis_fault.empty())
    out.setRedisFault(AsText(report.redis_fault));
  out.setExpiryHeldBack(report.expiry_held_back);
  out.setTransfers(report.transfers);
  out.setTransfersLeftMs(report.transfers_left_ms);
  out.setWindowMs(report.window_ms);
  out.setReads(report.reads);
  out.setWrites(report.writes);
  out.setFailures(report.failures);
  out.setP50Us(report.p50_us);
  out.setP99Us(report.p99_us);
  auto unreachable = out.initUnreachable(Size(report.unreachable.size()));
  for (unsigned i = 0; i < unreachable.size(); ++i)
    unreachable.set(i, replica::Index(report.unreachable[i]));
  auto next = report.lagging.begin();
  for (auto lag : out.initLagging(Size(report.lagging.size()))) {
    lag.setNode(replica::Index(next->first));
    lag.setMs(next++->second);
  }
  if (report.safety) EncodeSafety(*report.safety, out.initSafety());
  if (report.token_keys)
    EncodeTokenKeys(*report.token_keys, out.initTokenKeys());
}

absl::StatusOr<HealthReport> DecodeHealth(wire::HealthReport::Reader in) {
  HealthReport report;
  report.uptime_ms = in.getUptimeMs();
  report.stalled_ms = in.getStalledMs();
  report.disk_bytes = in.getDiskBytes();
  report.disk_free_bytes = in.getDiskFreeBytes();
  report.disk_reserve_bytes = in.getDiskReserveBytes();
  report.fsync_us = in.getFsyncUs();
  report.disk_read_us = in.getDiskReadUs();
  report.memory_bytes = in.getMemoryBytes();
  report.memory_budget_bytes = in.getMemoryBudgetBytes();
  report.identity_ends_ms = in.getIdentityEndsMs();
  report.last_backup_ms = in.getLastBackupMs();
  report.quarantined = in.getQuarantined();
  report.restoring = in.getRestoring();
  report.schema_fault = AsString(in.getSchemaFault());
  report.redis_fault = AsString(in.getRedisFault());
  report.expiry_held_back = in.getExpiryHeldBack();
  report.transfers = in.getTransfers();
  report.transfers_left_ms = in.getTransfersLeftMs();
  report.window_ms = in.getWindowMs();
  report.reads = in.getReads();
  report.writes = in.getWrites();
  report.failures = in.getFailures();
  report.p50_us = in.getP50Us();
  report.p99_us = in.getP99Us();
  if (std::max(in.getUnreachable().size(), in.getLagging().size()) >
      replica::kMembersMax)
    return absl::InvalidArgumentError("a health report names too many nodes");
  for (const uint64_t id : in.getUnreachable())
    report.unreachable.push_back(replica::NodeId{id});
  for (const auto lag : in.getLagging())
    report.lagging[replica::NodeId{lag.getNode()}] = lag.getMs();
  if (in.hasSafety()) {
    DOVETAIL_ASSIGN_OR_RETURN(report.safety, DecodeSafety(in.getSafety()));
  }
  if (in.hasTokenKeys()) report.token_keys = DecodeTokenKeys(in.getTokenKeys());
  return report;
}

void EncodeEdgesReply(const absl::StatusOr<EdgePage>& page,
                      wire::EdgesReply::Builder out) {
  if (!page.ok()) return EncodeError(page.status(), out.initError());
  out.setMore(page->more);
  auto next = page->edges.begin();
  for (auto to : out.initEdges(Size(page->edges.size()))) {
    const EdgeContact& edge = *next++;
    to.setName(AsText(edge.name));
    to.setAddress(AsText(edge.address));
    to.setLastContactMs(edge.last_contact_ms);
    to.setRefusals(edge.refusals);
    to.setLastRefusalMs(edge.last_refusal_ms);
    to.setLastRefusal(AsText(edge.last_refusal));
  }
}

absl::StatusOr<EdgePage> DecodeEdgesReply(wire::EdgesReply::Reader in) {
  return Guarded([&]() -> absl::StatusOr<EdgePage> {
    if (in.hasError()) return DecodeError(in.getError());
    if (in.getEdges().size() > kEdgesPerPage)
      return absl::InvalidArgumentError("the reply lists too many edges");
    EdgePage page{{}, in.getMore()};
    for (const auto edge : in.getEdges()) {
      page.edges.push_back(
          {AsString(edge.getName()), AsString(edge.getAddress()),
           edge.getLastContactMs(), edge.getRefusals(), edge.getLastRefusalMs(),
           AsString(edge.getLastRefusal())});
    }
    return page;
  });
}

void EncodeInspectReply(const absl::StatusOr<replica::ObjectCopy>& copy,
                        wire::InspectReply::Builder out) {
  if (!copy.ok()) return EncodeError(copy.status(), out.initError());
  constexpr size_t kLeafOverheadBytes = 32;
  const std::string seen = copy->seen.Encode();
  const auto& leaves = copy->page.leaves.children();
  size_t size = seen.size();
  for (const auto& [path, leaf] : leaves)
    size +=
        path.bytes().size() + crdt::EntriesBytesMax(leaf) + kLeafOverheadBytes;
  if (size > kClientFrameBytesMax / 4 * 3)
    return EncodeError(
        absl::ResourceExhaustedError(absl::StrCat(
            "the object is too large to inspect: ", size, " bytes")),
        out.initError());
  out.setSeen(AsData(seen));
  out.setWritten(copy->page.written.Pack());
  if (copy->page.truncated) out.setEnd(AsData(copy->page.end.bytes()));
  auto next = leaves.begin();
  for (auto to : out.initLeaves(Size(leaves.size()))) {
    const auto& [path, leaf] = *next++;
    std::string bytes;
    crdt::Writer writer(&bytes);
    crdt::AppendLeaf(
        writer, crdt::LeafTypeOf(copy->seen.object.type, path.bytes()), leaf);
    to.setPath(AsData(path.bytes()));
    to.setLeaf(AsData(bytes));
  }
}

absl::StatusOr<replica::ObjectCopy> DecodeInspectReply(
    wire::InspectReply::Reader in) {
  return Guarded([&]() -> absl::StatusOr<replica::ObjectCopy> {
    if (in.hasError()) return DecodeError(in.getError());
    replica::ObjectCopy copy;
    DOVETAIL_ASSIGN_OR_RETURN(
        copy.seen, crdt::ObservedToken::Decode(AsString(in.getSeen())));
    const auto written = crdt::WriteTime::Unpack(in.getWritten());
    if (!written) return absl::InvalidArgumentError("write time out of range");
    copy.page.written = *written;
    copy.page.truncated = in.hasEnd();
    copy.page.end =
        crdt::Path::FromTrustedBytes(AsString(in.getEnd()));  // only compared
    for (const auto item : in.getLeaves()) {
      const std::string path = AsString(item.getPath());
      const std::string bytes = AsString(item.getLeaf());
      DOVETAIL_ASSIGN_OR_RETURN(
          const auto parsed, crdt::ParseLeafPath(copy.seen.object.type, path));
      crdt::Reader reader(bytes);
      crdt::Leaf leaf = crdt::ReadLeaf(reader, parsed.leaf_type);
      DOVETAIL_RETURN_IF_ERROR(reader.Finish());
      copy.page.leaves.Set(crdt::Path::FromTrustedBytes(path), std::move(leaf));
    }
    return copy;
  });
}

}  // namespace dovetail::net
