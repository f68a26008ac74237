// What became of the operations of a plan.
#ifndef DOVETAIL_TESTS_SIM_JUDGE_CLIENT_STATS_H_
#define DOVETAIL_TESTS_SIM_JUDGE_CLIENT_STATS_H_

#include <cstdint>

namespace dovetail::sim {

struct ClientStats {
  uint64_t operations = 0;  // submitted, reads too
  uint64_t refused = 0;     // nobody listened
  uint64_t skipped = 0;     // their token was never got
  uint64_t acknowledged = 0;
  uint64_t failed = 0;   // an error came back
  uint64_t unknown = 0;  // no answer: the node died
  uint64_t reads = 0;
  uint64_t removes = 0;  // acknowledged, and with an effect
  uint64_t probes = 0;
  uint64_t checks = 0;  // views compared with the oracle's
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_JUDGE_CLIENT_STATS_H_
