#include "src/client/json_draft.h"

#include <algorithm>
#include <variant>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/json/collect.h"
#include "crdt/json/mutators.h"
#include "crdt/json/patch.h"
#include "crdt/json/value.h"
#include "crdt/text.h"
#include "net/new_position.h"
#include "replica/hash.h"

// draft = token | 0xFF, state:8, hash:64, writer, count, now_us:varint, token
namespace dovetail {
namespace {

constexpr char kDraftWithState = '\xFF';

std::string PathMember(absl::string_view pointer) {
  return absl::StrCat(",\"path\":", crdt::QuoteJson(pointer));
}

// What the writer has seen is superseded, so any later timestamp will do.
crdt::Timestamp AfterAllIn(const crdt::Leaf& leaf) {
  crdt::Timestamp latest;
  for (const crdt::Leaf::Entry& entry : leaf.entries())
    latest = std::max(latest, crdt::JsonOf(entry).stamp());
  return {latest.wall_ms + 1, 0};
}

}  // namespace

std::string JsonDraft::Encode() const {
  if (state_ == State::kCurrent) return token_.Encode();
  std::string bytes(1, kDraftWithState);
  crdt::Writer out(&bytes);
  out.Byte(static_cast<uint8_t>(state_));
  out.Fixed64(hash_);
  out.Varint(seed_.writer);
  out.Varint(seed_.count);
  out.Varint(seed_.now_us);
  return bytes + token_.Encode();
}

absl::StatusOr<JsonDraft> JsonDraft::Decode(absl::string_view bytes) {
  JsonDraft draft;
  if (!bytes.empty() && bytes.front() == kDraftWithState) {
    crdt::Reader in(bytes.substr(1));
    draft.state_ = static_cast<State>(in.Byte());
    draft.hash_ = in.Fixed64();
    draft.seed_ = {static_cast<uint32_t>(in.Varint()),
                   static_cast<uint32_t>(in.Varint()), in.Varint()};
    if (!in.ok() || draft.state_ > State::kSpent)
      return absl::InvalidArgumentError("the draft is malformed");
    bytes.remove_prefix(bytes.size() - in.remaining());
  }
  DOVETAIL_ASSIGN_OR_RETURN(draft.token_, Token::Decode(bytes));
  DOVETAIL_RETURN_IF_ERROR(crdt::EntriesOf(draft.token_).status());
  return draft;
}

absl::StatusOr<std::optional<JsonText>> JsonDraft::Text() const {
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf* leaf, crdt::EntriesOf(token_));
  DOVETAIL_ASSIGN_OR_RETURN(
      std::optional<crdt::JsonText> read,
      crdt::ReadDocument(*leaf, crdt::AtomicPointers::kList));
  if (!read) return std::nullopt;
  return JsonText(std::move(read->text), std::move(read->atomic));
}

absl::StatusOr<std::vector<JsonConflict>> JsonDraft::Conflicts() const {
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf* leaf, crdt::EntriesOf(token_));
  return crdt::ReadConflicts(*leaf);
}

absl::StatusOr<Mutation> JsonDraft::BeginSave(const JsonText& edited) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string patch,
                            JsonPatch().Save(edited).text());
  const uint64_t hash = replica::HashBytes(patch).low;
  if (state_ == State::kSpent) {
    return absl::FailedPreconditionError(
        "this draft was saved in a batch or by a retry, so it cannot be saved "
        "again; read the document again");
  }
  if (state_ == State::kUnconfirmed && hash != hash_) {
    return absl::FailedPreconditionError(
        "an earlier save of this draft may have taken effect; repeat it "
        "unchanged, or read the document again");
  }
  is_retry_ = state_ == State::kUnconfirmed;
  if (!is_retry_) seed_ = net::NewPositionSeed(source_, patch);
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf* leaf, crdt::EntriesOf(token_));
  DOVETAIL_ASSIGN_OR_RETURN(
      edit_,
      crdt::ResolvePatch(*leaf, patch, seed_, [](crdt::Dot) { return false; }));
  Mutation mutation;
  mutation.object = token_.object;
  mutation.verb = crdt::Verb::kEdit;
  mutation.value = edit_.Encode();
  DOVETAIL_RETURN_IF_ERROR(crdt::Validate(mutation));
  if (!edit_.empty()) state_ = State::kUnconfirmed;
  hash_ = hash;
  return mutation;
}

