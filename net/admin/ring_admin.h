// Runs an operator's command on the cluster, and answers once the vote or the
// automatic step that it depends on has ended. On the loop's thread.
#ifndef DOVETAIL_NET_ADMIN_RING_ADMIN_H_
#define DOVETAIL_NET_ADMIN_RING_ADMIN_H_

#include <functional>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/client_types.h"
#include "net/io/event_loop.h"
#include "net/peer/cluster_driver.h"

namespace dovetail::net {

class RingAdmin : public std::enable_shared_from_this<RingAdmin> {
 public:
  using Done = std::function<void(const absl::StatusOr<PlanView>&)>;

  // The references must outlive it.
  RingAdmin(EventLoop& loop, ClusterDriver& driver)
      : loop_(loop), driver_(driver) {}

  // `done` is not called once this object is gone.
  void Run(const ClusterAdmin& admin, const Done& done);

 private:
  struct Vote {
    replica::RingStamp ring;
    absl::Duration deadline;
    PlanView plan;
    Done done;
  };
  // `deadline`: until when it may wait for an automatic step.
  void Try(const ClusterAdmin& admin, absl::Duration deadline,
           const Done& done);
  void Await(Vote vote);
  void Later(std::function<void()> task);

  EventLoop& loop_;
  ClusterDriver& driver_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ADMIN_RING_ADMIN_H_
