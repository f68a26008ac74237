// What clients do to the types that came with Redis (PlanOptions::redis).
#ifndef DOVETAIL_TESTS_SIM_DRAWING_DRAW_REDIS_TYPES_H_
#define DOVETAIL_TESTS_SIM_DRAWING_DRAW_REDIS_TYPES_H_

#include <cstdint>
#include <string>

#include "tests/sim/drawing/plan.h"
#include "tests/sim/stream.h"

namespace dovetail::sim {

struct VerbAndArguments {
  std::string verb;
  std::string arguments;
};

inline constexpr const char* kRedisTypes[] = {"string", "zset", "list", "hll"};

// `members`: how many different ones there are; an hll counts 60 exactly.
// `number`: of no other operation.
VerbAndArguments DrawForRedisType(const std::string& type, uint32_t members,
                                  int64_t number, Stream& chance);

// What follows the text of a string that is written at `at_us`: mostly a time.
std::string DrawUntil(int64_t at_us, int64_t lives_ms_max, Stream& chance);

// Adds writes of several nodes to one string, member or item, closer together
// than any delta travels: else the rules for concurrent ones are seldom needed.
void DrawRivals(Plan& plan, bool expires);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_DRAWING_DRAW_REDIS_TYPES_H_
