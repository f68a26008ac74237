// Serves net/maintenance.h. Requests that wait for the disk run in order on one
// thread.
#ifndef DOVETAIL_NET_ADMIN_MAINTENANCE_RUNNER_H_
#define DOVETAIL_NET_ADMIN_MAINTENANCE_RUNNER_H_

#include <deque>
#include <functional>
#include <utility>

#include "absl/status/statusor.h"
#include "net/admin/bucket_meter.h"
#include "net/host/shard_answers.h"
#include "replica/measure/traffic_sample.h"

namespace dovetail::net {

class MaintenanceRunner
    : public std::enable_shared_from_this<MaintenanceRunner> {
 public:
  using Done = std::function<void(const absl::StatusOr<MaintenanceReply>&)>;
  // The references must outlive it. The functions run on its thread, and may be
  // empty.
  struct Parts {
    EventLoop& loop;
    Host& host;
    ClusterDriver& cluster;
    BucketMeter& buckets;
    replica::Storage& storage;
    replica::TrafficSample& traffic;
    crdt::ActorId process;
    std::function<absl::StatusOr<MaintenanceReply>(const MaintenanceRequest&)>
        maintain;
    std::function<void()> housekeeping;  // once a second
  };
  explicit MaintenanceRunner(Parts node) : node_(std::move(node)) {}

  void Start();
  // `done` runs on the loop's thread, unless this is destroyed first.
  void Run(MaintenanceRequest request, Done done);

 private:
  // On the worker's thread.
  absl::StatusOr<MaintenanceReply> RunOnDisk(
      const MaintenanceRequest& request) const;
  void ReportCopies(const AskCopies& ask, const Done& done);
  absl::StatusOr<MaintenanceReply> ReportSizes(const AskBucketSizes& ask);

  const Parts node_;
  ShardAnswers answers_{node_.loop};
  // They hold KJ objects, which must stay on the loop's thread.
  std::deque<Done> waiting_;
  ReaderPool worker_{1};
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ADMIN_MAINTENANCE_RUNNER_H_
