#include "replica/cluster/announcements.h"

#include <algorithm>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace dovetail::replica {
namespace {

constexpr uint8_t kFounderFlag = 1;
constexpr uint8_t kNonceFlag = 2;

}  // namespace

void Announcements::KeepMembersOf(const ClusterConfig& config) {
  std::map<NodeId, Announcement> kept;
  const auto keep = [&](const RingMember& member) {
    kept.insert(by_node_.extract(member.id));
  };
  std::ranges::for_each(config.ring->ring().members, keep);
  if (const auto& before = config.ring->before()) {
    std::ranges::for_each(before->ring.members, keep);
  }
  for (const auto& [key, change] : config.staged.entries()) keep(change.member);
  by_node_ = std::move(kept);
}

std::optional<Announcement> Announcements::Of(NodeId node) const {
  const auto it = by_node_.find(node);
  if (it == by_node_.end()) return std::nullopt;
  return it->second;
}

FeatureSet Announcements::MissingAt(NodeId node, FeatureSet features) const {
  const std::optional<Announcement> announced = Of(node);
  return announced ? features.Without(announced->features) : FeatureSet();
}

absl::Status Announcements::CheckSupported(
    FeatureSet features, const std::map<NodeId, std::string>& nodes) const {
  constexpr size_t kNamedMax = 5;
  if (features.empty()) return absl::OkStatus();
  std::vector<std::string> reasons;
  for (const auto& [node, name] : nodes) {
    const FeatureSet missing = MissingAt(node, features);
    if (!missing.empty()) {
      reasons.push_back(UnsupportedBy(name, missing));
    } else if (!Of(node)) {
      reasons.push_back(absl::StrCat(
          "node ", name,
          " cannot be reached and has not announced its features; start it"));
    }
  }
  if (reasons.empty()) return absl::OkStatus();
  std::sort(reasons.begin(), reasons.end());
  if (const size_t count = reasons.size(); count > kNamedMax) {
    reasons.resize(kNamedMax);
    reasons.push_back(absl::StrCat("and ", count - kNamedMax, " more"));
  }
  return absl::FailedPreconditionError(absl::StrJoin(reasons, "; "));
}

bool Announcements::IsExistingCluster(const RingSpec& ring) const {
  return std::ranges::any_of(ring.members, [&](const RingMember& member) {
    const auto announced = Of(member.id);
    return announced && !announced->founder;
  });
}

OriginIds Announcements::OriginIdsOf(const RingSpec& ring) const {
  constexpr size_t kNonces = 3;
  OriginIds ids;
  for (const RingMember& member : ring.members) {
    const auto announced = Of(member.id);
    if (announced && ids.size() < kNonces) ids.insert(announced->nonce);
  }
  return ids;
}

bool Announcements::KnowsDisksOf(const RingSpec& ring) const {
  return std::ranges::all_of(ring.members, [this](const RingMember& member) {
    return Of(member.id).value_or(Announcement()).nonce != 0;
  });
}

void Announcements::AppendTo(crdt::Writer& out) const {
  out.Varint(by_node_.size());
  for (const auto& [node, announcement] : by_node_) {
    out.Fixed64(Index(node));
    out.Varint(announcement.features.bits());
    out.Byte(kNonceFlag | (announcement.founder ? kFounderFlag : 0));
    out.Fixed64(announcement.nonce);
    out.Byte(announcement.replicas_goal);
  }
}

Announcements Announcements::ReadFrom(crdt::Reader& in) {
  Announcements read;
  const size_t count = in.Count(8 + 1 + 1);
  for (size_t i = 0; i < count && in.ok(); ++i) {
    const NodeId node{in.Fixed64()};
    const FeatureSet features = FeatureSet::FromBits(in.Varint());
    const uint8_t flags = in.Byte();
    if (flags > (kFounderFlag | kNonceFlag)) in.Fail("unknown flags");
    Announcement announcement{features, (flags & kFounderFlag) != 0};
    if ((flags & kNonceFlag) != 0) {
      announcement.nonce = in.Fixed64();
      announcement.replicas_goal = in.Byte();
    }
    if (i > 0 && node <= read.by_node_.rbegin()->first)
      in.Fail("nodes out of order");
    read.Record(node, announcement);
  }
  return read;
}

}  // namespace dovetail::replica
