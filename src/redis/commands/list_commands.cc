// Lists. What takes from their ends is in pop_commands.cc.
#include "src/redis/commands/list_commands.h"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "crdt/check.h"
#include "src/redis/commands/command_table.h"
#include "src/redis/commands/ordered.h"

namespace dovetail::redis {
namespace {

using crdt::End;

absl::StatusOr<Object> FindList(Call& call) {
  return call.Find(call[1], crdt::Type::kList);
}

// LPUSH and RPUSH; with an X only to a list that is there.
Answer LPush(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object list, FindList(call));
  if (list.size == 0 && call[0].back() == 'x') return Count(0);
  const auto values = absl::MakeConstSpan(call.words()).subspan(2);
  DOVETAIL_RETURN_IF_ERROR(Push(
      call, list, call[0].front() == 'l' ? End::kFront : End::kBack, values));
  return Count(list.size + values.size());
}

Answer LLen(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object list, FindList(call));
  return Count(list.size);
}

// LRANGE and LTRIM.
Answer LRange(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t start, ParseInteger(call[2]));
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t stop, ParseInteger(call[3]));
  DOVETAIL_ASSIGN_OR_RETURN(const Object list, FindList(call));
  const Ranks ranks = RanksOf(start, stop, list.size);
  if (call[0] == "lrange") return AnswerRange(call, list, ranks, false, false);
  return RemoveRanks(call, list, {{0, ranks.first}, {ranks.end, list.size}},
                     kOk);
}

// The item at the index in word 2, or none.
absl::StatusOr<Members> ItemAtIndex(Call& call, const Object& list) {
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t index, ParseInteger(call[2]));
  return ItemsAt(call, list, RanksOf(index, index, list.size));
}

Answer LIndex(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object list, FindList(call));
  if (list.size == 0) return Nil(call.protocol());
  DOVETAIL_ASSIGN_OR_RETURN(const Members item, ItemAtIndex(call, list));
  return item.empty() ? Nil(call.protocol()) : Bulk(item.front().value);
}

Answer LSet(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object list, FindList(call));
  if (list.size == 0) return Refusal("ERR no such key");
  DOVETAIL_ASSIGN_OR_RETURN(Members item, ItemAtIndex(call, list));
  if (item.empty()) return Refusal("ERR index out of range");
  item.front().value = call[3];
  AddMembers(call, list.id, std::move(item));
  return kOk;
}

struct Search {
  absl::string_view value;
  End from = End::kFront;
  uint64_t skipped = 0;        // of those that are equal
  uint64_t wanted = 0;         // 0: all
  uint64_t looked_at_max = 0;  // 0: all
};
struct Found {
  uint64_t rank = 0;
  std::string position;
};

absl::StatusOr<std::vector<Found>> FindItems(Call& call, const Object& list,
                                             Search search) {
  // Rows are read upwards only, so from the back in parts.
  constexpr uint64_t kPart = 64;
  const bool down = search.from == End::kBack;
  Ranks left = RanksAt(
      search.from, search.looked_at_max == 0 ? list.size : search.looked_at_max,
      list.size);
  const uint64_t enough =
      search.wanted == 0 ? list.size : search.skipped + search.wanted;
  std::vector<Found> found;
  while (left.size() > 0 && found.size() < enough) {
    const Ranks part{
        down ? left.end - std::min(kPart, left.size()) : left.first, left.end};
    left.end = part.first;
    const auto before = std::ssize(found);
    uint64_t rank = part.first;
    DOVETAIL_RETURN_IF_ERROR(WalkItems(call, list, part, [&](Member item) {
      if (item.value == search.value)
        found.push_back({rank, std::move(item.name)});
      ++rank;
      return down || found.size() < enough;
    }));
    if (down) std::reverse(found.begin() + before, found.end());
  }
  found.resize(std::min(found.size(), enough));
  found.erase(found.begin(),
              found.begin() + static_cast<ptrdiff_t>(
                                  std::min(found.size(), search.skipped)));
  return found;
}

uint64_t SizeOf(int64_t number) {
  return number < 0 ? -static_cast<uint64_t>(number)
                    : static_cast<uint64_t>(number);
}

Answer LRem(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t count, ParseInteger(call[2]));
  DOVETAIL_ASSIGN_OR_RETURN(const Object list, FindList(call));
  DOVETAIL_ASSIGN_OR_RETURN(
      std::vector<Found> found,
      FindItems(
          call, list,
          {call[3], count < 0 ? End::kBack : End::kFront, 0, SizeOf(count)}));
  OrderKeys positions;
  for (Found& one : found) positions.push_back(std::move(one.position));
  DOVETAIL_RETURN_IF_ERROR(RemoveKeys(call, list, positions));
  return Count(positions.size());
}

