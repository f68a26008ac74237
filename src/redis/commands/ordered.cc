#include "src/redis/commands/ordered.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/types/order.h"
#include "crdt/types/register.h"

namespace dovetail::redis {
namespace {

// name, key, type, flags, least key, greatest key. The flags are "d" if down,
// "s" if with scores, and for a sorted set "@" and its Objects::Watch state.
constexpr absl::string_view kRangePage = "dovetail.range";
// name, key, type, answer, { least key, greatest key }...
constexpr absl::string_view kRemovalStep = "dovetail.remove";
// One delta, and some milliseconds.
constexpr uint64_t kRemovedInOneStep = 2'000;

struct Amount {
  uint64_t count = 0;
  size_t bytes = 0;
};
constexpr Amount kAtOnce{kMembersAtOnceMax, kMemberBytesAtOnceMax};

// The first of them, and little beyond `most`.
absl::StatusOr<OrderKeys> SomeKeys(Call& call, const Object& object,
                                   Ranks ranks, bool down, Amount most) {
  OrderKeys keys;
  const uint64_t count = std::min(ranks.size(), most.count);
  if (count == 0) return keys;
  size_t bytes = 0;
  DOVETAIL_RETURN_IF_ERROR(call.objects().WalkOrder(
      object.id, down ? ranks.end - 1 : ranks.first, down,
      [&](absl::string_view key) {
        bytes += keys.emplace_back(key).size();
        return keys.size() < count && bytes < most.bytes;
      }));
  return keys;
}

absl::StatusOr<Members> SomeItems(Call& call, const Object& list, Ranks ranks,
                                  Amount most) {
  Members items;
  size_t bytes = 0;
  DOVETAIL_RETURN_IF_ERROR(WalkItems(call, list, ranks, [&](Member item) {
    bytes += items.emplace_back(std::move(item)).value.size();
    return items.size() < most.count && bytes < most.bytes;
  }));
  return items;
}

// Ranks shift between two steps, so what is left is named by its keys.
absl::Status AppendBounds(Call& call, const Object& object, Ranks ranks,
                          Words& to) {
  DOVETAIL_ASSIGN_OR_RETURN(to.emplace_back(),
                            KeyAt(call, object, ranks.first));
  DOVETAIL_ASSIGN_OR_RETURN(to.emplace_back(),
                            KeyAt(call, object, ranks.end - 1));
  return absl::OkStatus();
}

absl::StatusOr<Ranks> RanksInBounds(Call& call, const Object& object,
                                    size_t at) {
  Ranks ranks;
  DOVETAIL_ASSIGN_OR_RETURN(ranks.first, RankOf(call, object, call[at]));
  DOVETAIL_ASSIGN_OR_RETURN(ranks.end,
                            RankOf(call, object, call[at + 1] + '\0'));
  return ranks;
}

Words StepOf(absl::string_view name, const Object& object, std::string word) {
  return {std::string(name), object.id.key,
          std::string(NameOfType(object.id.type)), std::move(word)};
}

// What a step goes on with is absent if its key has become something else.
absl::StatusOr<Object> ObjectOfStep(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Type type, ParseTypeName(call[2]));
  if (!crdt::IsOrdered(type)) return SyntaxError();
  return call.Look(call[1], type);
}

Answer ReadRangePage(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object object, ObjectOfStep(call));
  // A member whose score has changed would be skipped or repeated.
  const size_t state = call[3].find('@');
  if (state != std::string::npos &&
      call[3].substr(state + 1) !=
          call.objects().Watch(call.bucket(), call[1])) {
    return Refusal(
        absl::StrCat("TRYAGAIN the sorted set changed while it was read; use "
                     "ZSCAN, or ranges of at most ",
                     kAtOnce.count, " members and ", kAtOnce.bytes, " bytes"));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const Ranks ranks, RanksInBounds(call, object, 4));
  return AnswerRange(call, object, ranks, absl::StrContains(call[3], 'd'),
                     absl::StrContains(call[3], 's'));
}

Answer GoOnRemoving(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object object, ObjectOfStep(call));
  std::vector<Ranks> ranges;
  for (size_t at = 4; at + 1 < call.size(); at += 2) {
    DOVETAIL_ASSIGN_OR_RETURN(ranges.emplace_back(),
                              RanksInBounds(call, object, at));
  }
  return RemoveRanks(call, object, ranges, call[3]);
}

