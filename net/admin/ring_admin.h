// Runs an operator's command on the cluster, and answers once the vote that it
// started has ended. On the loop's thread.
#ifndef DOVETAIL_NET_ADMIN_RING_ADMIN_H_
#define DOVETAIL_NET_ADMIN_RING_ADMIN_H_

#include <functional>
#include <optional>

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
    std::optional<replica::RingStamp> ring;  // absent: any voted ring will do
    absl::Duration deadline;
    PlanView plan;
    Done done;
  };
  void Await(Vote vote);

  EventLoop& loop_;
  ClusterDriver& driver_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ADMIN_RING_ADMIN_H_
