// The E of partitions with all folds opened, for followers of version 1
// (protocol/follow_message.h). It takes memory only while such followers ask.
#ifndef DOVETAIL_REPLICA_REQUESTS_UNFOLDED_EVENTS_H_
#define DOVETAIL_REPLICA_REQUESTS_UNFOLDED_EVENTS_H_

#include <map>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replica/partition/partition.h"

namespace dovetail::replica {

class UnfoldedEvents {
 public:
  // Errors: those of the fold table; Unavailable if no cursor could hold them.
  absl::StatusOr<crdt::EventSet> Of(const Partition& partition,
                                    absl::Duration now);
  void DropUnused(absl::Duration now);

 private:
  struct Opened {
    crdt::EventSet folds;
    crdt::EventSet events;
    bool too_many = false;
    absl::Duration used_at;
  };
  std::map<PartitionId, Opened> opened_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_UNFOLDED_EVENTS_H_
