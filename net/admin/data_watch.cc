#include "net/admin/data_watch.h"

#include <cstdint>
#include <vector>

#include "absl/time/time.h"

namespace dovetail::net {

void DataWatch::Start(const std::function<void()>& handed_over) {
  Look([this, handed_over](bool empty) {
    // Data is dropped once every owner has it on stable storage (hints.h).
    const bool leaves = empty && handed_over;
    const auto leave = [](replica::Cluster& cluster, absl::Duration now) {
      cluster.Leave(now);
      return absl::OkStatus();
    };
    if (leaves) cluster_.Do(leave).IgnoreError();  // logged
    loop_.After(absl::Seconds(1),
                [weak = weak_from_this(), handed_over, leaves] {
                  if (const auto self = weak.lock()) {
                    leaves ? handed_over() : self->Start(handed_over);
                  }
                });
  });
}

void DataWatch::Look(const std::function<void(bool empty)>& done) {
  // The shards answer by this ring, or by a later one.
  const replica::RingStamp ring = cluster_.cluster().ring_stamp();
  answers_.Gather<replica::ShardStats>(
      host_, host_.shards(),
      [](replica::Shard& shard) { return shard.stats(); },
      [this, done, ring](const std::vector<replica::ShardStats>& parts) {
        replica::Holdings holdings;
        holdings.ring = ring;
        bool emptying = false;
        for (const replica::ShardStats& part : parts) {
          holdings.data |= part.held > 0;
          holdings.incomplete += static_cast<uint32_t>(part.incomplete);
          emptying |= part.emptying > 0;
        }
        const auto tell = [&](replica::Cluster& cluster, absl::Duration now) {
          if (ring == cluster.ring_stamp()) cluster.SetHoldings(holdings, now);
          return absl::OkStatus();
        };
        cluster_.Do(tell).IgnoreError();  // logged
        done(!holdings.data && !emptying);
      });
}

}  // namespace dovetail::net
