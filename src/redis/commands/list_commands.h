// What other commands need of lists.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_LIST_COMMANDS_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_LIST_COMMANDS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "crdt/types/position.h"
#include "src/redis/commands/call.h"

namespace dovetail::redis {

// One after the other. They stay together, whatever is pushed elsewhere.
absl::Status Push(Call& call, const Object& list, crdt::End end,
                  absl::Span<const std::string> values);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_LIST_COMMANDS_H_
