// What takes from the ends of lists and sorted sets. A command that blocks is
// here what it is in a transaction: it tries once. The door does the waiting.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_POP_COMMANDS_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_POP_COMMANDS_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/time/time.h"

namespace dovetail::redis {

// In seconds; 0 is for ever. Errors: a Refusal.
absl::StatusOr<absl::Duration> ParseTimeout(const std::string& word);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_POP_COMMANDS_H_
