// What the door needs of the commands on whole keys.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_KEY_COMMANDS_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_KEY_COMMANDS_H_

#include "absl/status/statusor.h"
#include "src/redis/commands/command_table.h"

namespace dovetail::redis {

// Of COPY: whether it replaces. Errors: a Refusal.
absl::StatusOr<bool> ParseCopyOptions(const Words& words);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_KEY_COMMANDS_H_
