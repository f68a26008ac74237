#include "src/client/json.h"

#include <functional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/new_position.h"
#include "src/client/operations/handle_calls.h"

namespace dovetail {
namespace {

absl::StatusOr<Reading<JsonDraft>> ToDraft(uint32_t source, Result result) {
  DOVETAIL_ASSIGN_OR_RETURN(Reading<View> read,
                            internal::ToView(std::move(result)));
  if (!read.token)
    return absl::InvalidArgumentError("the node's response has no token");
  JsonDraft draft(*read.token);
  draft.set_source(source);
  return internal::WithValue(std::move(read), std::move(draft));
}

absl::StatusOr<Reading<std::vector<JsonConflict>>> ToConflicts(Result result) {
  DOVETAIL_ASSIGN_OR_RETURN(Reading<JsonDraft> read,
                            ToDraft(0, std::move(result)));
  DOVETAIL_ASSIGN_OR_RETURN(auto conflicts, read.value.Conflicts());
  return internal::WithValue(std::move(read), std::move(conflicts));
}

replica::ReadRequest NewReadOfEntries(const internal::Place& place) {
  return internal::NewRead(place, {.want_token = true});
}

}  // namespace

absl::Status internal::CheckAbsenceIsKnown(const ObjectId& document,
                                           bool present, Held held) {
  if (present || held == Held::kWhole) return absl::OkStatus();
  return absl::UnavailableError(absl::StrCat(
      "this edge cannot tell whether ", crdt::ToString(document), " exists; ",
      held == Held::kNotHeld ? "subscribe to it and sync"
                             : "its subscription has not been downloaded yet"));
}

template <Mode M>
auto BasicJson<M>::Write(const JsonText& document, const Options& options) const
    -> Mutated {
  Mutation write = internal::NewMutation(this->place_, crdt::Verb::kWrite);
  write.value = document.text;
  write.elements = document.atomic;
  return internal::Mutate<M>(this->place_, std::move(write), options);
}

template <Mode M>
auto BasicJson<M>::Patch(const JsonPatch& patch, const Options& options) const
    -> Mutated {
  absl::StatusOr<std::string> steps = patch.text();
  if (!steps.ok()) return internal::Refuse<M>(this->place_, steps.status());
  Mutation mutation = internal::NewMutation(this->place_, crdt::Verb::kPatch);
  mutation.value = *std::move(steps);
  if constexpr (Reads<M>)
    net::SeedPositions(mutation, this->place_.submitter->source());
  return internal::Mutate<M>(this->place_, std::move(mutation), options);
}

template <Mode M>
auto BasicJson<M>::Save(JsonDraft& draft, const JsonText& edited,
                        const Options& options) const -> Mutated {
  const internal::Place& place = this->place_;
  if (draft.object() != place.object || options.token) {
    return internal::Refuse<M>(
        place,
        absl::InvalidArgumentError(
            "a save needs a draft of this document, and takes no token"));
  }
  absl::StatusOr<Mutation> edit = draft.BeginSave(edited);
  if (!edit.ok()) return internal::Refuse<M>(place, edit.status());
  if constexpr (std::same_as<M, Batched>) {
    draft.EndSave(nullptr);
    place.batch->Add(*std::move(edit));
  } else {
    return internal::Run<M, Written>(
        place, internal::NewWrite(*std::move(edit), options),
        internal::AsCallOptions(options), [&draft](Result result) {
          draft.EndSave(&result);
          return internal::ToWritten(std::move(result));
        });
  }
}

template <Mode M>
auto BasicJson<M>::Read(const ReadOptions& options) const
    -> ReadingOf<std::optional<std::string>>
  requires Reads<M>
{
  using Text = Reading<std::optional<std::string>>;
  return internal::Fetch<M, std::optional<std::string>>(
      this->place_, internal::NewRead(this->place_, options), options,
      [object = this->place_.object](Result result) -> absl::StatusOr<Text> {
        DOVETAIL_ASSIGN_OR_RETURN(Text read,
                                  internal::ToRegister(std::move(result)));
        DOVETAIL_RETURN_IF_ERROR(
            internal::CheckAbsenceIsKnown(object, read.present, read.held()));
        return read;
      });
}

template <Mode M>
auto BasicJson<M>::ReadDraft(const ReadOptions& options) const
    -> ReadingOf<JsonDraft>
  requires Reads<M>
{
  return internal::Fetch<M, JsonDraft>(
      this->place_, NewReadOfEntries(this->place_), options,
      std::bind_front(ToDraft, this->place_.submitter->source()));
}

template <Mode M>
auto BasicJson<M>::Conflicts(const ReadOptions& options) const
    -> ReadingOf<std::vector<JsonConflict>>
  requires Reads<M>
{
  return internal::Fetch<M>(this->place_, NewReadOfEntries(this->place_),
                            options, &ToConflicts);
}

template class BasicJson<Blocking>;
template class BasicJson<Async>;
template class BasicJson<Batched>;

}  // namespace dovetail
