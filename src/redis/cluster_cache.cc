#include "src/redis/cluster_cache.h"

#include <optional>
#include <utility>

#include "net/io/steady_now.h"
#include "net/peer/peer_link.h"

namespace dovetail::redis {
namespace {

constexpr absl::Duration kSlotMapHolds = absl::Milliseconds(250);

}  // namespace

std::shared_ptr<const SlotMap> ClusterCache::Slots() {
  if (slots_ != nullptr && net::SteadyNow() < slots_made_ + kSlotMapHolds) {
    return slots_;
  }
  slots_made_ = net::SteadyNow();
  slots_ = std::make_shared<const SlotMap>(SlotMap::Of(
      node_.cluster().cluster().ring(),
      {options_.node,
       options_.cluster_advertise.value_or(*options_.cluster_listen)},
      [this](replica::NodeId node) -> std::optional<net::Endpoint> {
        auto endpoint = net::ParseEndpoint(node_.peers().redis_address(node));
        if (!endpoint.ok() || !node_.peers().up(node)) return std::nullopt;
        return *std::move(endpoint);
      }));
  return slots_;
}

size_t ClusterCache::ValueBytesMax(const std::string& bucket) {
  const auto& table = node_.cluster().cluster().config().buckets;
  // Each change adds a stamp or removes a record.
  if (table.seen() != buckets_seen_ ||
      table.records().size() != bucket_records_) {
    buckets_ = table.All();
    buckets_seen_ = table.seen();
    bucket_records_ = table.records().size();
  }
  return buckets_[bucket].settings[replica::BucketProperty::kValueBytesMax];
}

}  // namespace dovetail::redis
