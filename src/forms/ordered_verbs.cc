#include "src/forms/ordered_verbs.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "crdt/types/score.h"
#include "net/new_position.h"

namespace dovetail::forms {
namespace {

struct MemberVerb {
  Type type;
  absl::string_view name;
  // What its one element and its value are; empty: it takes none.
  absl::string_view element;
  absl::string_view value;
};

constexpr MemberVerb kMemberVerbs[] = {
    {Type::kSortedSet, "add", "member", "score"},
    {Type::kSortedSet, "increment", "member", "amount"},
    {Type::kSortedSet, "remove", "member", ""},
    {Type::kList, "push-back", "", "value"},
    {Type::kList, "push-front", "", "value"},
    {Type::kList, "write", "position", "value"},
    {Type::kList, "remove", "position", ""},
};

const MemberVerb* FindMemberVerb(Type type, absl::string_view name) {
  for (const MemberVerb& verb : kMemberVerbs) {
    if (verb.type == type && verb.name == name) return &verb;
  }
  return nullptr;
}

absl::Status HowToUse(const MemberVerb& verb) {
  const bool both = !verb.element.empty() && !verb.value.empty();
  return absl::InvalidArgumentError(absl::StrCat(
      "`", verb.name, "` on a ", crdt::TypeName(verb.type), " takes one ",
      verb.element, both ? " and one " : "", verb.value));
}

absl::StatusOr<int64_t> ParseMillionths(const std::string& word) {
  const std::optional<double> amount = crdt::ParseScore(word);
  if (const auto exact = amount ? crdt::MillionthsOf(*amount) : std::nullopt) {
    return *exact;
  }
  return absl::InvalidArgumentError(
      absl::StrCat("not an amount: ", crdt::QuoteJson(word),
                   "; expected a number within ±1000000000 with at most six "
                   "decimal places"));
}

}  // namespace

bool IsVerbOfMember(Type type, absl::string_view verb) {
  return FindMemberVerb(type, verb) != nullptr;
}

absl::StatusOr<Arguments> ArgumentsOfMember(
    Type type, absl::string_view name, absl::Span<const std::string> words) {
  const MemberVerb& verb = *FindMemberVerb(type, name);
  const bool both = !verb.element.empty() && !verb.value.empty();
  if (words.size() != (both ? 2 : 1)) return HowToUse(verb);
  Arguments arguments;
  if (!verb.element.empty()) arguments.elements = {words.front()};
  if (!verb.value.empty()) arguments.value = words.back();
  return arguments;
}

absl::StatusOr<Mutation> MutationOfMember(const ObjectId& object,
                                          absl::string_view name,
                                          const Arguments& arguments) {
  const MemberVerb& verb = *FindMemberVerb(object.type, name);
  if (arguments.elements.size() != (verb.element.empty() ? 0 : 1) ||
      arguments.value.has_value() == verb.value.empty() || arguments.amount ||
      arguments.field || arguments.time_ms || arguments.element ||
      arguments.after || arguments.limit != 0 || arguments.want_token) {
    return HowToUse(verb);
  }
  if (verb.element.empty()) {
    Mutation push = net::NewPush(
        object, name == "push-back" ? crdt::End::kBack : crdt::End::kFront,
        *arguments.value);
    push.observed = arguments.token;
    return push;
  }
  const Field field{arguments.elements.front(), crdt::FieldTypeIn(object.type)};
  Mutation mutation;
  mutation.object = object;
  mutation.observed = arguments.token;
  if (name == "remove") {
    mutation.verb = crdt::Verb::kRemoveField;
    mutation.child = field;
    return mutation;
  }
  mutation.fields = {field};
  if (name == "increment") {
    DOVETAIL_ASSIGN_OR_RETURN(mutation.amount,
                              ParseMillionths(*arguments.value));
    return mutation;
  }
  mutation.verb = crdt::Verb::kWrite;
  mutation.value = *arguments.value;
  return mutation;
}

}  // namespace dovetail::forms
