// SINTER, SUNION and SDIFF. Unless one leaseholder can run them, each set is
// read, and they are combined here.
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/redis/commands/set_algebra.h"
#include "src/redis/multistep/multi_step_command.h"
#include "src/redis/multistep/store_result.h"

namespace dovetail::redis {
namespace {

// They are combined in one round of the loop, which all clients share.
constexpr int64_t kCombinedMembersMax = 2'000'000;

// `result` points into `inputs`.
void StoreSet(MultiStepCommand& multi, const Words& inputs,
              const Names& result) {
  const Words& words = multi.words();
  const auto steps = std::make_shared<StepwiseStore>();
  steps->size = result.size();
  Words command = inputs;
  if (const auto destination = TakeOutDestination(multi, 2, command)) {
    const Names before = BulksIn(*destination);
    const Names added = Without(result, before);
    const Names removed = Without(before, result);
    steps->added = Words(added.begin(), added.end());
    steps->removed.emplace(removed.begin(), removed.end());
  } else {
    command = {ArrayOf(result)};
    steps->added = Words(result.begin(), result.end());
  }
  command.insert(command.begin(),
                 {std::string(kStoreSets), words[1], words[0]});
  TryInOneStep(multi, std::move(command),
               [&multi, steps] { StoreInSteps(multi, std::move(*steps)); });
}

void CombineHere(MultiStepCommand& multi, const SetOperation& operation,
                 const Words& inputs) {
  int64_t members = 0;
  for (const std::string& input : inputs) members += NumberIn(input);
  if (members > kCombinedMembersMax) {
    return multi.Fail(absl::ResourceExhaustedError(absl::StrCat(
        "the sets have ", members, " members in total; the limit is ",
        kCombinedMembersMax, " (kCombinedMembersMax)")));
  }
  std::vector<Names> sets;
  sets.reserve(inputs.size());
  for (const std::string& input : inputs) sets.push_back(BulksIn(input));
  const std::string& how = multi.words()[0];
  const Names result = CombineSets(how, std::move(sets));
  if (how.ends_with("store")) return StoreSet(multi, inputs, result);
  multi.End(SetAnswer(how, operation, result, multi.protocol()));
}

absl::Status StartSetOperation(MultiStepCommand& multi) {
  DOVETAIL_ASSIGN_OR_RETURN(const SetOperation operation,
                            ParseSetOperation(multi.words()));
  TryInOneStep(multi, multi.words(), [&multi, operation] {
    std::vector<Words> reads;
    for (size_t i = operation.first; i < operation.end; ++i)
      reads.push_back({"smembers", multi.words()[i]});
    multi.Ask(std::move(reads), [&multi, operation](const Words& inputs) {
      CombineHere(multi, operation, inputs);
    });
  });
  return absl::OkStatus();
}

constexpr MultiStepRow kSetRows[] = {
    {"sdiff", -2, StartSetOperation},
    {"sdiffstore", -3, StartSetOperation},
    {"sinter", -2, StartSetOperation},
    {"sintercard", -3, StartSetOperation},
    {"sinterstore", -3, StartSetOperation},
    {"sunion", -2, StartSetOperation},
    {"sunionstore", -3, StartSetOperation},
};

}  // namespace

absl::Span<const MultiStepRow> SetMultiStepRows() { return kSetRows; }

}  // namespace dovetail::redis
