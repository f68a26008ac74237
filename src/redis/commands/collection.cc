#include "src/redis/commands/collection.h"

#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "absl/functional/function_ref.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/limits.h"
#include "crdt/path.h"
#include "crdt/types/register.h"
#include "crdt/types/score.h"
#include "crdt/types/string_value.h"

namespace dovetail::redis {
namespace {

using crdt::Path;
using crdt::Type;
using crdt::Verb;

// Up to so many a scan answers all at once, as Redis does.
constexpr uint64_t kScannedWhole = 128;
constexpr uint64_t kEvenlyDrawnMax = 1'000;
// Of the elements in one operation.
constexpr size_t kOperationBytes = 256 << 10;
// No answer in RESP begins with these. A page of the first kind names its last
// member, one of the second has the words that ask for the next.
constexpr char kPageMark = 'P';
constexpr char kOrderPageMark = 'Q';
constexpr absl::string_view kNextPage = "dovetail.page";
constexpr absl::string_view kScanStep = "dovetail.scan";

struct Part {
  Members members;
  bool more = false;
};

std::optional<std::string> ValueOf(Type type, const crdt::Leaf& leaf) {
  if (type == Type::kString) return crdt::StringValue(leaf);
  if (!crdt::IsVisible(type, leaf)) return std::nullopt;
  return type == Type::kScore ? DoubleText(crdt::ScoreOf(leaf))
                              : crdt::WinnerOf(leaf)->bytes;
}

// After the member named, up to `count`, and little beyond `bytes`.
absl::StatusOr<Part> ReadPart(Call& call, const Object& object,
                              const std::optional<std::string>& after,
                              size_t count, size_t bytes) {
  Part part;
  if (object.size == 0) return part;
  const bool has_values = crdt::HasFields(object.id.type);
  const Type type = TypeOfMembers(object.id.type);
  const Path from = !after       ? Path()
                    : has_values ? Path().ChildField({*after, type})
                                 : Path().Element(*after);
  size_t used = 0;
  DOVETAIL_RETURN_IF_ERROR(call.objects().Scan(
      object.id, Path(), from, [&](const Path& path, const crdt::Leaf& leaf) {
        absl::string_view rest = path.bytes();
        std::optional<std::string> name = crdt::ConsumeEscaped(rest);
        if (!name) return true;  // when it expires
        std::optional<std::string> value = "";
        if (has_values) {
          if (static_cast<Type>(rest.front()) != type) return true;
          value = ValueOf(type, leaf);
        }
        if (!value) return true;
        part.more = part.members.size() >= count || used >= bytes;
        if (part.more) return false;
        used += name->size() + value->size();
        part.members.push_back({*std::move(name), *std::move(value)});
        // To look for one more would pass over all rows that were removed.
        return after.has_value() || part.members.size() < object.size;
      }));
  return part;
}

// A name near which there are members. Names mostly begin alike, so random
// bytes would nearly always lie before or behind them all.
absl::StatusOr<std::optional<std::string>> DrawPlace(Call& call,
                                                     const Object& object) {
  constexpr int kLeaps = 8;
  constexpr size_t kLeapMax = 10;
  std::optional<std::string> place;
  for (int leap = 0; leap < kLeaps; ++leap) {
    std::optional<std::string> probe = place;
    if (probe && !probe->empty()) {
      probe->resize(1 + call.random().Below(probe->size()));
      probe->back() = static_cast<char>(static_cast<uint8_t>(probe->back()) +
                                        call.random().Below(kLeapMax));
    }
    DOVETAIL_ASSIGN_OR_RETURN(Part next, ReadPart(call, object, probe, 1, 1));
    if (!next.members.empty()) place = std::move(next.members.front().name);
  }
  return place;
}

void DoInParts(Call& call, const crdt::ObjectId& set, Verb verb,
               Members members) {
  for (auto next = members.begin(); next != members.end();) {
    std::vector<std::string>& elements = call.Do(set, verb).elements;
    for (size_t bytes = 0; next != members.end() && bytes < kOperationBytes &&
                           elements.size() < crdt::kElementsPerOperationMax;
         ++next) {
      bytes += elements.emplace_back(std::move(next->name)).size();
    }
  }
}

Answer ReadPage(Call& call, const std::string& command, const std::string& key,
                const std::optional<std::string>& after) {
  const bool set = command == "smembers";
  DOVETAIL_ASSIGN_OR_RETURN(const Object object,
                            call.Find(key, set ? Type::kSet : Type::kMap));
  const bool whole = call.in_transaction();
  DOVETAIL_ASSIGN_OR_RETURN(
      const Part part,
      ReadPart(call, object, after, whole ? kMembersAtOnceMax : kPageMembers,
               whole ? kMemberBytesAtOnceMax : kPageBytes));
  if (whole && part.more) return TooMuchAtOnce();
  const Shape shape = set                    ? Shape::kSet
                      : command == "hgetall" ? Shape::kMap
                                             : Shape::kArray;
  std::string answer;
  if (!part.more && !after) {
    answer = Header(shape, part.members.size(), call.protocol());
  } else {
    crdt::Writer out(&answer);
    out.Byte(kPageMark);
    out.Byte(static_cast<uint8_t>(shape));
    out.Varint(part.members.size());
    out.Byte(part.more ? 1 : 0);
    if (part.more) out.Bytes(part.members.back().name);
  }
  if (part.more) call.EndWithPage();
  for (const Member& member : part.members) {
    if (command != "hvals") AppendBulk(answer, member.name);
    if (command == "hvals" || command == "hgetall") {
      AppendBulk(answer, member.value);
    }
  }
  return answer;
}

// name, key, command, last
Answer ReadNextPage(Call& call) {
  return ReadPage(call, call[2], call[1], call[3]);
}

// name, key, type, count [, after]
Answer Scan(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Type type, ParseTypeName(call[2]));
  if (type == Type::kString) return SyntaxError();
  const bool pairs = type != Type::kSet;
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t count, ParseInteger(call[3]));
  DOVETAIL_ASSIGN_OR_RETURN(const Object object, call.Find(call[1], type));
  DOVETAIL_ASSIGN_OR_RETURN(
      const Part part,
      ReadPart(
          call, object, call.size() > 4 ? std::optional(call[4]) : std::nullopt,
          object.size <= kScannedWhole
              ? kScannedWhole
              : std::clamp<size_t>(static_cast<size_t>(count), 1, kPageMembers),
          kPageBytes));
  std::string answer = ArrayHeader(1 + part.members.size() * (pairs ? 2 : 1));
  AppendBulk(answer, part.more ? "1" : "0");
  for (const Member& member : part.members) {
    AppendBulk(answer, member.name);
    if (pairs) AppendBulk(answer, member.value);
  }
  return answer;
}

