#include "crdt/type.h"

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/text.h"

namespace dovetail::crdt {

absl::string_view TypeName(Type type) { return TraitsOf(type).name; }

std::optional<Type> TypeFromName(absl::string_view name) {
  for (const Type type : kAllTypes) {
    if (TypeName(type) == name) return type;
  }
  if (name == TypeName(Type::kScore)) return Type::kScore;
  return std::nullopt;
}

std::optional<Type> TypeFromByte(uint8_t byte) {
  const auto type = static_cast<Type>(byte);
  if (type_table::kRows[byte].use == TypeUse::kNone) return std::nullopt;
  return type;
}

std::string ToString(const ObjectId& object) {
  return absl::StrCat(Word(object.bucket), "/", Word(object.key), ":",
                      TypeName(object.type));
}

}  // namespace dovetail::crdt
