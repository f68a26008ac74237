#include "crdt/operation.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/limits.h"
#include "crdt/mutators.h"
#include "crdt/types/score.h"
#include "crdt/types/sketch.h"

namespace dovetail::crdt {
namespace {

absl::Status CheckSize(absl::string_view what, size_t bytes, size_t bytes_max,
                       absl::string_view limit) {
  if (bytes <= bytes_max) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat(what, " is ", bytes, " bytes; the limit is ", bytes_max,
                   " (", limit, ")"));
}

absl::Status CheckNesting(size_t depth) {
  if (depth <= kNestingMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("path is ", depth, " fields deep; the limit is ",
                   kNestingMax, " (kNestingMax)"));
}

absl::Status CheckElements(const std::vector<std::string>& elements) {
  if (elements.empty()) return absl::InvalidArgumentError("no elements");
  if (elements.size() > kElementsPerOperationMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat(elements.size(), " elements; the limit is ",
                     kElementsPerOperationMax, " (kElementsPerOperationMax)"));
  }
  size_t bytes = 0;
  for (const std::string& element : elements) {
    DOVETAIL_RETURN_IF_ERROR(CheckSize("element", element.size(),
                                       kElementBytesMax, "kElementBytesMax"));
    bytes += element.size();
  }
  // They become one delta.
  return CheckSize("total size of the elements", bytes, kDeltaBytesMax,
                   "kDeltaBytesMax");
}

absl::Status CheckWholeObject(const Operation& operation) {
  if (operation.fields.empty()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(VerbName(operation.verb), " takes no fields"));
}

absl::Status CheckTime(const Operation& operation) {
  if (operation.amount < 1 ||
      operation.amount > static_cast<int64_t>(kExpiresMsMax)) {
    return absl::InvalidArgumentError(absl::StrCat(
        "expiry of ", operation.amount,
        " ms is out of range; it must be from 1 to ", kExpiresMsMax));
  }
  return CheckWholeObject(operation);
}

// The text is parsed only when the delta is built.
absl::Status CheckJson(const Operation& write) {
  size_t bytes = write.value.size();
  DOVETAIL_RETURN_IF_ERROR(
      CheckSize("document", bytes, kJsonBytesMax, "kJsonBytesMax"));
  for (const std::string& pointer : write.elements) bytes += pointer.size();
  if (write.elements.size() > kJsonEntriesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat(write.elements.size(), " atomic values; the limit is ",
                     kJsonEntriesMax, " (kJsonEntriesMax)"));
  }
  return CheckSize("document with the pointers of its atomic values", bytes,
                   kJsonEditBytesMax, "kJsonEditBytesMax");
}

absl::Status CheckArguments(const Operation& operation) {
  using Argument = VerbTraits::Argument;
  switch (TraitsOf(operation.verb).argument) {
    case Argument::kElementsOrAmount:
      if (HasTallies(operation.target_type())) {
        if (operation.amount != 0) return absl::OkStatus();
        return absl::InvalidArgumentError("amount is 0");
      }
      return CheckElements(operation.elements);
    case Argument::kElements:
      return CheckElements(operation.elements);
    case Argument::kValue:
      if (HasTexts(operation.target_type()) && operation.amount != 0) {
        DOVETAIL_RETURN_IF_ERROR(CheckTime(operation));
      }
      if (operation.target_type() == Type::kScore) {
        return CheckWrittenScore(operation.value);
      }
      if (operation.target_type() == Type::kJson) return CheckJson(operation);
      if (operation.target_type() == Type::kHll &&
          !Sketch::Decode(operation.value)) {
        return absl::InvalidArgumentError(
            "invalid HyperLogLog sketch; use one returned by reading an hll");
      }
      return CheckSize("value", operation.value.size(), kValueBytesMax,
                       "kValueBytesMax");
    case Argument::kSteps:
      return CheckSize("patch", operation.value.size(), kJsonEditBytesMax,
                       "kJsonEditBytesMax");
    case Argument::kField:
      DOVETAIL_RETURN_IF_ERROR(
          CheckField(operation.target_type(), operation.child));
      return CheckNesting(operation.fields.size() + 1);
    case Argument::kTime:
      return CheckTime(operation);
    case Argument::kAmount:
      return absl::OkStatus();
    case Argument::kToken:
      if (operation.observed) return absl::OkStatus();
      return absl::InvalidArgumentError(
          absl::StrCat(VerbName(operation.verb), " needs the token of a read"));
    case Argument::kNone:
      return operation.verb == Verb::kDelete || SetsExpiry(operation.verb)
                 ? CheckWholeObject(operation)
                 : absl::OkStatus();
  }
  return absl::InvalidArgumentError("unknown verb");
}

