// What else catches a planted bug that the swarm of seeds does not find: a
// committed plan that names it, or a unit test.
#ifndef DOVETAIL_TESTS_SIM_CAMPAIGN_HUNT_ELSEWHERE_H_
#define DOVETAIL_TESTS_SIM_CAMPAIGN_HUNT_ELSEWHERE_H_

#include <string>

namespace dovetail::sim {

// "plan late-word", or "unit test Filling: …": it was run, and fails with the
// bug alone. Empty: nothing is known to. Looks at the source tree in the
// current directory, and for planted_tests beside this program.
std::string CatcherOf(const std::string& mutant);
// Whether tests/replica/planted.txt names one for it. Runs nothing.
bool HasUnitTest(const std::string& mutant);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_CAMPAIGN_HUNT_ELSEWHERE_H_
