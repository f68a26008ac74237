// The closed list of types, and what a leaf of each carries.
#ifndef DOVETAIL_CRDT_TYPE_H_
#define DOVETAIL_CRDT_TYPE_H_

#include <cstdint>
#include <iterator>
#include <optional>
#include <string>

#include "absl/strings/string_view.h"

namespace dovetail::crdt {

// The byte is on disk and on the wire: never renumber (docs/formats.md).
enum class Type : uint8_t {
  kRegister = 1,  // last write wins, causality first
  kMultiValue = 2,
  kSet = 3,        // add wins
  kRemoveSet = 4,  // remove wins
  kGrowSet = 5,
  kEnableFlag = 6,   // enable wins
  kDisableFlag = 7,  // disable wins
  kCounter = 8,
  kMap = 9,
  kString = 10,     // a text that can be added to
  kSortedSet = 11,  // members with scores (score.h)
  kList = 12,       // values at positions (position.h)
  kScore = 13,      // of the fields of a sorted set, and of nothing else
  kHll = 14,        // counts different elements (hll.h); never a field
  // Of one leaf of any object, never of an object or a field: when it expires
  // (expiry.h). No name, and no byte that TypeFromByte knows.
  kExpiry = 255,
};

// Of objects, in the order of their bytes.
inline constexpr Type kAllTypes[] = {
    Type::kRegister, Type::kMultiValue, Type::kSet,         Type::kRemoveSet,
    Type::kGrowSet,  Type::kEnableFlag, Type::kDisableFlag, Type::kCounter,
    Type::kMap,      Type::kString,     Type::kSortedSet,   Type::kList,
    Type::kHll};

// Some types of objects: the bit of each one's byte is set.
using TypeBits = uint16_t;
constexpr TypeBits BitOf(Type type) {
  return static_cast<TypeBits>(1u << static_cast<uint8_t>(type));
}
static_assert(BitOf(std::end(kAllTypes)[-1]) != 0);

// The name users write: register mv set rwset gset ewflag dwflag counter map
// string zset list score hll.
absl::string_view TypeName(Type type);
std::optional<Type> TypeFromName(absl::string_view name);
std::optional<Type> TypeFromByte(uint8_t byte);

// Whether its leaves have an element in their path (sets of all kinds).
constexpr bool HasElements(Type type) {
  return type == Type::kSet || type == Type::kRemoveSet ||
         type == Type::kGrowSet;
}

// Sorted sets and lists are maps with fields of one type: scores under the
// names of members, registers under positions. They are objects, and never
// fields.
constexpr bool IsOrdered(Type type) {
  return type == Type::kSortedSet || type == Type::kList;
}
constexpr Type FieldTypeIn(Type ordered) {
  return ordered == Type::kList ? Type::kRegister : Type::kScore;
}
constexpr bool HasFields(Type type) {
  return type == Type::kMap || IsOrdered(type);
}

// Whether its leaves keep stamped texts beside their tallies.
constexpr bool HasTexts(Type type) {
  return type == Type::kString || type == Type::kScore;
}

// Whether it takes amounts, which its leaves keep in an entry for each writer.
constexpr bool HasTallies(Type type) {
  return type == Type::kCounter || HasTexts(type);
}

// The identity of an object: the type is part of it, so two clients that
// create "x" as a set and as a counter make two objects that cannot clash.
struct ObjectId {
  std::string bucket;
  std::string key;
  Type type = Type::kRegister;
  friend auto operator<=>(const ObjectId&, const ObjectId&) = default;
};

// "shop/cart:1:set", escaped; for logs and errors.
std::string ToString(const ObjectId& object);

// A field of a map; like an object's, its type is part of its identity.
struct Field {
  std::string name;
  Type type = Type::kRegister;
  friend auto operator<=>(const Field&, const Field&) = default;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_TYPE_H_
