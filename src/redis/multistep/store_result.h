// The last step of SUNIONSTORE, ZUNIONSTORE and their variants, whose
// destination is the multi-step command's first key.
#ifndef DOVETAIL_SRC_REDIS_MULTISTEP_STORE_RESULT_H_
#define DOVETAIL_SRC_REDIS_MULTISTEP_STORE_RESULT_H_

#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "src/redis/multistep/multi_step_command.h"

namespace dovetail::redis {

// Ends the multi-step command with the answer to `command`, which is atomic.
// Calls `otherwise` if that is too large, or not yet supported by all nodes.
void TryInOneStep(MultiStepCommand& multi, Words command,
                  const std::function<void()>& otherwise);

// `inputs` were read from the keys in the words from `first` on. Empties those
// of the destination, which its leaseholder is to read again, and returns what
// was there. Nullopt: the destination is not an input.
std::optional<std::string> TakeOutDestination(const MultiStepCommand& multi,
                                              size_t first, Words& inputs);

struct StepwiseStore {
  crdt::Type type = crdt::Type::kSet;
  size_t size = 0;  // of the result
  Words added;      // the arguments of SADD or ZADD
  // Nullopt: the destination is deleted first. One that is an input must not
  // be, or what others have added since it was read would be lost.
  std::optional<Words> removed = std::nullopt;
};
// Ends the multi-step command.
void StoreInSteps(MultiStepCommand& multi, StepwiseStore store);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_MULTISTEP_STORE_RESULT_H_
