// One typed mutation, as clients ask for it: data, no behaviour.
#ifndef DOVETAIL_CRDT_OPERATION_H_
#define DOVETAIL_CRDT_OPERATION_H_

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "crdt/token.h"
#include "crdt/type.h"
#include "crdt/types/position.h"

namespace dovetail::crdt {

enum class Verb : uint8_t {
  // Set, rwset, gset, hll: `elements`; counter, string, score: `amount`.
  kAdd,
  kRemove,  // set, rwset: `elements`
  kClear,   // all but gset, flags, counter and hll: all observed
  // Register, mv, string, score: `value`; supersedes what was observed. A
  // string that is an object expires at the time `amount`, as of kExpireAt, or
  // never. An hll unites the sketch in `value` with its own. Of a json
  // document, `elements` are the pointers of its atomic values.
  kWrite,
  kWriteBlind,   // mv: `value`; supersedes nothing
  kEnable,       // ewflag, dwflag
  kDisable,      // ewflag, dwflag
  kReset,        // counter
  kRemoveField,  // map, zset, list: `child`, all of it that was observed
  kDelete,       // the whole object, any type; `fields` must be empty
  // The whole object, any type (expiry.h); `fields` must be empty.
  kExpireIn,  // `amount` milliseconds from now
  kExpireAt,  // at the wall clock time `amount`, milliseconds since 1970
  kPersist,   // never: what was observed of when it expires is removed
  kPatch,     // json: the steps in `value` (json/patch.h), and `positions`
  kEdit,      // json: the resolved patch in `value` (json/edit.h)
  // Conditions (condition.h), which change nothing.
  kRequireAbsent,
  kRequireUnchanged,  // since the read of `observed`
  kRequireAtLeast,    // counter, string: `amount`
};

struct VerbTraits {
  enum class Argument : uint8_t {
    kNone,
    kElementsOrAmount,
    kElements,
    kValue,
    kField,
    kTime,
    kSteps,
    kAmount,
    kToken
  };
  // All but kAdds and kChecks act on what was observed.
  enum class Effect : uint8_t {
    kAdds,
    kReplaces,
    kRemovesPart,
    kRemovesAll,
    kSetsExpiry,
    kChecks
  };

  const char* name = nullptr;  // null: there is no such verb
  Argument argument = Argument::kNone;
  Effect effect = Effect::kRemovesAll;
};

// The table of verbs; a switch, as that of types is.
constexpr VerbTraits TraitsOf(Verb verb) {
  using A = VerbTraits::Argument;
  using E = VerbTraits::Effect;
  switch (verb) {
    case Verb::kAdd:
      return {"add", A::kElementsOrAmount, E::kAdds};
    case Verb::kRemove:
      return {"remove", A::kElements, E::kRemovesPart};
    case Verb::kClear:
      return {"clear", A::kNone, E::kRemovesAll};
    case Verb::kWrite:
      return {"write", A::kValue, E::kReplaces};
    case Verb::kWriteBlind:
      return {"write-blind", A::kValue, E::kAdds};
    case Verb::kEnable:
      return {"enable", A::kNone, E::kReplaces};
    case Verb::kDisable:
      return {"disable", A::kNone, E::kReplaces};
    case Verb::kReset:
      return {"reset", A::kNone, E::kRemovesAll};
    case Verb::kRemoveField:
      return {"remove-field", A::kField, E::kRemovesPart};
    case Verb::kDelete:
      return {"delete", A::kNone, E::kRemovesAll};
    case Verb::kExpireIn:
      return {"expire", A::kTime, E::kSetsExpiry};
    case Verb::kExpireAt:
      return {"expire-at", A::kTime, E::kSetsExpiry};
    case Verb::kPersist:
      return {"persist", A::kNone, E::kSetsExpiry};
    case Verb::kPatch:
      return {"patch", A::kSteps, E::kReplaces};
    case Verb::kEdit:
      return {"edit", A::kSteps, E::kReplaces};
    case Verb::kRequireAbsent:
      return {"require-absent", A::kNone, E::kChecks};
    case Verb::kRequireUnchanged:
      return {"require-unchanged", A::kToken, E::kChecks};
    case Verb::kRequireAtLeast:
      return {"require-at-least", A::kAmount, E::kChecks};
  }
  return {};
}

// Verbs are numbered from 0 without gaps.
inline constexpr uint8_t kVerbCount = [] {
  uint8_t count = 0;
  while (TraitsOf(Verb{count}).name != nullptr) ++count;
  return count;
}();

constexpr bool SetsExpiry(Verb verb) {
  return TraitsOf(verb).effect == VerbTraits::Effect::kSetsExpiry;
}
constexpr bool IsCondition(Verb verb) {
  return TraitsOf(verb).effect == VerbTraits::Effect::kChecks;
}
constexpr bool IsPatchOrEdit(Verb verb) {
  return verb == Verb::kPatch || verb == Verb::kEdit;
}

absl::string_view VerbName(Verb verb);

struct Operation {
  ObjectId object;
  // The map fields from the object to what is changed; empty = the object.
  std::vector<Field> fields;
  Verb verb = Verb::kAdd;
  std::vector<std::string> elements;
  std::string value;
  int64_t amount = 0;
  Field child;
  // Acts on exactly what this observed, whether or not the replica holds it.
  // Without it: on what the coordinating replica holds.
  std::optional<ObservedToken> observed;

  // Of a list push, whose position was chosen by the local clock alone. An edge
  // chooses a better one. Never sent or stored.
  std::optional<End> push = std::nullopt;
  // For the elements that a patch inserts or moves.
  PositionSeed positions = {};

  // The type the verb acts on: of the last field, or of the object.
  Type target_type() const {
    return fields.empty() ? object.type : fields.back().type;
  }
};

// Errors: InvalidArgument (verb and type do not go together, a field below
// something that is no map, empty key or bucket, amount 0, token of another
// object or of a place that does not contain the target) or ResourceExhausted
// (a named limit of limits.h, with its name, the value and the limit).
absl::Status Validate(const Operation& operation);

// A delete, clear or reset of the whole object, which removes its expiry too.
inline bool RemovesObject(const Operation& operation) {
  return operation.fields.empty() &&
         (operation.verb == Verb::kDelete || operation.verb == Verb::kClear ||
          operation.verb == Verb::kReset);
}

// An increment, which is valid only while the string is an integer.
inline bool AddsToString(const Operation& operation) {
  return operation.verb == Verb::kAdd &&
         operation.target_type() == Type::kString;
}

// Whether a document's token must keep its entries (json/mutators.h).
constexpr bool NeedsEntries(Verb verb) {
  return verb == Verb::kPatch || verb == Verb::kRequireUnchanged;
}

// The parts that reads share with mutations.
absl::Status ValidateTarget(const ObjectId& object,
                            const std::vector<Field>& fields);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_OPERATION_H_
