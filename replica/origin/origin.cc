#include "replica/origin/origin.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/cluster/ring.h"

namespace dovetail::replica {

bool Overlap(const OriginIds& a, const OriginIds& b) {
  return std::ranges::any_of(a, [&](uint64_t id) { return b.contains(id); });
}

void AddOriginIds(OriginIds& ids, const OriginIds& more) {
  ids.insert(more.begin(), more.end());
  while (ids.size() > kOriginIdsMax) ids.erase(--ids.end());
}

std::string OriginName(const OriginIds& ids) {
  if (ids.empty()) return "none";
  return absl::StrCat(absl::Hex(*ids.begin(), absl::kZeroPad16));
}

void AppendOriginIds(crdt::Writer& out, const OriginIds& ids) {
  out.Varint(ids.size());
  for (const uint64_t id : ids) out.Fixed64(id);
}

OriginIds ReadOriginIds(crdt::Reader& in) {
  OriginIds ids;
  const size_t count = in.Count(8);
  if (count > kOriginIdsMax) in.Fail("too many origin ids");
  for (size_t i = 0; i < count && in.ok(); ++i) {
    const uint64_t id = in.Fixed64();
    if (i > 0 && id <= *ids.rbegin()) in.Fail("origin ids out of order");
    ids.insert(id);
  }
  return ids;
}

OriginIds ClusterOrigin::History() const {
  OriginIds all = ids;
  all.insert(restored.begin(), restored.end());
  return all;
}

void ClusterOrigin::Merge(const ClusterOrigin& other) {
  AddOriginIds(ids, other.ids);
  first_ring = std::max(first_ring, other.first_ring);
  replicas_goal = std::max(replicas_goal, other.replicas_goal);
  AddOriginIds(restored, other.restored);
}

void ClusterOrigin::AppendTo(crdt::Writer& out) const {
  AppendOriginIds(out, ids);
  out.Fixed64(first_ring.high);
  out.Fixed64(first_ring.low);
  out.Byte(static_cast<uint8_t>(replicas_goal));
  AppendOriginIds(out, restored);
}

ClusterOrigin ClusterOrigin::ReadFrom(crdt::Reader& in) {
  ClusterOrigin origin{ReadOriginIds(in),
                       {in.Fixed64(), in.Fixed64()},
                       in.Byte(),
                       ReadOriginIds(in)};
  if (origin.ids.empty() || origin.replicas_goal > kReplicasMax) {
    in.Fail("invalid cluster origin");
  }
  return origin;
}

std::string EncodeOrigin(const std::optional<ClusterOrigin>& origin) {
  std::string bytes;
  crdt::Writer out(&bytes);
  if (origin) origin->AppendTo(out);
  return bytes;
}

absl::StatusOr<std::optional<ClusterOrigin>> DecodeOrigin(
    absl::string_view bytes) {
  if (bytes.empty()) return std::nullopt;
  crdt::Reader in(bytes);
  ClusterOrigin origin = ClusterOrigin::ReadFrom(in);
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return origin;
}

}  // namespace dovetail::replica
