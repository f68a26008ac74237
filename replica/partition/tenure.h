// What a node has written down of its part in a partition.
#ifndef DOVETAIL_REPLICA_PARTITION_TENURE_H_
#define DOVETAIL_REPLICA_PARTITION_TENURE_H_

#include "replica/ownership/ring_stamp.h"

namespace dovetail::replica {

// Beside a partition that this node owns, or owned and has not handed over: by
// which ring, and whether it was complete by that. Nothing there: it was never
// an owner by a ring that had another before it (filling.h).
struct Tenure {
  RingStamp ring;
  RingStamp parent;  // of that ring; epoch 0: none, or not known
  bool complete = false;
  friend bool operator==(const Tenure&, const Tenure&) = default;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_TENURE_H_
