// Pub/sub, as a connection sees it. A message goes to every node, and there to
// who is subscribed at that moment: at most once, as in Redis.
#ifndef DOVETAIL_SRC_REDIS_MULTISTEP_CHANNEL_COMMANDS_H_
#define DOVETAIL_SRC_REDIS_MULTISTEP_CHANNEL_COMMANDS_H_

#include <cstddef>
#include <string>

#include "absl/status/statusor.h"
#include "src/redis/backend.h"
#include "src/redis/pipeline.h"
#include "src/redis/state/channels.h"

namespace dovetail::redis {

// PUBLISH. Errors: a Refusal over a limit; those of the gate.
absl::StatusOr<Deed> Publishing(Words words, Backend& backend);

// Appends its messages until `out` has `bytes`. Errors: of the gate, if it may
// read a channel no longer.
absl::Status TakeMessages(Subscriber& subscriber, net::Gate& gate,
                          Protocol protocol, size_t bytes, std::string& out);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_MULTISTEP_CHANNEL_COMMANDS_H_
