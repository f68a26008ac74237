// One seed: a cluster with the autopilot on, under strict requests, random
// faults and unforced operator commands. Then the faults end, and it must
// recover.
#ifndef DOVETAIL_TESTS_AUTOPILOT_RANDOM_RUN_H_
#define DOVETAIL_TESTS_AUTOPILOT_RANDOM_RUN_H_

#include <cstdint>
#include <string>

namespace dovetail::autopilot {

struct RunResult {
  std::string violation;  // empty: none
  uint64_t rings = 0;
  uint64_t reads_checked = 0;
  // So many disks were lost that it needed a forced commit.
  bool rescued = false;
};

RunResult RunRandomly(uint64_t seed, bool trace);

}  // namespace dovetail::autopilot

#endif  // DOVETAIL_TESTS_AUTOPILOT_RANDOM_RUN_H_