// The token must have read the target, or a place around it.
absl::Status CheckToken(const Operation& operation) {
  if (!operation.observed) return absl::OkStatus();
  const ObservedToken& token = *operation.observed;
  if (token.object != operation.object) {
    return absl::InvalidArgumentError(
        absl::StrCat("token for ", ToString(token.object),
                     " cannot be used for ", ToString(operation.object)));
  }
  const auto check = [&](const Path& target) {
    if (target.HasPrefix(token.scope)) return absl::OkStatus();
    return absl::InvalidArgumentError(absl::StrCat(
        "token from a read of \"", DebugString(token.object.type, token.scope),
        "\" does not cover \"", DebugString(token.object.type, target), "\""));
  };
  const Path place = Path::OfFields(operation.fields);
  if (operation.verb == Verb::kRemoveField) {
    return check(place.ChildField(operation.child));
  }
  if (operation.verb == Verb::kRequireUnchanged &&
      HasElements(operation.target_type()) && token.scope.HasPrefix(place))
    return absl::OkStatus();  // it may be of one element
  const bool by_element =
      HasElements(operation.target_type()) &&
      (operation.verb == Verb::kAdd || operation.verb == Verb::kRemove);
  if (!by_element) return check(place);
  for (const std::string& element : operation.elements) {
    DOVETAIL_RETURN_IF_ERROR(check(place.Element(element)));
  }
  return absl::OkStatus();
}

}  // namespace

absl::string_view VerbName(Verb verb) {
  const char* const name = TraitsOf(verb).name;
  return name == nullptr ? "unknown" : name;
}

absl::Status ValidateTarget(const ObjectId& object,
                            const std::vector<Field>& fields) {
  if (object.bucket.empty()) {
    return absl::InvalidArgumentError("bucket is empty");
  }
  if (object.key.empty()) return absl::InvalidArgumentError("key is empty");
  DOVETAIL_RETURN_IF_ERROR(CheckSize("bucket", object.bucket.size(),
                                     kBucketBytesMax, "kBucketBytesMax"));
  DOVETAIL_RETURN_IF_ERROR(
      CheckSize("key", object.key.size(), kKeyBytesMax, "kKeyBytesMax"));
  if (!TypeFromByte(static_cast<uint8_t>(object.type))) {
    return absl::InvalidArgumentError("object is of an unknown type");
  }
  if (object.type == Type::kScore) {
    return absl::InvalidArgumentError(
        "a score is not a top-level type; it exists only within a zset");
  }
  DOVETAIL_RETURN_IF_ERROR(CheckNesting(fields.size()));
  Type above = object.type;
  for (const Field& field : fields) {
    DOVETAIL_RETURN_IF_ERROR(CheckField(above, field));
    above = field.type;
  }
  return absl::OkStatus();
}

absl::Status Validate(const Operation& operation) {
  DOVETAIL_RETURN_IF_ERROR(ValidateTarget(operation.object, operation.fields));
  if (MutatorOf(operation.target_type(), operation.verb) == nullptr) {
    return absl::InvalidArgumentError(
        absl::StrCat("a ", TypeName(operation.target_type()),
                     " does not support ", VerbName(operation.verb)));
  }
  DOVETAIL_RETURN_IF_ERROR(CheckArguments(operation));
  return CheckToken(operation);
}

}  // namespace dovetail::crdt