constexpr CommandRow kOrderPageRows[] = {
    {kRangePage, 6, Effect::kReads, ReadRangePage},
    {kRemovalStep, -6, Effect::kWrites, GoOnRemoving},
};

}  // namespace

Ranks RanksOf(int64_t start, int64_t stop, uint64_t size) {
  const auto count = static_cast<int64_t>(size);
  start = start < 0 ? std::max<int64_t>(0, start + count) : start;
  stop = stop < 0 ? stop + count : std::min(stop, count - 1);
  if (start > stop) return {};
  return {static_cast<uint64_t>(start), static_cast<uint64_t>(stop) + 1};
}

Ranks RanksAt(crdt::End end, uint64_t count, uint64_t size) {
  count = std::min(count, size);
  return end == crdt::End::kFront ? Ranks{0, count} : Ranks{size - count, size};
}

absl::StatusOr<uint64_t> RankOf(Call& call, const Object& object,
                                absl::string_view order_key) {
  if (object.size == 0) return 0;
  return call.objects().RankOf(object.id, order_key);
}

absl::StatusOr<OrderKeys> KeysAt(Call& call, const Object& object, Ranks ranks,
                                 bool down) {
  if (ranks.size() > kAtOnce.count) return TooMuchAtOnce();
  DOVETAIL_ASSIGN_OR_RETURN(OrderKeys keys,
                            SomeKeys(call, object, ranks, down, kAtOnce));
  if (keys.size() < ranks.size()) return TooMuchAtOnce();
  return keys;
}

absl::StatusOr<std::string> KeyAt(Call& call, const Object& object,
                                  uint64_t rank) {
  DOVETAIL_ASSIGN_OR_RETURN(OrderKeys keys,
                            KeysAt(call, object, {rank, rank + 1}));
  return std::move(keys.front());
}

// A scan begins at an item and ends at one, so it passes over nothing that was
// popped.
absl::Status WalkItems(Call& call, const Object& list, Ranks ranks,
                       absl::FunctionRef<bool(Member)> visit) {
  uint64_t left = ranks.size();
  if (left == 0) return absl::OkStatus();
  const auto show = [&](const crdt::Path& path, const crdt::Leaf& leaf) {
    absl::string_view bytes = path.bytes();
    const crdt::Stamped* const value = crdt::WinnerOf(leaf);
    return visit({*crdt::ConsumeEscaped(bytes), value->bytes}) && --left > 0;
  };
  DOVETAIL_ASSIGN_OR_RETURN(const std::string position,
                            KeyAt(call, list, ranks.first));
  const crdt::Path first =
      crdt::Path().ChildField(crdt::FieldOfKey(list.id.type, position));
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf leaf,
                            call.objects().Get(list.id, first));
  if (leaf.empty()) {
    return absl::DataLossError(
        absl::StrCat("an item of ", ToString(list.id), " is missing"));
  }
  if (!show(first, leaf)) return absl::OkStatus();
  return call.objects().Scan(list.id, crdt::Path(), first, show);
}

absl::StatusOr<Members> ItemsAt(Call& call, const Object& list, Ranks ranks) {
  if (ranks.size() > kAtOnce.count) return TooMuchAtOnce();
  DOVETAIL_ASSIGN_OR_RETURN(Members items,
                            SomeItems(call, list, ranks, kAtOnce));
  if (items.size() < ranks.size()) return TooMuchAtOnce();
  return items;
}

Scores ScoresIfAsked(bool asked, Protocol protocol) {
  if (!asked) return Scores::kNone;
  return protocol == Protocol::kResp3 ? Scores::kInPairs : Scores::kBetween;
}

std::string MembersText(const OrderKeys& keys, Scores scores,
                        Protocol protocol) {
  std::string text;
  for (const std::string& key : keys) {
    if (scores == Scores::kInPairs) text += ArrayHeader(2);
    AppendBulk(text, crdt::MemberInKey(key));
    if (scores != Scores::kNone)
      text += Double(crdt::ScoreInKey(key), protocol);
  }
  return text;
}

std::string MembersAnswer(const OrderKeys& keys, Scores scores,
                          Protocol protocol) {
  return ArrayHeader(keys.size() * (scores == Scores::kBetween ? 2 : 1)) +
         MembersText(keys, scores, protocol);
}

