// SINTER, SUNION and SDIFF. Unless one leaseholder can run them, each set is
// read, and they are combined here.
#include <memory>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/redis/commands/set_algebra.h"
#include "src/redis/multistep/errands.h"
#include "src/redis/multistep/store_result.h"

namespace dovetail::redis {
namespace {

// They are combined in one round of the loop, which all clients share.
constexpr int64_t kCombinedMembersMax = 2'000'000;

// `result` points into `inputs`.
void StoreSet(Errand& errand, const Words& inputs, const Names& result) {
  const Words& words = errand.words();
  const auto steps = std::make_shared<StepwiseStore>();
  steps->size = result.size();
  Words command = inputs;
  if (const auto destination = TakeOutDestination(errand, 2, command)) {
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
  TryInOneStep(errand, std::move(command),
               [&errand, steps] { StoreInSteps(errand, std::move(*steps)); });
}

void CombineHere(Errand& errand, const SetOperation& operation,
                 const Words& inputs) {
  int64_t members = 0;
  for (const std::string& input : inputs) members += NumberIn(input);
  if (members > kCombinedMembersMax) {
    return errand.Fail(absl::ResourceExhaustedError(absl::StrCat(
        "the sets have ", members, " members in total; the limit is ",
        kCombinedMembersMax, " (kCombinedMembersMax)")));
  }
  std::vector<Names> sets;
  sets.reserve(inputs.size());
  for (const std::string& input : inputs) sets.push_back(BulksIn(input));
  const std::string& how = errand.words()[0];
  const Names result = CombineSets(how, std::move(sets));
  if (how.ends_with("store")) return StoreSet(errand, inputs, result);
  errand.End(SetAnswer(how, operation, result, errand.protocol()));
}

absl::Status StartSetOperation(Errand& errand) {
  DOVETAIL_ASSIGN_OR_RETURN(const SetOperation operation,
                            ParseSetOperation(errand.words()));
  TryInOneStep(errand, errand.words(), [&errand, operation] {
    std::vector<Words> reads;
    for (size_t i = operation.first; i < operation.end; ++i)
      reads.push_back({"smembers", errand.words()[i]});
    errand.Ask(std::move(reads), [&errand, operation](const Words& inputs) {
      CombineHere(errand, operation, inputs);
    });
  });
  return absl::OkStatus();
}

constexpr ErrandRow kSetRows[] = {
    {"sdiff", -2, StartSetOperation},
    {"sdiffstore", -3, StartSetOperation},
    {"sinter", -2, StartSetOperation},
    {"sintercard", -3, StartSetOperation},
    {"sinterstore", -3, StartSetOperation},
    {"sunion", -2, StartSetOperation},
    {"sunionstore", -3, StartSetOperation},
};

}  // namespace

absl::Span<const ErrandRow> SetErrands() { return kSetRows; }

}  // namespace dovetail::redis
