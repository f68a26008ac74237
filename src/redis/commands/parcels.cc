#include "src/redis/commands/parcels.h"

#include <optional>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/limits.h"
#include "crdt/types/register.h"
#include "replica/protocol/command_request.h"
#include "src/redis/commands/contents.h"
#include "src/redis/commands/ordered.h"
#include "src/redis/commands/tag_beside.h"

namespace dovetail::redis {
namespace {

using Objects = std::vector<Object>;

// A label outlives a parcel that a node has put back: a home that was away may
// bring more of that.
constexpr absl::Duration kLabelLives = absl::Hours(24 * 30);
// The work of asking whether the source has a member.
constexpr size_t kLookUpBytes = 128;

struct Label {
  uint64_t due_ms = 0;
  bool was_put_back = false;
  std::string source;
};

crdt::ObjectId LabelOf(const Call& call, const std::string& parcel) {
  return {call.bucket(), parcel, crdt::Type::kRegister};
}

absl::StatusOr<std::optional<Label>> ReadLabel(Call& call,
                                               const std::string& parcel) {
  if (!replica::IsParcel(parcel) || parcel.size() > crdt::kKeyBytesMax) {
    return SyntaxError();
  }
  DOVETAIL_ASSIGN_OR_RETURN(
      const crdt::Leaf leaf,
      call.objects().Get(LabelOf(call, parcel), crdt::Path()));
  const crdt::Stamped* const written = crdt::WinnerOf(leaf);
  if (written == nullptr) return std::nullopt;
  crdt::Reader in(written->bytes);
  Label label{in.Varint(), in.Byte() != 0,
              std::string(in.Bytes(crdt::kKeyBytesMax))};
  if (!in.Finish().ok()) return std::nullopt;
  return label;
}

// Of a command with a source and a parcel.
absl::StatusOr<std::optional<Label>> ReadOwnLabel(Call& call) {
  if (!call[2].starts_with(
          absl::StrCat(replica::kParcelPrefix, TagBeside(call[1])))) {
    return SyntaxError();
  }
  return ReadLabel(call, call[2]);
}

void WriteLabel(Call& call, const Label& label) {
  const crdt::ObjectId object = LabelOf(call, call[2]);
  crdt::Writer out(&call.Do(object, crdt::Verb::kWrite).value);
  out.Varint(label.due_ms);
  out.Byte(label.was_put_back ? 1 : 0);
  out.Bytes(label.source);
  call.Expire({object}, static_cast<int64_t>(call.now_ms()) +
                            absl::ToInt64Milliseconds(kLabelLives));
}

// Before the source loses them, and the label first: it may take many deltas.
absl::Status Pack(Call& call, Contents contents) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto earlier, ReadOwnLabel(call));
  if (earlier) return Refusal("TRYAGAIN an earlier move is still in progress");
  Label label{call.now_ms() + static_cast<uint64_t>(
                                  absl::ToInt64Milliseconds(kParcelDueAfter)),
              false, call[1]};
  for (const Content& content : contents) {
    label.due_ms += content.members.size();
    // What is taken has to be little enough to be put back in one command.
    DOVETAIL_RETURN_IF_ERROR(call.objects().AddWork(
        content.members.size() * (kLookUpBytes + call[1].size())));
  }
  WriteLabel(call, label);
  for (Content& content : contents) {
    AddContent(call, call[2], std::move(content));
  }
  return absl::OkStatus();
}

// kTakeKey and kReadContents.
Answer TakeKey(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Objects all, call.FindAll(call[1]));
  if (all.empty()) return Nil(Protocol::kResp2);
  DOVETAIL_ASSIGN_OR_RETURN(Contents contents, ReadContents(call, all));
  std::string answer = ArrayOf({Encode(contents)});
  if (call[0] == kReadContents) return answer;
  DOVETAIL_RETURN_IF_ERROR(Pack(call, std::move(contents)));
  for (const Object& object : all) call.Do(object.id, crdt::Verb::kDelete);
  return answer;
}

// It keeps its position, and so goes back to where it was.
Answer TakeItem(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object list,
                            call.Find(call[1], crdt::Type::kList));
  if (list.size == 0) return Nil(Protocol::kResp2);
  const crdt::End end =
      call.Is(3, "left") ? crdt::End::kFront : crdt::End::kBack;
  DOVETAIL_ASSIGN_OR_RETURN(const Members item,
                            ItemsAt(call, list, RanksAt(end, 1, list.size)));
  DOVETAIL_RETURN_IF_ERROR(Pack(call, {{list.id.type, list.kept_ms, item}}));
  DOVETAIL_RETURN_IF_ERROR(RemoveKeys(call, list, {item.front().name}));
  return ArrayOf({item.front().value});
}

