// What sorted sets and lists have in common: members by rank, counted from 0,
// and named by their order keys (crdt/types/order.h).
#ifndef DOVETAIL_SRC_REDIS_COMMANDS_ORDERED_H_
#define DOVETAIL_SRC_REDIS_COMMANDS_ORDERED_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/types/position.h"
#include "src/redis/commands/call.h"
#include "src/redis/commands/collection.h"

namespace dovetail::redis {

using OrderKeys = std::vector<std::string>;

struct Ranks {
  uint64_t first = 0;
  uint64_t end = 0;
  uint64_t size() const { return end > first ? end - first : 0; }
};
// From `start` to `stop`, which count from the end where they are negative.
Ranks RanksOf(int64_t start, int64_t stop, uint64_t size);
// So many, or all.
Ranks RanksAt(crdt::End end, uint64_t count, uint64_t size);

absl::StatusOr<uint64_t> RankOf(Call& call, const Object& object,
                                absl::string_view order_key);
// Errors of these: a Refusal over the limits of collection.h.
absl::StatusOr<OrderKeys> KeysAt(Call& call, const Object& object, Ranks ranks,
                                 bool down = false);
absl::StatusOr<std::string> KeyAt(Call& call, const Object& object,
                                  uint64_t rank);
absl::StatusOr<Members> ItemsAt(Call& call, const Object& list, Ranks ranks);

// Visits them from that rank upwards, until `visit` returns false.
absl::Status WalkItems(Call& call, const Object& list, Ranks ranks,
                       absl::FunctionRef<bool(Member)> visit);

// Members of a sorted set in RESP, without a header. In `pairs` each is an
// array.
enum class Scores : uint8_t { kNone, kBetween, kInPairs };
Scores ScoresIfAsked(bool asked, Protocol protocol);
std::string MembersText(const OrderKeys& keys, Scores scores,
                        Protocol protocol);
std::string MembersAnswer(const OrderKeys& keys, Scores scores,
                          Protocol protocol);

// An array of members or values; of many in pages. Only sorted sets go `down`.
Answer AnswerRange(Call& call, const Object& object, Ranks ranks, bool down,
                   bool with_scores);

// Requires: they differ, and are there. With the last its time to live goes.
absl::Status RemoveKeys(Call& call, const Object& object,
                        const OrderKeys& keys);
// Removes them, many in several steps, and then answers `answer`. Requires:
// they do not overlap.
Answer RemoveRanks(Call& call, const Object& object,
                   const std::vector<Ranks>& ranges, const std::string& answer);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_COMMANDS_ORDERED_H_
