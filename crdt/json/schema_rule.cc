#include "crdt/json/schema_rule.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "crdt/hooks.h"
#include "crdt/json/field.h"
#include "crdt/text.h"

namespace dovetail::crdt {
namespace {

using Fault = SchemaRule::Fault;

SchemaViolation Violation(const char* keyword, std::string reason) {
  return {"", keyword, std::move(reason)};
}

Fault Below(absl::string_view name, SchemaViolation violation) {
  std::string pointer;
  AppendToPointer(pointer, name);
  violation.pointer = pointer + violation.pointer.value_or("");
  return violation;
}

SchemaViolation NotTheAuthor() {
  return Violation("x-author", "it must be the name of the user who writes it");
}

SchemaViolation NotAChoice(const SchemaRule::Choice& choice) {
  constexpr size_t kShownBytesMax = 200;
  return Violation(choice.keyword,
                   choice.text.size() > kShownBytesMax
                       ? "it must be one of the values in the schema"
                       : absl::StrCat("it must be ", choice.text));
}

Fault CheckType(const SchemaRule& rule, SchemaRule::TypeBit type,
                EndUser user) {
  if (rule.forbidden_by != nullptr)
    return Violation(rule.forbidden_by, "no value is allowed here");
  if (user && rule.is_read_only) return ReadOnlyViolation();
  if ((rule.types & type) != 0) return std::nullopt;
  return Violation("type", absl::StrCat("its type must be ", rule.types_text));
}

Fault CheckNumber(const SchemaRule& rule, absl::string_view number) {
  if (!rule.minimum && !rule.maximum) return std::nullopt;
  const std::string key = OrderKeyOfScalar(number);
  if (rule.minimum && key < rule.minimum->order_key)
    return Violation("minimum", "it must be at least " + rule.minimum->text);
  if (rule.maximum && key > rule.maximum->order_key)
    return Violation("maximum", "it must be at most " + rule.maximum->text);
  return std::nullopt;
}

Fault CheckString(const SchemaRule& rule, const JsonValue& value) {
  // No string has more characters than its JSON text has bytes.
  if (rule.length.min == 0 && value.text.size() <= rule.length.max &&
      !rule.pattern)
    return std::nullopt;
  const std::string text = value.AsString().value_or("");
  const auto length = static_cast<size_t>(std::ranges::count_if(
      text, [](char byte) { return (byte & 0xc0) != 0x80; }));
  if (length < rule.length.min) {
    return Violation("minLength", absl::StrCat("its length must be at least ",
                                               rule.length.min));
  }
  if (length > rule.length.max) {
    return Violation("maxLength", absl::StrCat("its length must be at most ",
                                               rule.length.max));
  }
  if (!rule.pattern || rule.pattern(text)) return std::nullopt;
  return Violation("pattern", "it must match " + rule.pattern_text);
}

Fault CheckArray(const SchemaRule& rule, const JsonValue& array, EndUser user) {
  const auto [min, max] = rule.item_count;
  if (array.children.size() < min)
    return Violation("minItems",
                     absl::StrCat("its length must be at least ", min));
  if (array.children.size() > max)
    return Violation("maxItems",
                     absl::StrCat("its length must be at most ", max));
  for (size_t i = 0; rule.items != nullptr && i < array.children.size(); ++i) {
    if (Fault fault = rule.items->Check(array.children[i], user))
      return Below(absl::StrCat(i), *std::move(fault));
  }
  return std::nullopt;
}

Fault CheckObject(const SchemaRule& rule, const JsonValue& object,
                  EndUser user) {
  for (const JsonValue& member : object.children) {
    if (Fault fault = rule.OfMember(member.name).Check(member, user))
      return Below(member.name, *std::move(fault));
  }
  for (const SchemaRule::Member& member : rule.members) {
    if (member.is_required && object.Find(member.name) == nullptr)
      return MissingMemberViolation(member.name);
  }
  return std::nullopt;
}

}  // namespace

const SchemaRule& SchemaRule::Any() {
  static const auto* const kAny = new SchemaRule();
  return *kAny;
}

const SchemaRule::Member* SchemaRule::FindMember(absl::string_view name) const {
  const auto it = std::ranges::lower_bound(
      members, name, {},
      [](const Member& member) { return absl::string_view(member.name); });
  return it != members.end() && it->name == name ? &*it : nullptr;
}

const SchemaRule& SchemaRule::OfMember(absl::string_view name) const {
  if (const Member* const member = FindMember(name)) return *member->rule;
  return other_members ? *other_members : Any();
}

Fault SchemaRule::Check(const JsonValue& value, EndUser user) const {
  if (this == &Any()) return std::nullopt;
  const TypeBit type = TypeBitOf(value);
  if (Fault fault = CheckType(*this, type, user)) return fault;
  if (user && is_author && value.AsString() != *user) return NotTheAuthor();
  for (const Choice& choice : choices) {
    if (!std::ranges::binary_search(choice.keys, EqualityKeyOf(value)))
      return NotAChoice(choice);
  }
  switch (type) {
    case kInteger:
    case kFraction:
      return CheckNumber(*this, value.text);
    case kString:
      return CheckString(*this, value);
    case kArray:
      return CheckArray(*this, value, user);
    case kObject:
      return CheckObject(*this, value, user);
    case kNull:
    case kBoolean:
      break;
  }
  return std::nullopt;
}

Fault SchemaRule::CheckContainer(JsonKind kind, EndUser user) const {
  const TypeBit type = kind == JsonKind::kArray ? kArray : kObject;
  if (Fault fault = CheckType(*this, type, user)) return fault;
  if (user && is_author) return NotTheAuthor();
  if (is_atomic)
    return Violation(
        "x-atomic",
        "it must be marked as atomic, as with Atomic() or --atomic");
  if (!choices.empty()) return NotAChoice(choices.front());
  return std::nullopt;
}

Fault SchemaRule::CheckIncrement(int64_t running_sum, EndUser user) const {
  if (Fault fault = CheckType(*this, kInteger, user)) return fault;
  if (user && is_author) return NotTheAuthor();
  if (!choices.empty())
    return Violation(choices.front().keyword, "it cannot be incremented");
  if (((minimum && running_sum < 0) || (maximum && running_sum > 0)) &&
      !DOVETAIL_MUTANT("schema: an increment may approach a bound")) {
    return Violation(running_sum < 0 ? "minimum" : "maximum",
                     "concurrent increments could pass this bound; set the "
                     "value instead");
  }
  return std::nullopt;
}

std::string EqualityKeyOf(const JsonValue& value) {
  if (!value.is_object() && !value.is_array())
    return OrderKeyOfScalar(value.text);
  std::string key = value.is_object() ? "{" : "[";
  for (const JsonValue& child : value.children) {
    const std::string its = EqualityKeyOf(child);
    absl::StrAppend(&key, child.name.size(), ":", child.name, its.size(), ":",
                    its);
  }
  return key;
}

SchemaRule::TypeBit TypeBitOf(const JsonValue& value) {
  if (value.is_object()) return SchemaRule::kObject;
  if (value.is_array()) return SchemaRule::kArray;
  const absl::string_view text = value.text;
  if (absl::StartsWith(text, "\"")) return SchemaRule::kString;
  if (text == "null") return SchemaRule::kNull;
  if (text == "true" || text == "false") return SchemaRule::kBoolean;
  if (text.find_first_of(".eE") == absl::string_view::npos)
    return SchemaRule::kInteger;
  const DecimalParts parts = DecimalPartsOf(absl::StripPrefix(text, "-"));
  return parts.digits.empty() || parts.exponent >= 0 ? SchemaRule::kInteger
                                                     : SchemaRule::kFraction;
}

SchemaViolation ReadOnlyViolation() {
  return Violation("readOnly", "end users cannot change it");
}

SchemaViolation MissingMemberViolation(absl::string_view name) {
  return *Below(name, Violation("required", "it must be present"));
}

}  // namespace dovetail::crdt
