// All that a key holds, apart from its name: to copy it, and to carry it to
// another partition.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_CONTENTS_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_CONTENTS_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/collection.h"

namespace dovetail::redis {

// Of one object. A string or an hll has one member, without a name.
struct Content {
  crdt::Type type = crdt::Type::kString;
  uint64_t expires_ms = 0;
  Members members;
};
using Contents = std::vector<Content>;

// Errors: of ReadWhole.
absl::StatusOr<Contents> ReadContents(Call& call,
                                      const std::vector<Object>& objects);
// Beside what is there.
void AddContent(Call& call, const std::string& key, Content content);
// In the place of what is there.
absl::Status ReplaceWith(Call& call, const std::string& key, Contents contents);

// Grammar: docs/formats.md, "contents".
std::string Encode(const Contents& contents);
// Errors: a Refusal.
absl::StatusOr<Contents> DecodeContents(absl::string_view bytes);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_CONTENTS_H_
