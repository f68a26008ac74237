#include "src/redis/multistep/store_result.h"

#include <utility>

#include "crdt/limits.h"
#include "src/redis/commands/collection.h"

namespace dovetail::redis {
namespace {

constexpr size_t kChunkBytesMax = 512 << 10;
constexpr size_t kOneStepBytesMax = replica::kCommandBatchBytesMax / 4 * 3;

// A member takes `step` of `arguments`.
void AppendInChunks(const Words& command, Words arguments, size_t step,
                    std::vector<Words>& writes) {
  size_t bytes = kChunkBytesMax;
  for (size_t i = 0; i < arguments.size(); ++i) {
    if (i % step == 0 &&
        (bytes >= kChunkBytesMax ||
         writes.back().size() >= crdt::kElementsPerOperationMax)) {
      writes.push_back(command);
      bytes = 0;
    }
    bytes += writes.back().emplace_back(std::move(arguments[i])).size();
  }
}

}  // namespace

void TryInOneStep(MultiStepCommand& multi, Words command,
                  const std::function<void()>& otherwise) {
  if (replica::BytesOf(command) > kOneStepBytesMax) return otherwise();
  // This also fails for keys in several partitions, and for inputs that the
  // client may only read.
  absl::StatusOr<Pieces> pieces =
      multi.Prepare(std::move(command), multi.protocol());
  if (!pieces.ok()) return otherwise();
  multi.pipeline().Ask(
      *std::move(pieces), [&multi, otherwise](std::string answer) {
        answer == AnswerOf(TooMuchAtOnce()) ? otherwise()
                                            : multi.End(std::move(answer));
      });
}

std::optional<std::string> TakeOutDestination(const MultiStepCommand& multi,
                                              size_t first, Words& inputs) {
  std::optional<std::string> destination;
  for (size_t i = 0; i < inputs.size(); ++i) {
    if (multi.words()[first + i] == multi.words()[1])
      destination = std::exchange(inputs[i], "");
  }
  return destination;
}

void StoreInSteps(MultiStepCommand& multi, StepwiseStore store) {
  const std::string& key = multi.words()[1];
  const bool sorted = store.type == crdt::Type::kSortedSet;
  std::vector<Words> writes = {{store.removed ? "persist" : "del", key}};
  AppendInChunks({sorted ? "zadd" : "sadd", key}, std::move(store.added),
                 sorted ? 2 : 1, writes);
  AppendInChunks({sorted ? "zrem" : "srem", key},
                 std::move(store.removed).value_or(Words()), 1, writes);
  multi.Ask(std::move(writes),
            [&multi, size = store.size](const std::vector<std::string>&) {
              multi.backend().Warn(Warning::kStoredInSteps);
              multi.End(Count(size));
            });
}

}  // namespace dovetail::redis
