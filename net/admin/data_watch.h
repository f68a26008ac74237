// Asks the shards each second whether they hold any data and whether their
// partitions are complete, and tells the cluster.
#ifndef DOVETAIL_NET_ADMIN_DATA_WATCH_H_
#define DOVETAIL_NET_ADMIN_DATA_WATCH_H_

#include <functional>

#include "net/host/shard_answers.h"
#include "net/peer/cluster_driver.h"

namespace dovetail::net {

class DataWatch : public std::enable_shared_from_this<DataWatch> {
 public:
  // The references must outlive it.
  DataWatch(EventLoop& loop, Host& host, ClusterDriver& cluster)
      : loop_(loop), host_(host), cluster_(cluster) {}

  // With `handed_over`, the node leaves once it holds nothing, and calls that.
  void Start(const std::function<void()>& handed_over);
  // Asks now. `done` is told whether the node holds nothing at all.
  void Look(const std::function<void(bool empty)>& done);

 private:
  EventLoop& loop_;
  Host& host_;
  ClusterDriver& cluster_;
  ShardAnswers answers_{loop_};
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ADMIN_DATA_WATCH_H_
