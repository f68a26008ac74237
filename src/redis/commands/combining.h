// ZUNION, ZINTER, ZDIFF and their kin. With all keys in one partition they are
// commands like others; else the door reads each key, and uses what is here.
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_COMBINING_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_COMBINING_H_

#include <cstddef>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/redis/commands/ordered.h"

namespace dovetail::redis {

// Both answer an array of order keys. The first takes a key, which may be a
// set; the second what ZRANGE does.
inline constexpr absl::string_view kAllToCombine = "dovetail.scored";
inline constexpr absl::string_view kRangeToStore = "dovetail.zrange";
std::string KeysAnswer(const OrderKeys& keys);
OrderKeys KeysIn(const std::string& answer);
// key, the words of ZUNIONSTORE or the like as an array, inputs... Combines and
// stores in one step. Each input is such an answer, or empty for the key
// itself.
inline constexpr absl::string_view kStoreScored = "dovetail.zstore";

// The words [first, end) are the keys that are read. Errors: a Refusal.
absl::StatusOr<std::pair<size_t, size_t>> SourcesOf(const Words& words);

// Of all sources together. Errors: ResourceExhausted.
absl::Status CheckCombinable(size_t members);

struct Combined {
  OrderKeys keys;
  std::string answer;  // unless they are to be stored
};
// Errors: a Refusal.
absl::StatusOr<Combined> CombineScored(const Words& words,
                                       const std::vector<OrderKeys>& sources,
                                       Protocol protocol);

// Makes them the sorted set at the first key, and answers how many they are.
// `before`: what that key holds, if it was an input.
Answer StoreKeys(Call& call, const OrderKeys& keys,
                 const OrderKeys* before = nullptr);

struct ScoredChanges {
  OrderKeys written;
  OrderKeys removed = {};
};
// Requires: both are sorted.
ScoredChanges ChangesTo(const OrderKeys& before, const OrderKeys& after);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_COMBINING_H_
