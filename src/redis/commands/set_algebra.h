// SINTER, SUNION, SDIFF and their variants. They run at the leaseholder if the
// sets are in one partition and small enough; otherwise the client's node reads
// the sets and uses what is here.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_SET_ALGEBRA_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_SET_ALGEBRA_H_

#include <cstddef>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/redis/commands/call.h"

namespace dovetail::redis {

// key, command name, inputs... Combines the inputs and stores the result, in
// one step. Each is the answer to an SMEMBERS, or empty for the key itself.
inline constexpr absl::string_view kStoreSets = "dovetail.sstore";

// In order, as sets are read.
using Names = std::vector<absl::string_view>;

struct SetOperation {
  // The words [first, end) are the keys that are read.
  size_t first = 1;
  size_t end = 1;
  size_t count_max = 0;  // 0: no limit
};
// Errors: a Refusal.
absl::StatusOr<SetOperation> ParseSetOperation(const Words& words);

// `how` is the name of the command. Requires: at least one set.
Names CombineSets(const std::string& how, std::vector<Names> sets);
Names Without(const Names& all, const Names& some);
// Of a command that stores nothing.
std::string SetAnswer(const std::string& how, const SetOperation& operation,
                      const Names& result, Protocol protocol);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_SET_ALGEBRA_H_