Answer TakeMember(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object set,
                            call.Find(call[1], crdt::Type::kSet));
  if (set.size == 0) return Nil(Protocol::kResp2);
  DOVETAIL_ASSIGN_OR_RETURN(
      const crdt::Leaf leaf,
      call.objects().Get(set.id, crdt::Path().Element(call[3])));
  if (leaf.empty()) return ArrayHeader(0);
  const Members member = {{call[3], ""}};
  DOVETAIL_RETURN_IF_ERROR(Pack(call, {{set.id.type, set.kept_ms, member}}));
  RemoveMembers(call, set, member);
  return ArrayOf({call[3]});
}

Answer PutContents(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(Contents contents, DecodeContents(call[2]));
  DOVETAIL_ASSIGN_OR_RETURN(const Objects there, call.FindAll(call[1]));
  if (!there.empty() && call[3].empty()) return Count(0);
  DOVETAIL_RETURN_IF_ERROR(ReplaceWith(call, call[1], std::move(contents)));
  return Count(1);
}

// What was written to the source meanwhile is newer, and stays.
absl::Status Restore(Call& call, Content content) {
  DOVETAIL_ASSIGN_OR_RETURN(const Object source,
                            call.Look(call[1], content.type));
  if (source.size > 0) {
    if (content.type == crdt::Type::kString) return absl::OkStatus();
    content.expires_ms = 0;
  }
  if (source.size > 0 && crdt::HasFields(content.type)) {
    const crdt::Type type = TypeOfMembers(content.type);
    Members missing;
    for (Member& member : content.members) {
      DOVETAIL_ASSIGN_OR_RETURN(
          const crdt::Leaf leaf,
          call.objects().Get(source.id,
                             crdt::Path().ChildField({member.name, type})));
      if (!crdt::IsVisible(type, leaf)) missing.push_back(std::move(member));
    }
    content.members = std::move(missing);
  }
  AddContent(call, call[1], std::move(content));
  return absl::OkStatus();
}

absl::Status Unpack(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const Objects all, call.FindAll(call[2]));
  DOVETAIL_ASSIGN_OR_RETURN(Contents contents, ReadContents(call, all));
  for (Content& content : contents) {
    DOVETAIL_RETURN_IF_ERROR(Restore(call, std::move(content)));
  }
  return call.Delete(call[2]).status();
}

// kDropParcel and kPutBack. In a cut a home may know nothing of it.
Answer EndParcel(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto label, ReadOwnLabel(call));
  if (!label || label->was_put_back) return Count(0);
  DOVETAIL_RETURN_IF_ERROR(call[0] == kPutBack ? Unpack(call)
                                               : call.Delete(call[2]).status());
  call.Do(LabelOf(call, call[2]), crdt::Verb::kDelete);
  return Count(1);
}

// A time beyond any that Pack() could have set means that the clock went back,
// perhaps by years.
bool IsDue(const Label& label, const Objects& contents, uint64_t now_ms) {
  uint64_t latest_ms = now_ms + absl::ToInt64Milliseconds(2 * kParcelDueAfter);
  for (const Object& object : contents) latest_ms += object.size;
  return label.due_ms <= now_ms || label.due_ms > latest_ms;
}

Answer SourceIfDue(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto label, ReadLabel(call, call[1]));
  DOVETAIL_ASSIGN_OR_RETURN(const Objects left, call.FindAll(call[1]));
  return label && IsDue(*label, left, call.now_ms()) ? ArrayOf({label->source})
                                                     : ArrayHeader(0);
}

Answer PutBackIfDue(Call& call) {
  DOVETAIL_ASSIGN_OR_RETURN(auto label, ReadOwnLabel(call));
  DOVETAIL_ASSIGN_OR_RETURN(const Objects left, call.FindAll(call[2]));
  if (!label || !IsDue(*label, left, call.now_ms()) ||
      label->source != call[1] || left.empty()) {
    return Count(0);
  }
  label->was_put_back = true;
  WriteLabel(call, *label);
  DOVETAIL_RETURN_IF_ERROR(Unpack(call));
  return Count(1);
}

// The door has checked the rights of the command that they are steps of.
constexpr CommandRow kParcelRows[] = {
    {kDropParcel, 3, Effect::kWrites, EndParcel},
    {kPutBack, 3, Effect::kWrites, EndParcel},
    {kPutBackIfDue, 3, Effect::kWrites, PutBackIfDue},
    {kPutContents, 4, Effect::kMoves, PutContents},
    {kReadContents, 2, Effect::kReads, TakeKey},
    {kSourceIfDue, 2, Effect::kReads, SourceIfDue},
    {kTakeItem, 4, Effect::kWrites, TakeItem},
    {kTakeKey, 3, Effect::kMoves, TakeKey},
    {kTakeMember, 4, Effect::kWrites, TakeMember},
};

}  // namespace

std::string ParcelKey(const std::string& source, uint64_t sender) {
  return absl::StrCat(replica::kParcelPrefix, TagBeside(source),
                      absl::Hex(sender));
}

absl::Span<const CommandRow> ParcelCommands() { return kParcelRows; }

}  // namespace dovetail::redis
