// ZUNION, ZRANGESTORE and their kin with keys of several partitions: each is
// read, they are combined here, and the result is stored.
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/types/order.h"
#include "src/redis/commands/combining.h"
#include "src/redis/multistep/multi_step_command.h"
#include "src/redis/multistep/store_result.h"

namespace dovetail::redis {
namespace {

// All are held here at once, each with up to some megabytes.
constexpr size_t kKeysApartMax = 64;

// `before`: the destination, if only the difference is to be written.
void StoreSortedInSteps(MultiStepCommand& multi, const OrderKeys& result,
                        const std::optional<OrderKeys>& before) {
  StepwiseStore store{crdt::Type::kSortedSet, result.size(), {}};
  const ScoredChanges changes =
      before ? ChangesTo(*before, result) : ScoredChanges{result};
  for (const std::string& key : changes.written) {
    store.added.push_back(DoubleText(crdt::ScoreInKey(key)));
    store.added.emplace_back(crdt::MemberInKey(key));
  }
  if (before) store.removed.emplace();
  for (const std::string& key : changes.removed)
    store.removed->emplace_back(crdt::MemberInKey(key));
  StoreInSteps(multi, std::move(store));
}

// `inputs`: of the keys from word 3 on; none for ZRANGESTORE.
void StoreSorted(MultiStepCommand& multi, const OrderKeys& keys, Words inputs) {
  const std::string& key = multi.words()[1];
  const std::string result = KeysAnswer(keys);
  const auto before = TakeOutDestination(multi, 3, inputs);
  if (!before) inputs = {result};
  inputs.insert(inputs.begin(),
                {std::string(kStoreScored), key,
                 before ? ArrayOf(multi.words())
                        : ArrayOf({"zunionstore", "", "1", ""})});
  TryInOneStep(multi, std::move(inputs), [&multi, key, result, before] {
    // An input may also be a plain set, which has to be replaced.
    multi.Ask({{"type", key}}, [&multi, result, before](const Words& type) {
      const bool stays = before && !type.front().starts_with("+set");
      StoreSortedInSteps(multi, KeysIn(result),
                         stays ? std::optional(KeysIn(*before)) : std::nullopt);
    });
  });
}

absl::Status CombineApart(MultiStepCommand& multi) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto places, SourcesOf(multi.words()));
  if (places.second - places.first > kKeysApartMax) {
    return Refusal(absl::StrCat(
        "ERR too many keys for a cross-partition command; the limit is ",
        kKeysApartMax, " (kKeysApartMax)"));
  }
  std::vector<Words> reads;
  for (size_t i = places.first; i < places.second; ++i) {
    reads.push_back({std::string(kAllToCombine), multi.words()[i]});
  }
  multi.Ask(
      std::move(reads), [&multi](const std::vector<std::string>& answers) {
        size_t members = 0;
        for (const std::string& answer : answers)
          members += static_cast<size_t>(NumberIn(answer));
        if (const absl::Status fits = CheckCombinable(members); !fits.ok())
          return multi.Fail(fits);
        std::vector<OrderKeys> sources;
        sources.reserve(answers.size());
        for (const std::string& answer : answers)
          sources.push_back(KeysIn(answer));
        absl::StatusOr<Combined> combined =
            CombineScored(multi.words(), sources, multi.protocol());
        if (!combined.ok()) return multi.Fail(combined.status());
        combined->answer.empty() ? StoreSorted(multi, combined->keys, answers)
                                 : multi.End(std::move(combined->answer));
      });
  return absl::OkStatus();
}

absl::Status StoreRangeApart(MultiStepCommand& multi) {
  Words read(multi.words().begin() + 1, multi.words().end());
  read.front() = std::string(kRangeToStore);
  multi.Ask({std::move(read)},
            [&multi](const std::vector<std::string>& answers) {
              StoreSorted(multi, KeysIn(answers.front()), {});
            });
  return absl::OkStatus();
}

constexpr MultiStepRow kSortedSetMultiStepRows[] = {
    {"zdiff", -3, CombineApart, true},
    {"zdiffstore", -4, CombineApart, true},
    {"zinter", -3, CombineApart, true},
    {"zintercard", -3, CombineApart, true},
    {"zinterstore", -4, CombineApart, true},
    {"zrangestore", -5, StoreRangeApart, true},
    {"zunion", -3, CombineApart, true},
    {"zunionstore", -4, CombineApart, true},
};

}  // namespace

absl::Span<const MultiStepRow> SortedSetMultiStepRows() {
  return kSortedSetMultiStepRows;
}

}  // namespace dovetail::redis