Answer AnswerRange(Call& call, const Object& object, Ranks ranks, bool down,
                   bool with_scores) {
  const bool whole = call.in_transaction() ||
                     (call[0] != kRangePage && ranks.size() <= kAtOnce.count);
  const Amount most = whole ? kAtOnce : Amount{kPageMembers, kPageBytes};
  const Scores scores = ScoresIfAsked(with_scores, call.protocol());
  std::string text;
  uint64_t taken = 0;
  if (object.id.type == crdt::Type::kList) {
    DOVETAIL_ASSIGN_OR_RETURN(const Members items,
                              SomeItems(call, object, ranks, most));
    for (const Member& item : items) AppendBulk(text, item.value);
    taken = items.size();
  } else {
    DOVETAIL_ASSIGN_OR_RETURN(const OrderKeys keys,
                              SomeKeys(call, object, ranks, down, most));
    text = MembersText(keys, scores, call.protocol());
    taken = keys.size();
  }
  Page page{
      Shape::kArray, taken * (scores == Scores::kBetween ? 2 : 1), text, {}};
  if (taken == ranks.size()) {
    return call[0] == kRangePage ? AnswerWith(call, page)
                                 : ArrayHeader(page.count) + text;
  }
  if (call.in_transaction()) return TooMuchAtOnce();
  down ? ranks.end -= taken : ranks.first += taken;
  page.next = StepOf(kRangePage, object,
                     absl::StrCat(down ? "d" : "", with_scores ? "s" : ""));
  if (object.id.type == crdt::Type::kSortedSet) {
    absl::StrAppend(&page.next.back(), "@",
                    call.objects().Watch(call.bucket(), object.id.key));
  }
  DOVETAIL_RETURN_IF_ERROR(AppendBounds(call, object, ranks, page.next));
  return AnswerWith(call, page);
}

// The last one is not deleted with its object: that would scan all that a queue
// has ever popped.
absl::Status RemoveKeys(Call& call, const Object& object,
                        const OrderKeys& keys) {
  for (const std::string& key : keys) {
    call.Do(object.id, crdt::Verb::kRemoveField).child =
        crdt::FieldOfKey(object.id.type, key);
  }
  if (keys.empty() || keys.size() < object.size) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(
      const crdt::Leaf time,
      call.objects().Get(object.id, crdt::Path::OfExpiry()));
  if (!time.empty()) call.Do(object.id, crdt::Verb::kPersist);
  return absl::OkStatus();
}

Answer RemoveRanks(Call& call, const Object& object,
                   const std::vector<Ranks>& ranges,
                   const std::string& answer) {
  const Amount most =
      call.in_transaction() ? kAtOnce : Amount{kRemovedInOneStep, kPageBytes};
  OrderKeys keys;
  Words next = StepOf(kRemovalStep, object, answer);
  const size_t without_bounds = next.size();
  for (Ranks ranks : ranges) {
    DOVETAIL_ASSIGN_OR_RETURN(OrderKeys some,
                              SomeKeys(call, object, ranks, false,
                                       {most.count - keys.size(), most.bytes}));
    ranks.first += some.size();
    std::ranges::move(some, std::back_inserter(keys));
    if (ranks.size() > 0)
      DOVETAIL_RETURN_IF_ERROR(AppendBounds(call, object, ranks, next));
  }
  if (next.size() == without_bounds) next.clear();
  if (!next.empty() && call.in_transaction()) return TooMuchAtOnce();
  // Only a step that names keys can be sent again when it fails. So the first,
  // which may name ranks, removes nothing.
  if (!next.empty() && call[0] != kRemovalStep) {
    keys.clear();
    next.resize(without_bounds);
    for (const Ranks ranks : ranges) {
      if (ranks.size() == 0) continue;
      DOVETAIL_RETURN_IF_ERROR(AppendBounds(call, object, ranks, next));
    }
  }
  DOVETAIL_RETURN_IF_ERROR(RemoveKeys(call, object, keys));
  return next.empty()
             ? answer
             : AnswerWith(call, {std::nullopt, 0, "", std::move(next)});
}

absl::Span<const CommandRow> OrderPageCommands() { return kOrderPageRows; }

}  // namespace dovetail::redis
