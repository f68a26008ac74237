// Short-lived exactly-once writers, whose counters share partitions with the
// Redis keys. Their events are folded while leaseholders change.
#ifndef DOVETAIL_TESTS_HOMES_DEVICES_H_
#define DOVETAIL_TESTS_HOMES_DEVICES_H_

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "tests/homes/judge.h"
#include "tests/homes/world.h"

namespace dovetail::homes {

class Devices {
 public:
  Devices(World& world, Judge& judge) : world_(world), judge_(judge) {}

  // A new writer adds 1. Requires: the node runs.
  void SendOne(size_t node);
  // After the faults: sends each write again, and expects it to count once.
  void CheckTotals();

 private:
  World& world_;
  Judge& judge_;
  std::map<std::string, std::vector<replica::ClientRequest>> sent_;  // by key
};

// The only write of a new session, which adds 1 to a counter.
replica::ClientRequest IncrementByNewWriter(World& world,
                                            const std::string& key);

}  // namespace dovetail::homes

#endif  // DOVETAIL_TESTS_HOMES_DEVICES_H_