constexpr CommandRow kPageRows[] = {
    {kNextPage, 4, Effect::kReads, ReadNextPage},
    {kScanStep, -4, Effect::kReads, Scan},
};

}  // namespace

Type TypeOfMembers(Type object) {
  return object == Type::kMap ? Type::kString : crdt::FieldTypeIn(object);
}

absl::Status TooMuchAtOnce() {
  return absl::ResourceExhaustedError(absl::StrCat(
      "too much data for one command; the limit is ", kMembersAtOnceMax,
      " members or ", kMemberBytesAtOnceMax, " bytes: use smaller batches"));
}

absl::StatusOr<Members> ReadSome(Call& call, const Object& object,
                                 size_t count) {
  DOVETAIL_ASSIGN_OR_RETURN(
      Part part, ReadPart(call, object, std::nullopt, count, kPageBytes));
  return std::move(part.members);
}

absl::StatusOr<Members> ReadWhole(Call& call, const Object& object) {
  if (object.size > kMembersAtOnceMax) return TooMuchAtOnce();
  DOVETAIL_ASSIGN_OR_RETURN(
      Part part, ReadPart(call, object, std::nullopt, kMembersAtOnceMax,
                          kMemberBytesAtOnceMax));
  if (part.more) return TooMuchAtOnce();
  return std::move(part.members);
}

absl::StatusOr<Members> Draw(Call& call, const Object& object, uint64_t count) {
  if (count >= object.size) return ReadWhole(call, object);
  if (count > kMembersAtOnceMax) return TooMuchAtOnce();
  if (object.size <= kEvenlyDrawnMax) {
    DOVETAIL_ASSIGN_OR_RETURN(Part all, ReadPart(call, object, std::nullopt,
                                                 object.size, kPageBytes));
    if (!all.more) {
      call.random().DrawToFront(all.members, count);
      all.members.resize(std::min(all.members.size(), count));
      return std::move(all.members);
    }
  }
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> place,
                            DrawPlace(call, object));
  DOVETAIL_ASSIGN_OR_RETURN(Part part, ReadPart(call, object, place, count,
                                                kMemberBytesAtOnceMax / 2));
  if (part.members.size() == count) return std::move(part.members);
  if (part.more) return TooMuchAtOnce();
  // Round to the first, and no further than the place.
  const size_t rest = count - part.members.size();
  DOVETAIL_ASSIGN_OR_RETURN(
      Part front,
      ReadPart(call, object, std::nullopt, rest, kMemberBytesAtOnceMax / 2));
  if (front.members.size() < rest && front.more) return TooMuchAtOnce();
  std::ranges::copy_if(front.members, std::back_inserter(part.members),
                       [&](const Member& one) { return one.name <= place; });
  return std::move(part.members);
}

