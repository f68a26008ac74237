// What the door asks of a home to learn of changes: for WATCH, for commands
// that block, and for WAIT. No client sends these.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_WATCH_COMMANDS_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_WATCH_COMMANDS_H_

#include "absl/strings/string_view.h"

namespace dovetail::redis {

// name, key. Answers an array of one word, which stands for the key as it is.
inline constexpr absl::string_view kWatchKey = "dovetail.watch";
// name, key, that word. Answers 1, or 0 and vetoes its transaction.
inline constexpr absl::string_view kCheckUnchanged = "dovetail.unchanged";
// name, key, type. Answers 1 at once if the key has members of that type; else
// 0, when it has changed or after a while.
inline constexpr absl::string_view kAwaitMembers = "dovetail.await";
// name, any key of the partition. Answers how many other owners have all that
// the connection has written there.
inline constexpr absl::string_view kCountCopies = "dovetail.copies";

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_WATCH_COMMANDS_H_
