// Rights, between the cluster that agrees on them and the gates that go by
// them.
#ifndef DOVETAIL_NET_ADMIN_RIGHTS_ADMIN_H_
#define DOVETAIL_NET_ADMIN_RIGHTS_ADMIN_H_

#include <cstdint>
#include <memory>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "net/access/gate.h"
#include "net/client_types.h"
#include "net/io/event_loop.h"
#include "net/peer/cluster_driver.h"
#include "net/tls/tls_context.h"
#include "replica/access/rights.h"

namespace dovetail::net {

// On the thread of the loop.
class RightsAdmin {
 public:
  // `trust`: who this node is; may be null.
  RightsAdmin(EventLoop& loop, std::shared_ptr<Trust> trust)
      : loop_(loop), trust_(std::move(trust)) {}

  // What gates go by.
  std::shared_ptr<const Rulebook> rules() const { return rules_; }
  // The cluster's rules have changed.
  void OnRules(std::vector<replica::RightsRule> rules);

  // All rules, after the change if it is one. `wall_ms`: of this node's clock.
  // Errors: of Cluster::ChangeRights; FailedPrecondition while there are nodes
  // that do not know rights, which names one.
  absl::StatusOr<RightsRules> Run(const RightsRequest& request,
                                  ClusterDriver& cluster, uint64_t wall_ms);

 private:
  // Looks once a second while a denial has an end, because clocks can jump.
  void WatchDenials();

  EventLoop& loop_;
  const std::shared_ptr<Trust> trust_;
  const std::shared_ptr<Rulebook> rules_ = std::make_shared<Rulebook>();
  std::shared_ptr<char> watch_;  // null unless that timer is set
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ADMIN_RIGHTS_ADMIN_H_
