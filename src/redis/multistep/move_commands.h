// RENAME, COPY, SMOVE, LMOVE and their kin with keys of two partitions. What
// moves goes by a parcel (commands/parcels.h): for a moment it is in neither
// key. The client is answered once the parcel is gone, so what was answered is
// in one place; after `ERR maybe` it is in one or in both, and never in none.
#ifndef DOVETAIL_SRC_REDIS_MULTISTEP_MOVE_COMMANDS_H_
#define DOVETAIL_SRC_REDIS_MULTISTEP_MOVE_COMMANDS_H_

#include <functional>
#include <string>

#include "src/redis/multistep/multi_step_command.h"

namespace dovetail::redis {

// One try of LMOVE or RPOPLPUSH, with a B or without. `done` gets the answer
// for the client, and may run inside the call.
void MoveItem(MultiStepCommand& multi,
              const std::function<void(std::string)>& done);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_MULTISTEP_MOVE_COMMANDS_H_
