// Lets a coordinator catch up before a write whose tokens may not fit into X.
//
// A token needs room in X (crdt/context.h) for each event that has not arrived,
// and forged tokens can occupy that room for good. The events of an honest
// token exist, so this node pulls them from its peers, and then needs no room.
//
// Whether or not the events arrive in time, the write then proceeds, and
// Partition::CheckTokenRoom decides. A write polls for its events with backoff,
// so that any number of forged ones adds nothing to the cost of a delta.
#ifndef DOVETAIL_REPLICA_REQUESTS_TOKEN_WAIT_H_
#define DOVETAIL_REPLICA_REQUESTS_TOKEN_WAIT_H_

#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "crdt/dot.h"
#include "replica/request.h"
#include "replica/requests/alarms.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// Longer than a round trip between regions, and short enough to leave the
// client time to try another node.
inline constexpr absl::Duration kTokenWaitMax = absl::Milliseconds(500);

class TokenWait {
 public:
  // Asks all peers that may have events of the partition.
  using Pull = std::function<void(PartitionId)>;

  TokenWait(ShardCore& core, Pull pull) : core_(core), pull_(std::move(pull)) {}

  bool IsNeeded(const ClientRequest& request, PartitionId partition) const {
    return !EventsToAwait(request, partition).empty();
  }
  // Does nothing unless the wait is needed. The caller picks a unique `ticket`.
  void Start(uint64_t ticket, const ClientRequest& request,
             PartitionId partition, absl::Duration limit, Now now);
  void Cancel(uint64_t ticket);
  bool IsWaiting(uint64_t ticket) const { return waiting_.contains(ticket); }

  // Returns the tickets whose wait has ended.
  std::vector<uint64_t> OnTimers(Now now);
  absl::Duration next_deadline() const { return alarms_.next(); }

 private:
  struct Waiting {
    PartitionId partition{};
    std::vector<crdt::Dot> events;
    Patience patience;
  };

  std::vector<crdt::Dot> EventsToAwait(const ClientRequest& request,
                                       PartitionId partition) const;
  bool HasCaughtUp(Waiting& waiting) const;
  void Ask(uint64_t ticket, Waiting& waiting, Now now);

  ShardCore& core_;
  const Pull pull_;
  std::map<uint64_t, Waiting> waiting_;
  Alarms<uint64_t> alarms_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_TOKEN_WAIT_H_
