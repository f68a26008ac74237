#include "src/forms/operation.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/operation.h"
#include "crdt/query.h"
#include "crdt/text.h"
#include "net/new_position.h"
#include "src/forms/ordered_verbs.h"
#include "src/forms/words.h"

namespace dovetail::forms {
namespace {

using crdt::Verb;

// Only the library makes a kEdit.
bool IsUserVerb(uint8_t verb) { return Verb{verb} != Verb::kEdit; }

std::string VerbNames() {
  std::string names;
  for (uint8_t i = 0; i < crdt::kVerbCount; ++i) {
    if (IsUserVerb(i)) absl::StrAppend(&names, crdt::VerbName(Verb{i}), ", ");
  }
  return names;
}

std::optional<Verb> VerbFromName(absl::string_view name) {
  for (uint8_t i = 0; i < crdt::kVerbCount; ++i) {
    if (IsUserVerb(i) && crdt::VerbName(Verb{i}) == name) return Verb{i};
  }
  return std::nullopt;
}

absl::Status Refuse(absl::string_view verb, absl::string_view why) {
  return absl::InvalidArgumentError(absl::StrCat("`", verb, "` ", why));
}

absl::StatusOr<Operation> MakeRead(const Target& target,
                                   const Arguments& arguments) {
  if (!arguments.elements.empty() || arguments.value.has_value() ||
      arguments.amount.has_value() || arguments.field.has_value() ||
      arguments.token.has_value() || arguments.time_ms.has_value()) {
    return Refuse("read", "takes only element, after, limit and want_token");
  }
  replica::ReadRequest read;
  read.spec.object = target.object;
  read.spec.fields = target.fields;
  read.spec.element = arguments.element;
  read.spec.limit = arguments.limit;
  read.spec.want_token = arguments.want_token;
  if (arguments.after.has_value()) {
    if (target.type() == Type::kMap) {
      DOVETAIL_ASSIGN_OR_RETURN(read.spec.after_field,
                                ParseField(*arguments.after));
    } else if (crdt::IsOrdered(target.type())) {
      read.spec.after_field = {*arguments.after,
                               crdt::FieldTypeIn(target.type())};
    } else {
      read.spec.after_element = arguments.after;
    }
  }
  DOVETAIL_RETURN_IF_ERROR(crdt::Validate(read.spec));
  return read;
}

// Whether `verb` was given what belongs to it, and nothing else.
absl::Status CheckGiven(Verb verb, Type type, const Arguments& arguments) {
  const absl::string_view name = crdt::VerbName(verb);
  if (arguments.element.has_value() || arguments.after.has_value() ||
      arguments.limit != 0 || arguments.want_token) {
    return Refuse(name, "takes no element, after, limit or want_token");
  }
  const bool timed = verb == Verb::kExpireIn || verb == Verb::kExpireAt;
  if (arguments.time_ms.has_value() != timed) {
    return Refuse(name, verb == Verb::kExpireIn   ? "needs ttl_ms"
                        : verb == Verb::kExpireAt ? "needs at_ms"
                                                  : "takes no time");
  }
  const bool counts = (verb == Verb::kAdd && crdt::HasTallies(type)) ||
                      verb == Verb::kRequireAtLeast;
  const bool has_elements =
      (verb == Verb::kAdd || verb == Verb::kRemove) && !counts;
  const bool has_value =
      verb == Verb::kWrite || verb == Verb::kWriteBlind || verb == Verb::kPatch;
  const bool has_field = verb == Verb::kRemoveField;
  if (arguments.amount.has_value() != counts) {
    return Refuse(name, counts ? "needs an amount" : "takes no amount here");
  }
  if (arguments.elements.empty() == has_elements) {
    return Refuse(name, has_elements ? "needs elements" : "takes no elements");
  }
  if (arguments.value.has_value() != has_value) {
    return Refuse(name, has_value ? "needs a value" : "takes no value");
  }
  if (arguments.field.has_value() != has_field) {
    return Refuse(name, has_field ? "needs a field" : "takes no field");
  }
  return absl::OkStatus();
}

absl::StatusOr<Operation> AsWrite(Mutation mutation) {
  DOVETAIL_RETURN_IF_ERROR(crdt::Validate(mutation));
  replica::WriteRequest request;
  request.operations.push_back(std::move(mutation));
  return request;
}

}  // namespace

absl::StatusOr<Operation> MakeOperation(const Target& target,
                                        absl::string_view verb_name,
                                        const Arguments& arguments) {
  if (!arguments.atomic.empty() &&
      (target.type() != Type::kJson || verb_name != "write"))
    return absl::InvalidArgumentError("\"atomic\" is only for a json write");
  if (verb_name == "read") return MakeRead(target, arguments);
  if (target.fields.empty() && IsVerbOfMember(target.type(), verb_name)) {
    DOVETAIL_ASSIGN_OR_RETURN(
        Mutation mutation,
        MutationOfMember(target.object, verb_name, arguments));
    return AsWrite(std::move(mutation));
  }
  const bool hll = target.type() == Type::kHll;
  if (hll &&
      (verb_name == "write" || (verb_name == "merge" && arguments.token))) {
    return absl::InvalidArgumentError(
        "an hll cannot be overwritten: `merge` a sketch into it, without a "
        "token");
  }
  const auto verb =
      VerbFromName(hll && verb_name == "merge" ? "write" : verb_name);
  if (!verb.has_value()) {
    const absl::string_view type = verb_name == "merge"       ? "hll"
                                   : verb_name == "increment" ? "zset"
                                   : IsVerbOfMember(Type::kList, verb_name)
                                       ? "list"
                                       : "";
    if (target.type() == Type::kJson) {
      return absl::InvalidArgumentError(absl::StrCat(
          "`", verb_name,
          "` is no verb of json; put it into a `patch`, as in "
          "\"value\":[{\"op\":\"set\",\"path\":\"/a\",\"value\":1}]"));
    }
    if (!type.empty()) {
      return absl::InvalidArgumentError(
          absl::StrCat("`", verb_name, "` applies only to the type ", type,
                       ", which cannot be a field of a map"));
    }
    return absl::InvalidArgumentError(absl::StrCat(
        "no such verb: ", crdt::QuoteJson(verb_name), "; verbs are read, ",
        VerbNames(), "increment, push-back, push-front, merge"));
  }
  DOVETAIL_RETURN_IF_ERROR(crdt::ValidateTarget(target.object, target.fields));
  DOVETAIL_RETURN_IF_ERROR(CheckGiven(*verb, target.type(), arguments));
  Mutation mutation;
  mutation.object = target.object;
  mutation.fields = target.fields;
  mutation.verb = *verb;
  mutation.elements =
      arguments.atomic.empty() ? arguments.elements : arguments.atomic;
  mutation.value = arguments.value.value_or("");
  mutation.amount = arguments.amount.value_or(arguments.time_ms.value_or(0));
  mutation.child = arguments.field.value_or(Field{});
  mutation.observed = arguments.token;
  net::SeedPositions(mutation);
  return AsWrite(std::move(mutation));
}

absl::Status AddTtl(absl::string_view ttl, Operation& operation) {
  auto* write = std::get_if<replica::WriteRequest>(&operation);
  if (write == nullptr) return Refuse("read", "takes no --ttl");
  Mutation expire;
  expire.object = write->operations.front().object;
  expire.verb = Verb::kExpireIn;
  DOVETAIL_ASSIGN_OR_RETURN(expire.amount, ParseTtl(ttl));
  write->operations.push_back(std::move(expire));
  return absl::OkStatus();
}

absl::StatusOr<Arguments> ArgumentsFromWords(
    Type type, std::string& verb, absl::Span<const std::string> words) {
  if (IsVerbOfMember(type, verb)) return ArgumentsOfMember(type, verb, words);
  Arguments out;
  const auto one = [&](absl::string_view what) -> absl::Status {
    if (words.size() == 1) return absl::OkStatus();
    return Refuse(verb,
                  absl::StrCat("takes one ", what, ", not ", words.size(),
                               words.empty() && what == "value"
                                   ? "; use --file FILE to read it from a file"
                                   : ""));
  };
  if (verb == "contains") {
    DOVETAIL_RETURN_IF_ERROR(one("element"));
    out.element = words.front();
    verb = "read";
  } else if (verb == "add" && crdt::HasTallies(type)) {
    DOVETAIL_RETURN_IF_ERROR(one("amount"));
    DOVETAIL_ASSIGN_OR_RETURN(out.amount, ParseAmount(words.front()));
  } else if (type == Type::kMap &&
             (verb == "remove" || verb == "remove-field")) {
    verb = "remove-field";
    DOVETAIL_RETURN_IF_ERROR(one("field, NAME:TYPE"));
    DOVETAIL_ASSIGN_OR_RETURN(out.field, ParseField(words.front()));
  } else if (verb == "add" || verb == "remove") {
    out.elements.assign(words.begin(), words.end());
  } else if (verb == "write" || verb == "write-blind") {
    DOVETAIL_RETURN_IF_ERROR(one("value"));
    out.value = words.front();
  } else if (!words.empty()) {
    return Refuse(verb, "takes no more arguments here");
  }
  return out;
}

}  // namespace dovetail::forms
