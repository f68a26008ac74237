// ZUNION, ZRANGESTORE and their kin with keys of several partitions: each is
// read, they are combined here, and the result is stored.
#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/types/order.h"
#include "src/redis/commands/combining.h"
#include "src/redis/multistep/errands.h"
#include "src/redis/multistep/store_result.h"

namespace dovetail::redis {
namespace {

// All are held here at once, each with up to some megabytes.
constexpr size_t kKeysApartMax = 64;

// `before`: the destination, if only the difference is to be written.
void StoreSortedInSteps(Errand& errand, const OrderKeys& result,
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
  StoreInSteps(errand, std::move(store));
}

// `inputs`: of the keys from word 3 on; none for ZRANGESTORE.
void StoreSorted(Errand& errand, const OrderKeys& keys, Words inputs) {
  const std::string& key = errand.words()[1];
  const std::string result = KeysAnswer(keys);
  const auto before = TakeOutDestination(errand, 3, inputs);
  if (!before) inputs = {result};
  inputs.insert(inputs.begin(),
                {std::string(kStoreScored), key,
                 before ? ArrayOf(errand.words())
                        : ArrayOf({"zunionstore", "", "1", ""})});
  TryInOneStep(errand, std::move(inputs), [&errand, key, result, before] {
    // An input may also be a plain set, which has to be replaced.
    errand.Ask({{"type", key}}, [&errand, result, before](const Words& type) {
      const bool stays = before && !type.front().starts_with("+set");
      StoreSortedInSteps(errand, KeysIn(result),
                         stays ? std::optional(KeysIn(*before)) : std::nullopt);
    });
  });
}

absl::Status CombineApart(Errand& errand) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto places, SourcesOf(errand.words()));
  if (places.second - places.first > kKeysApartMax) {
    return Refusal(absl::StrCat(
        "ERR too many keys for a cross-partition command; the limit is ",
        kKeysApartMax, " (kKeysApartMax)"));
  }
  std::vector<Words> reads;
  for (size_t i = places.first; i < places.second; ++i) {
    reads.push_back({std::string(kAllToCombine), errand.words()[i]});
  }
  errand.Ask(
      std::move(reads), [&errand](const std::vector<std::string>& answers) {
        size_t members = 0;
        for (const std::string& answer : answers)
          members += static_cast<size_t>(NumberIn(answer));
        if (const absl::Status fits = CheckCombinable(members); !fits.ok())
          return errand.Fail(fits);
        std::vector<OrderKeys> sources;
        sources.reserve(answers.size());
        for (const std::string& answer : answers)
          sources.push_back(KeysIn(answer));
        absl::StatusOr<Combined> combined =
            CombineScored(errand.words(), sources, errand.protocol());
        if (!combined.ok()) return errand.Fail(combined.status());
        combined->answer.empty() ? StoreSorted(errand, combined->keys, answers)
                                 : errand.End(std::move(combined->answer));
      });
  return absl::OkStatus();
}

absl::Status StoreRangeApart(Errand& errand) {
  Words read(errand.words().begin() + 1, errand.words().end());
  read.front() = std::string(kRangeToStore);
  errand.Ask({std::move(read)},
             [&errand](const std::vector<std::string>& answers) {
               StoreSorted(errand, KeysIn(answers.front()), {});
             });
  return absl::OkStatus();
}

constexpr ErrandRow kSortedSetErrandRows[] = {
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

absl::Span<const ErrandRow> SortedSetErrands() { return kSortedSetErrandRows; }

}  // namespace dovetail::redis