absl::StatusOr<Members> DrawAsAsked(Call& call, const Object& object,
                                    int64_t count) {
  if (count >= 0) return Draw(call, object, static_cast<uint64_t>(count));
  const auto wanted = static_cast<uint64_t>(-count);
  if (object.size == 0) return Members();
  if (wanted > kMembersAtOnceMax) return TooMuchAtOnce();
  const bool all = wanted > 1 && object.size <= kEvenlyDrawnMax;
  DOVETAIL_ASSIGN_OR_RETURN(const Members pool,
                            Draw(call, object, all ? object.size : wanted));
  Members drawn;
  size_t bytes = 0;
  while (drawn.size() < wanted && !pool.empty()) {
    drawn.push_back(pool[call.random().Below(pool.size())]);
    bytes += drawn.back().name.size() + drawn.back().value.size();
    if (bytes > kMemberBytesAtOnceMax) return TooMuchAtOnce();
  }
  return drawn;
}

absl::StatusOr<int64_t> ParseCountToDraw(const std::string& word) {
  constexpr int64_t kMost = std::numeric_limits<int64_t>::max();
  DOVETAIL_ASSIGN_OR_RETURN(const int64_t count, ParseInteger(word));
  if (count >= -kMost) return count;
  return Refusal(absl::StrCat("ERR value is out of range, value must between ",
                              -kMost, " and ", kMost));
}

absl::StatusOr<ToDraw> ParseToDraw(const Call& call, absl::string_view with) {
  constexpr int64_t kPairsMax = std::numeric_limits<int64_t>::max() / 2;
  ToDraw draw;
  if (call.size() > 2) {
    DOVETAIL_ASSIGN_OR_RETURN(draw.count, ParseCountToDraw(call[2]));
  }
  draw.with_values = call.size() == 4 && call.Is(3, with);
  if (call.size() > 3 && !draw.with_values) return SyntaxError();
  if (draw.with_values && (draw.count < -kPairsMax || draw.count > kPairsMax)) {
    return Refusal("ERR value is out of range");
  }
  return draw;
}

void AddMembers(Call& call, const crdt::ObjectId& object, Members members) {
  if (object.type == Type::kSet) {
    return DoInParts(call, object, Verb::kAdd, std::move(members));
  }
  for (Member& member : members) {
    crdt::Operation& write = call.Do(object, Verb::kWrite);
    write.fields = {{std::move(member.name), TypeOfMembers(object.type)}};
    write.value = std::move(member.value);
  }
}

void RemoveMembers(Call& call, const Object& object, Members members) {
  if (members.empty()) return;
  if (members.size() == object.size) {
    call.Do(object.id, Verb::kDelete);
  } else if (object.id.type == Type::kSet) {
    DoInParts(call, object.id, Verb::kRemove, std::move(members));
  } else {
    for (Member& member : members) {
      call.Do(object.id, Verb::kRemoveField).child = {std::move(member.name),
                                                      Type::kString};
    }
  }
}

Answer ReadAll(Call& call) {
  return ReadPage(call, call[0], call[1], std::nullopt);
}

std::optional<Page> PageIn(absl::string_view answer, const Words& asked) {
  const char mark = answer.empty() ? '\0' : answer.front();
  if (mark != kPageMark && mark != kOrderPageMark) return std::nullopt;
  crdt::Reader in(answer.substr(1));
  Page page;
  if (const uint8_t shape = in.Byte(); shape != 0)
    page.shape = static_cast<Shape>(shape);
  page.count = in.Varint();
  if (mark == kOrderPageMark) {
    page.next.resize(in.Count(1));
    for (std::string& word : page.next)
      word = std::string(in.Bytes(answer.size()));
  } else if (in.Byte() != 0) {
    page.next = {std::string(kNextPage), asked[1],
                 asked[0] == kNextPage ? asked[2] : asked[0],
                 std::string(in.Bytes(crdt::kElementBytesMax))};
  }
  page.items = answer.substr(answer.size() - in.remaining());
  return page;
}

std::string AnswerWith(Call& call, const Page& page) {
  if (!page.next.empty()) call.EndWithPage();
  std::string answer;
  crdt::Writer out(&answer);
  out.Byte(kOrderPageMark);
  out.Byte(page.shape ? static_cast<uint8_t>(*page.shape) : 0);
  out.Varint(page.count);
  out.Varint(page.next.size());
  for (const std::string& word : page.next) out.Bytes(word);
  return absl::StrCat(answer, page.items);
}

Words ScanStep(Type type, const std::string& key, uint64_t count,
               const std::optional<std::string>& after) {
  Words words = {std::string(kScanStep), key, std::string(NameOfType(type)),
                 absl::StrCat(count)};
  if (after) words.push_back(*after);
  return words;
}

absl::Span<const CommandRow> PageCommands() { return kPageRows; }

}  // namespace dovetail::redis
