// HyperLogLogs: PFADD, PFCOUNT and PFMERGE, and what the door sends to unite
// those of several partitions.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_HLL_COMMANDS_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_HLL_COMMANDS_H_

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/types/sketch.h"
#include "src/redis/commands/call.h"

namespace dovetail::redis {

// name, keys. Answers an array of one word: the sketch of their union.
inline constexpr absl::string_view kReadSketch = "dovetail.sketch";
// name, key, sketch. As PFMERGE.
inline constexpr absl::string_view kUniteSketch = "dovetail.unite";

absl::StatusOr<crdt::Sketch> ReadSketch(Call& call, const Object& hll);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_HLL_COMMANDS_H_