void JsonDraft::EndSave(const Result* result) {
  const crdt::JsonEdit edit = std::exchange(edit_, {});
  if (edit.empty()) return;
  if (result != nullptr && !result->ok()) {
    if (!is_retry_ && !MayHaveTakenEffect(result->status()))
      state_ = State::kCurrent;
    return;
  }
  const auto* const reply =
      result == nullptr ? nullptr : std::get_if<replica::WriteReply>(&**result);
  // After a retry the document may have entries that the draft cannot name.
  state_ = State::kSpent;
  if (reply == nullptr || !reply->first_edit || is_retry_) return;
  crdt::ObservedLeaf& seen = token_.leaves[crdt::Path()];
  const crdt::DeltaLeaf change =
      edit.At(*reply->first_edit, AfterAllIn(seen.entries));
  if (crdt::Join(seen.entries, crdt::EventSet(), change.store,
                 crdt::DeltaLeafContext({}, change)) != crdt::JoinResult::kOk)
    return;
  crdt::DropUnreachable(seen.entries);
  seen.dots = crdt::RootsOf(seen.entries);
  state_ = State::kCurrent;
}

JsonPatch& JsonPatch::Add(absl::string_view op, absl::string_view members,
                          const JsonText* value) {
  absl::StrAppend(&steps_, steps_.empty() ? "" : ",", "{\"op\":\"", op, "\"",
                  members);
  if (value != nullptr) {
    // Otherwise the text could add members or steps of its own.
    status_.Update(crdt::ParsedJson::Parse(value->text, crdt::kJsonDepthMax,
                                           crdt::kJsonValuesMax)
                       .status());
    absl::StrAppend(&steps_, ",\"value\":", value->text);
    const auto quote = [](std::string* out, absl::string_view text) {
      out->append(crdt::QuoteJson(text));
    };
    if (!value->atomic.empty()) {
      absl::StrAppend(&steps_, ",\"atomic\":[",
                      absl::StrJoin(value->atomic, ",", quote), "]");
    }
  }
  steps_ += '}';
  return *this;
}

JsonPatch& JsonPatch::Set(absl::string_view pointer, const JsonText& value) {
  return Add("set", PathMember(pointer), &value);
}

JsonPatch& JsonPatch::Remove(absl::string_view pointer) {
  return Add("remove", PathMember(pointer));
}

JsonPatch& JsonPatch::Insert(absl::string_view pointer, const JsonText& value) {
  return Add("insert", PathMember(pointer), &value);
}

JsonPatch& JsonPatch::Move(absl::string_view from, absl::string_view to) {
  return Add("move",
             absl::StrCat(",\"from\":", crdt::QuoteJson(from), PathMember(to)));
}

JsonPatch& JsonPatch::Increment(absl::string_view pointer, int64_t amount) {
  return Add("increment",
             absl::StrCat(PathMember(pointer), ",\"value\":", amount));
}

JsonPatch& JsonPatch::Update(const JsonText& changes, bool create) {
  return Add("update", create ? ",\"create\":true" : "", &changes);
}

JsonPatch& JsonPatch::Save(const JsonText& edited) {
  const auto format = [](std::string* out, const auto& array) {
    absl::StrAppend(out, crdt::QuoteJson(array.first), ":[",
                    absl::StrJoin(array.second, ","), "]");
  };
  return Add(
      "save",
      edited.origins.empty()
          ? ""
          : absl::StrCat(",\"origins\":{",
                         absl::StrJoin(edited.origins, ",", format), "}"),
      &edited);
}

JsonPatch& JsonPatch::Purge() { return Add("purge", ""); }

absl::StatusOr<std::string> JsonPatch::text() const {
  DOVETAIL_RETURN_IF_ERROR(status_);
  return absl::StrCat("[", steps_, "]");
}

}  // namespace dovetail
