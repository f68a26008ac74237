// The entry points of dovetail.h for json documents.
#include <memory>
#include <string>
#include <utility>

#include "crdt/check.h"
#include "src/c/database.h"
#include "src/c/entry.h"
#include "src/client/handle_calls.h"
#include "src/client/json_draft.h"

namespace dovetail::c_interface {
namespace {

absl::StatusOr<JsonText> JsonTextOf(const dovetail_json* given) {
  if (given == nullptr) return Null("the edited document");
  if ((given->atomic == nullptr && given->atomic_count > 0) ||
      (given->origins == nullptr && given->origin_count > 0))
    return Null("an array of the edited document");
  JsonText json("");
  DOVETAIL_RETURN_IF_ERROR(Copy(given->text, json.text));
  for (const auto& pointer : absl::MakeSpan(given->atomic, given->atomic_count))
    DOVETAIL_RETURN_IF_ERROR(Copy(pointer, json.atomic.emplace_back()));
  for (const auto& array :
       absl::MakeSpan(given->origins, given->origin_count)) {
    std::string pointer;
    DOVETAIL_RETURN_IF_ERROR(Copy(array.pointer, pointer));
    if (array.index_count == 0) continue;
    if (array.indexes == nullptr) return Null("the indexes of an array");
    json.origins[pointer].assign(array.indexes,
                                 array.indexes + array.index_count);
  }
  return json;
}

absl::StatusOr<JsonDraft> DraftOf(dovetail_bytes bytes) {
  if (bytes.size == 0 || bytes.data == nullptr) return Null("the draft");
  return JsonDraft::Decode({bytes.data, bytes.size});
}

absl::Status ShowText(const JsonDraft& draft, View& view) {
  DOVETAIL_ASSIGN_OR_RETURN(std::optional<JsonText> json, draft.Text());
  if (!json) return absl::OkStatus();
  view.values = std::move(json->atomic);
  view.values.insert(view.values.begin(), std::move(json->text));
  return absl::OkStatus();
}

absl::Status ShowConflicts(const JsonDraft& draft, View& view) {
  DOVETAIL_ASSIGN_OR_RETURN(auto conflicts, draft.Conflicts());
  view.values.clear();
  for (JsonConflict& conflict : conflicts) {
    View losers;
    losers.present = true;
    losers.values = std::move(conflict.losers);
    view.fields.emplace_back(Field{conflict.pointer, Type::kMultiValue},
                             std::move(losers));
  }
  return absl::OkStatus();
}

dovetail_call* StartDraftRead(dovetail_db* db, const dovetail_place* place,
                              const dovetail_options* given,
                              absl::Status (*show)(const JsonDraft&, View&)) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    DOVETAIL_ASSIGN_OR_RETURN(const ReadOptions options, ReadOptionsOf(given));
    replica::ReadRequest read;
    read.spec.want_token = true;
    DOVETAIL_RETURN_IF_ERROR(CopyPlace(place, read.spec));
    if (read.spec.object.type != Type::kJson)
      return absl::InvalidArgumentError("this call needs a place of type json");
    it.Submit(std::move(read), internal::AsCallOptions(options),
              [call, show](Result result) {
                auto seen = internal::ToView(std::move(result));
                absl::Status status = seen.status();
                if (status.ok())
                  status = show(JsonDraft(seen->token.value_or(Token())),
                                seen->value);
                call->Complete(status.ok() ? Outcome{.read = *std::move(seen)}
                                           : Outcome{std::move(status)});
              });
    return absl::OkStatus();
  });
}

}  // namespace

extern "C" {

dovetail_call* dovetail_json_read(dovetail_db* db, const dovetail_place* place,
                                  const dovetail_options* options) {
  return StartDraftRead(db, place, options, ShowText);
}

dovetail_call* dovetail_json_conflicts(dovetail_db* db,
                                       const dovetail_place* place,
                                       const dovetail_options* options) {
  return StartDraftRead(db, place, options, ShowConflicts);
}

dovetail_call* dovetail_json_save(dovetail_db* db, dovetail_bytes bytes,
                                  const dovetail_json* edited,
                                  const dovetail_options* given) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    DOVETAIL_ASSIGN_OR_RETURN(const auto options, WriteOptionsOf(given));
    DOVETAIL_ASSIGN_OR_RETURN(JsonDraft draft, DraftOf(bytes));
    draft.set_source(it.source());
    DOVETAIL_ASSIGN_OR_RETURN(const JsonText json, JsonTextOf(edited));
    DOVETAIL_ASSIGN_OR_RETURN(Mutation edit, draft.BeginSave(json));
    it.Submit(internal::NewWrite(std::move(edit), options),
              internal::AsCallOptions(options),
              [call, draft = std::move(draft)](Result result) mutable {
                draft.EndSave(&result);
                Outcome outcome =
                    WriteOutcome(internal::ToWritten(std::move(result)));
                outcome.draft = draft.Encode();
                call->Complete(std::move(outcome));
              });
    return absl::OkStatus();
  });
}

dovetail_call* dovetail_json_prepare(dovetail_db* db, dovetail_bytes bytes,
                                     const dovetail_json* edited) {
  return With(db, [&](Database& it, const CallPtr& call) -> absl::Status {
    DOVETAIL_ASSIGN_OR_RETURN(JsonDraft draft, DraftOf(bytes));
    draft.set_source(it.source());
    DOVETAIL_ASSIGN_OR_RETURN(const JsonText json, JsonTextOf(edited));
    DOVETAIL_ASSIGN_OR_RETURN(Mutation edit, draft.BeginSave(json));
    draft.EndSave(nullptr);
    Outcome outcome;
    outcome.read.value.values.push_back(std::move(edit.value));
    outcome.draft = draft.Encode();
    call->Complete(std::move(outcome));
    return absl::OkStatus();
  });
}

}  // extern "C"

}  // namespace dovetail::c_interface
