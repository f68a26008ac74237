// EVAL. A script runs at the home of its KEYS, in one turn, and what it writes
// is one delta. It can touch no other key, so its rights are known before it
// runs.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_SCRIPT_COMMANDS_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_SCRIPT_COMMANDS_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"

namespace dovetail::redis {

// Its SHA-1 in small hexadecimal digits, by which clients name it.
std::string NameOfScript(absl::string_view script);
// Whether it compiles. Errors: a Refusal.
absl::Status CheckScript(absl::string_view script);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_SCRIPT_COMMANDS_H_
