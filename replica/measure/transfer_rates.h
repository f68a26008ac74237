// How fast does what is on its way to this node come in? From what came so far
// (Shard::Transfers), looked at from time to time.
#ifndef DOVETAIL_REPLICA_MEASURE_TRANSFER_RATES_H_
#define DOVETAIL_REPLICA_MEASURE_TRANSFER_RATES_H_

#include <cstdint>
#include <map>
#include <vector>

#include "absl/time/time.h"
#include "replica/ids.h"
#include "replica/shard/shard_stats.h"

namespace dovetail::replica {

class TransferRates {
 public:
  // What is on its way `now`, by partition. What is not named has come.
  std::vector<TransferProgress> Look(const std::vector<Transfer>& transfers,
                                     absl::Duration now);

 private:
  struct Seen {
    uint64_t bytes = 0;
    uint64_t events_lacking = 0;
    absl::Duration at;
    double rate = 0;        // of late, in bytes a second
    double event_rate = 0;  // the same of events
  };
  std::map<PartitionId, Seen> seen_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_MEASURE_TRANSFER_RATES_H_
