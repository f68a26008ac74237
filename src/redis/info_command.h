// INFO: the fields that exporters and redis-cli read, as far as they exist
// here.
#ifndef DOVETAIL_SRC_REDIS_INFO_COMMAND_H_
#define DOVETAIL_SRC_REDIS_INFO_COMMAND_H_

#include "src/redis/own_commands.h"

namespace dovetail::redis {

Answer RunInfo(const OwnCall& call);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_INFO_COMMAND_H_
