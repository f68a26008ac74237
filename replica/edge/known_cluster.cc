#include "replica/edge/known_cluster.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/text.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

constexpr char kKnownClusterKey[] = "eg";
// A key of its own, so that earlier releases can still read the other.
constexpr char kFormerOriginKey[] = "ef";

std::string DescribeCluster(const std::string& name, const OriginIds& origin) {
  if (origin.empty()) return crdt::QuoteJson(name);
  return absl::StrCat(crdt::QuoteJson(name), " (origin ", OriginName(origin),
                      ")");
}

}  // namespace

absl::Status KnownCluster::Accept(
    const std::string& its_name, const std::optional<ClusterOrigin>& its_origin,
    bool provisional) {
  const ClusterOrigin its = its_origin.value_or(ClusterOrigin());
  const bool is_own =
      origin.empty() || !its_origin
          ? name.empty() || name == its_name
          : Overlap(origin, its.ids) || Overlap(origin, its.restored);
  if (!is_own) {
    return absl::FailedPreconditionError(absl::StrCat(
        "it belongs to cluster ", DescribeCluster(its_name, its.ids),
        ", but this edge belongs to cluster ", DescribeCluster(name, origin),
        "; nothing was exchanged. Correct the address, restore that cluster's "
        "backups, or move the edge with `dovetail edge open --new-cluster`"));
  }
  if (!origin.empty() && !its_origin && provisional) {
    return absl::UnavailableError(
        "the node is new and has not met the other members yet, so the edge "
        "cannot tell which cluster it belongs to");
  }
  name = its_name;
  AddOriginIds(origin, its.ids);
  AddOriginIds(origin, its.restored);
  if (its_origin) former_origin.clear();
  return absl::OkStatus();
}

void KnownCluster::BeginMove(const std::string& new_name) {
  name = new_name;
  if (!origin.empty()) former_origin = std::exchange(origin, {});
}

void KnownCluster::AddTooLate(const crdt::ObjectId& object) {
  if (too_late.contains(object)) return;
  ++too_late_count;
  if (too_late.size() < kTooLateListedMax) too_late.insert(object);
}

absl::StatusOr<KnownCluster> KnownCluster::Load(Storage& storage) {
  KnownCluster known;
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                            storage.Get(Family::kMeta, kKnownClusterKey));
  if (!bytes) return known;
  crdt::Reader in(*bytes);
  in.ExpectVersion();
  known.name = std::string(in.Bytes(bytes->size()));
  known.origin = ReadOriginIds(in);
  for (size_t left = in.Count(2); left > 0 && in.ok(); --left) {
    const std::string bucket(in.Bytes(bytes->size()));
    known.default_ttls[bucket] = in.Varint();
  }
  known.last_sync_ms = in.Varint();
  for (size_t left = in.Count(1); left > 0 && in.ok(); --left) {
    DOVETAIL_ASSIGN_OR_RETURN(crdt::ObjectId object,
                              ParseIndexKey(in.Bytes(bytes->size())));
    known.too_late.insert(std::move(object));
  }
  known.too_late_count = in.Varint();
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> former,
                            storage.Get(Family::kMeta, kFormerOriginKey));
  absl::Status decoded = in.Finish();
  if (former) {
    crdt::Reader former_in(*former);
    former_in.ExpectVersion();
    known.former_origin = ReadOriginIds(former_in);
    decoded.Update(former_in.Finish());
  }
  if (decoded.ok()) return known;
  return absl::DataLossError(
      "the edge's stored cluster information is corrupt");
}

absl::Status KnownCluster::Save(Storage& storage) const {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  out.Bytes(name);
  AppendOriginIds(out, origin);
  out.Varint(default_ttls.size());
  for (const auto& [bucket, ttl_ms] : default_ttls) {
    out.Bytes(bucket);
    out.Varint(ttl_ms);
  }
  out.Varint(last_sync_ms);
  out.Varint(too_late.size());
  for (const crdt::ObjectId& object : too_late) out.Bytes(IndexKey(object));
  out.Varint(too_late_count);
  WriteBatch batch;
  batch.Put(Family::kMeta, kKnownClusterKey, bytes);
  if (former_origin.empty()) {
    batch.Delete(Family::kMeta, kFormerOriginKey);
  } else {
    std::string former;
    crdt::Writer former_out(&former);
    former_out.Byte(crdt::kCodecVersion);
    AppendOriginIds(former_out, former_origin);
    batch.Put(Family::kMeta, kFormerOriginKey, former);
  }
  return storage.Commit(batch, CommitMode::kWritten);
}

}  // namespace dovetail::replica
