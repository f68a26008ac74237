// Which owners of a partition are enough for a lease (homes.h).
#ifndef DOVETAIL_REPLICA_COMMANDS_LEASE_QUORUM_H_
#define DOVETAIL_REPLICA_COMMANDS_LEASE_QUORUM_H_

#include <optional>

#include "absl/functional/function_ref.h"
#include "replica/ownership/placement.h"
#include "replica/ownership/standing.h"

namespace dovetail::replica {

class LeaseQuorum {
 public:
  using Test = absl::FunctionRef<bool(NodeId)>;
  // As in HomeAnswer.
  using StandingOf = absl::FunctionRef<std::optional<Standing>(NodeId)>;

  explicit LeaseQuorum(const Placement& placement) : placement_(placement) {}

  bool IsMajority(PartitionId partition, Test counts) const;
  // Of the owners, and of the previous ones.
  bool AreMajorities(PartitionId partition, Test counts) const;
  // Whether the `trusted` nodes together have every acknowledged write.
  bool HaveEveryWrite(PartitionId partition, Test trusted,
                      StandingOf standing_of) const;

 private:
  const Placement& placement_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_COMMANDS_LEASE_QUORUM_H_
