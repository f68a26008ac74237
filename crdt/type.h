// The closed list of types, and what a leaf of each carries.
#ifndef DOVETAIL_CRDT_TYPE_H_
#define DOVETAIL_CRDT_TYPE_H_

#include <algorithm>
#include <array>
#include <cstddef>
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
  kJson = 15,       // a document (json/README.md); never a field
  // Of one leaf of any object, never of an object or a field: when it expires
  // (expiry.h). No name, and no byte that TypeFromByte knows.
  kExpiry = 255,
};

// What each entry of a leaf holds (leaf.h).
enum class PayloadKind : uint8_t {
  kNone,
  kUnit,
  kPolarity,
  kValue,
  kStamped,
  kTally,
  kTextOrTally,
  kExpiry,
  kJson
};

// What a read returns, in which members of View (query.h). Output formats
// depend on this, and not on the type.
enum class ViewKind : uint8_t {
  kNone,
  kValue,     // at most one of `values`
  kScore,     // the same, a number as text
  kSiblings,  // `values`
  kElements,  // `values`, in pages
  kFlag,      // `flag`
  kCounter,   // `number`
  kSketch,    // `number`, and the sketch in `values`
  kFields,    // `fields`
  kMembers,   // `fields`: scores by name
  kItems,     // `fields`: values by position
  kDocument,  // at most one of `values`: JSON text
};

// What can have a type.
enum class TypeUse : uint8_t {
  kNone,
  kMember,  // a member of an ordered type
  kObject,
  kAny,  // an object, or a field of a map
};

struct TypeTraits {
  const char* name = "unknown";
  PayloadKind payload = PayloadKind::kNone;
  ViewKind view = ViewKind::kNone;
  TypeUse use = TypeUse::kNone;
};

// The table of types. It is a switch, so that a type without a row does not
// compile. Its verbs are in mutators.cc.
constexpr TypeTraits TraitsOf(Type type) {
  using P = PayloadKind;
  using V = ViewKind;
  switch (type) {
    case Type::kRegister:
      return {"register", P::kStamped, V::kValue, TypeUse::kAny};
    case Type::kMultiValue:
      return {"mv", P::kValue, V::kSiblings, TypeUse::kAny};
    case Type::kSet:
      return {"set", P::kUnit, V::kElements, TypeUse::kAny};
    case Type::kRemoveSet:
      return {"rwset", P::kPolarity, V::kElements, TypeUse::kAny};
    case Type::kGrowSet:
      return {"gset", P::kUnit, V::kElements, TypeUse::kAny};
    case Type::kEnableFlag:
      return {"ewflag", P::kUnit, V::kFlag, TypeUse::kAny};
    case Type::kDisableFlag:
      return {"dwflag", P::kUnit, V::kFlag, TypeUse::kAny};
    case Type::kCounter:
      return {"counter", P::kTally, V::kCounter, TypeUse::kAny};
    case Type::kMap:
      return {"map", P::kNone, V::kFields, TypeUse::kAny};
    case Type::kString:
      return {"string", P::kTextOrTally, V::kValue, TypeUse::kAny};
    case Type::kSortedSet:
      return {"zset", P::kNone, V::kMembers, TypeUse::kObject};
    case Type::kList:
      return {"list", P::kNone, V::kItems, TypeUse::kObject};
    case Type::kScore:
      return {"score", P::kTextOrTally, V::kScore, TypeUse::kMember};
    case Type::kHll:
      return {"hll", P::kValue, V::kSketch, TypeUse::kObject};
    case Type::kJson:
      return {"json", P::kJson, V::kDocument, TypeUse::kObject};
    case Type::kExpiry:
      return {"expiry", P::kExpiry, V::kNone, TypeUse::kNone};
  }
  return {};
}

namespace type_table {

// The same by type byte, for the request path.
inline constexpr auto kRows = [] {
  std::array<TypeTraits, 256> rows;
  for (size_t i = 0; i < rows.size(); ++i)
    rows[i] = TraitsOf(static_cast<Type>(i));
  return rows;
}();

constexpr bool IsObject(const TypeTraits& row) {
  return row.use >= TypeUse::kObject;
}

inline constexpr auto kObjects = [] {
  struct {
    Type types[static_cast<size_t>(
        std::count_if(kRows.begin(), kRows.end(), IsObject))];
  } objects{};
  for (size_t i = 0, next = 0; i < kRows.size(); ++i) {
    if (IsObject(kRows[i])) objects.types[next++] = static_cast<Type>(i);
  }
  return objects;
}();

}  // namespace type_table

constexpr PayloadKind PayloadKindOf(Type type) {
  return type_table::kRows[static_cast<uint8_t>(type)].payload;
}
constexpr ViewKind ViewKindOf(Type type) {
  return type_table::kRows[static_cast<uint8_t>(type)].view;
}

// Of objects, in the order of their bytes.
inline constexpr auto& kAllTypes = type_table::kObjects.types;

// Some types of objects: the bit of each one's byte is set.
using TypeBits = uint32_t;
constexpr TypeBits BitOf(Type type) {
  return static_cast<TypeBits>(1u << static_cast<uint8_t>(type));
}
static_assert(BitOf(std::end(kAllTypes)[-1]) != 0);

// The name users write.
absl::string_view TypeName(Type type);
std::optional<Type> TypeFromName(absl::string_view name);
std::optional<Type> TypeFromByte(uint8_t byte);

// Whether its leaves have an element in their path (sets of all kinds).
constexpr bool HasElements(Type type) {
  return ViewKindOf(type) == ViewKind::kElements;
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
  return ViewKindOf(type) == ViewKind::kFields || IsOrdered(type);
}

// Whether its leaves keep stamped texts beside their tallies.
constexpr bool HasTexts(Type type) {
  return PayloadKindOf(type) == PayloadKind::kTextOrTally;
}

// Whether it takes amounts, which its leaves keep in an entry for each writer.
constexpr bool HasTallies(Type type) {
  return PayloadKindOf(type) == PayloadKind::kTally || HasTexts(type);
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