Answer LPos(Call& call) {
  int64_t rank = 1;
  std::optional<int64_t> count;
  int64_t most = 0;
  for (size_t i = 3; i < call.size(); i += 2) {
    if (i + 1 == call.size()) return SyntaxError();
    if (call.Is(i, "rank")) {
      DOVETAIL_ASSIGN_OR_RETURN(rank, ParseInteger(call[i + 1]));
    } else if (call.Is(i, "count")) {
      DOVETAIL_ASSIGN_OR_RETURN(
          count, ParseAtLeast(call[i + 1], 0, "ERR COUNT can't be negative"));
    } else if (call.Is(i, "maxlen")) {
      DOVETAIL_ASSIGN_OR_RETURN(
          most, ParseAtLeast(call[i + 1], 0, "ERR MAXLEN can't be negative"));
    } else {
      return SyntaxError();
    }
    if (rank != 0) continue;
    return Refusal(
        "ERR RANK can't be zero: use 1 to start from the first match, 2 from "
        "the second ... or use negative to start from the end of the list");
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Object list, FindList(call));
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::vector<Found> found,
      FindItems(call, list,
                {call[2], rank < 0 ? End::kBack : End::kFront, SizeOf(rank) - 1,
                 SizeOf(count.value_or(1)), SizeOf(most)}));
  if (!count && found.empty()) return Nil(call.protocol());
  std::string answer = count ? ArrayHeader(found.size()) : "";
  for (const Found& one : found) answer += Count(one.rank);
  return answer;
}

Answer LInsert(Call& call) {
  const bool after = call.Is(2, "after");
  if (!after && !call.Is(2, "before")) return SyntaxError();
  DOVETAIL_ASSIGN_OR_RETURN(const Object list, FindList(call));
  if (list.size == 0) return Count(0);
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::vector<Found> pivot,
      FindItems(call, list, {call[3], End::kFront, 0, 1}));
  if (pivot.empty()) return Integer(-1);
  const uint64_t rank = pivot.front().rank + (after ? 1 : 0);
  if (rank == 0 || rank == list.size) {
    DOVETAIL_RETURN_IF_ERROR(
        Push(call, list, after ? End::kBack : End::kFront, {call[4]}));
    return Count(list.size + 1);
  }
  DOVETAIL_ASSIGN_OR_RETURN(const OrderKeys around,
                            KeysAt(call, list, {rank - 1, rank + 1}));
  DOVETAIL_ASSIGN_OR_RETURN(
      std::string position,
      crdt::PositionBetween(around[0], around[1], call.random().Next()));
  AddMembers(call, list.id, {{std::move(position), call[4]}});
  return Count(list.size + 1);
}

constexpr CommandRow kListRows[] = {
    {"lindex", 3, Effect::kReads, LIndex},
    {"linsert", 5, Effect::kAnnounces, LInsert},
    {"llen", 2, Effect::kReads, LLen},
    {"lpos", -3, Effect::kReads, LPos},
    {"lpush", -3, Effect::kAnnounces, LPush},
    {"lpushx", -3, Effect::kAnnounces, LPush},
    {"lrange", 4, Effect::kReads, LRange},
    {"lrem", 4, Effect::kWrites, LRem},
    {"lset", 4, Effect::kWrites, LSet},
    {"ltrim", 4, Effect::kWrites, LRange},
    {"rpush", -3, Effect::kAnnounces, LPush},
    {"rpushx", -3, Effect::kAnnounces, LPush},
};

}  // namespace

absl::Status Push(Call& call, const Object& list, End end,
                  absl::Span<const std::string> values) {
  std::string outermost;
  if (list.size > 0) {
    DOVETAIL_ASSIGN_OR_RETURN(
        outermost, KeyAt(call, list, RanksAt(end, 1, list.size).first));
  }
  // With room to count in either direction.
  uint64_t tag = call.random().Next() / 2 + (uint64_t{1} << 62);
  Members items;
  for (const std::string& value : values) {
    DOVETAIL_ASSIGN_OR_RETURN(
        std::string position,
        crdt::PositionAt(end, outermost, call.now_ms() * 1000,
                         end == End::kBack ? tag++ : tag--));
    items.push_back({std::move(position), value});
  }
  AddMembers(call, list.id, std::move(items));
  return absl::OkStatus();
}

absl::Span<const CommandRow> ListCommands() { return kListRows; }

}  // namespace dovetail::redis
