// The operations of operations.h on json documents.
#include <string>
#include <utility>

#include "crdt/check.h"
#include "src/c/operations.h"
#include "src/c/options.h"
#include "src/client/json_draft.h"
#include "src/client/operations/handle_calls.h"
#include "src/edge/c/conversions.h"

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

absl::Status StartDraftRead(internal::Submitter& it,
                            const dovetail_place* place,
                            const dovetail_options* given,
                            absl::Status (*show)(const JsonDraft&, View&),
                            OnOutcome done) {
  DOVETAIL_ASSIGN_OR_RETURN(const ReadOptions options, ReadOptionsOf(given));
  replica::ReadRequest read;
  read.spec.want_token = true;
  DOVETAIL_RETURN_IF_ERROR(CopyPlace(place, read.spec));
  if (read.spec.object.type != Type::kJson)
    return absl::InvalidArgumentError("this call needs a place of type json");
  it.Submit(std::move(read), internal::AsCallOptions(options),
            [done = std::move(done), show](Result result) mutable {
              auto seen = internal::ToView(std::move(result));
              absl::Status status = seen.status();
              if (status.ok())
                status =
                    show(JsonDraft(seen->token.value_or(Token())), seen->value);
              done(status.ok() ? Outcome{.read = *std::move(seen)}
                               : Outcome{std::move(status)});
            });
  return absl::OkStatus();
}

}  // namespace

absl::Status StartJsonRead(internal::Submitter& it, const dovetail_place* place,
                           const dovetail_options* given, OnOutcome done) {
  return StartDraftRead(it, place, given, ShowText, std::move(done));
}

absl::Status StartJsonConflicts(internal::Submitter& it,
                                const dovetail_place* place,
                                const dovetail_options* given, OnOutcome done) {
  return StartDraftRead(it, place, given, ShowConflicts, std::move(done));
}

absl::Status StartJsonSave(internal::Submitter& it, dovetail_bytes bytes,
                           const dovetail_json* edited,
                           const dovetail_options* given, OnOutcome done) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto options, WriteOptionsOf(given));
  DOVETAIL_ASSIGN_OR_RETURN(JsonDraft draft, DraftOf(bytes));
  draft.set_source(it.source());
  DOVETAIL_ASSIGN_OR_RETURN(const JsonText json, JsonTextOf(edited));
  DOVETAIL_ASSIGN_OR_RETURN(Mutation edit, draft.BeginSave(json));
  it.Submit(internal::NewWrite(std::move(edit), options),
            internal::AsCallOptions(options),
            [done = std::move(done),
             draft = std::move(draft)](Result result) mutable {
              draft.EndSave(&result);
              Outcome outcome =
                  WriteOutcome(internal::ToWritten(std::move(result)));
              outcome.draft = draft.Encode();
              done(std::move(outcome));
            });
  return absl::OkStatus();
}

absl::Status StartJsonPrepare(internal::Submitter& it, dovetail_bytes bytes,
                              const dovetail_json* edited, OnOutcome done) {
  DOVETAIL_ASSIGN_OR_RETURN(JsonDraft draft, DraftOf(bytes));
  draft.set_source(it.source());
  DOVETAIL_ASSIGN_OR_RETURN(const JsonText json, JsonTextOf(edited));
  DOVETAIL_ASSIGN_OR_RETURN(Mutation edit, draft.BeginSave(json));
  draft.EndSave(nullptr);
  Outcome outcome;
  outcome.read.value.values.push_back(std::move(edit.value));
  outcome.draft = draft.Encode();
  done(std::move(outcome));
  return absl::OkStatus();
}

}  // namespace dovetail::c_interface
