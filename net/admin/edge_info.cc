#include "net/admin/edge_info.h"

namespace dovetail::net {

void EdgeInfoCache::SetBuckets(const replica::BucketDefaults& buckets) {
  ttls_.clear();
  for (const auto& [name, properties] : buckets) {
    if (properties.ttl_ms > 0) ttls_[name] = properties.ttl_ms;
  }
  info_.reset();
}

std::shared_ptr<const EdgeInfo> EdgeInfoCache::Get(
    const replica::Cluster& cluster) {
  const replica::NodeId self = cluster.membership().self().info.id;
  int reachable_minus_others = 0;
  for (const replica::RingMember& member : cluster.ring().spec().members) {
    if (member.weight == 0) continue;
    reachable_minus_others +=
        member.id == self || cluster.IsReachable(member.id) ? 1 : -1;
  }
  const bool isolated = reachable_minus_others <= 0;
  const bool has_regions = cluster.ring().regions().size() > 1;
  if (info_ == nullptr || info_->has_regions != has_regions ||
      info_->isolated != isolated || info_->origin != cluster.config().origin ||
      info_->provisional != cluster.provisional()) {
    info_ = std::make_shared<const EdgeInfo>(
        EdgeInfo{name_, cluster.config().origin, cluster.provisional(),
                 isolated, ttls_, has_regions, cluster.config().schemas.All()});
  }
  return info_;
}

}  // namespace dovetail::net
