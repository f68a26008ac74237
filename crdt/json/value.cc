#include "crdt/json/value.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "absl/strings/str_split.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "crdt/text.h"

namespace dovetail::crdt {
namespace {

bool IsNumber(absl::string_view scalar) {
  return !scalar.empty() &&
         (scalar[0] == '-' ||
          absl::ascii_isdigit(static_cast<unsigned char>(scalar[0])));
}

bool IsIntegerLiteral(absl::string_view number) {
  return number.find_first_of(".eE") == absl::string_view::npos;
}

// Equal for all spellings of a number: "-15e2".
std::string NormalForm(absl::string_view number) {
  const bool negative = absl::ConsumePrefix(&number, "-");
  const DecimalParts parts = DecimalPartsOf(number);
  if (parts.digits.empty()) return "0";
  return absl::StrCat(negative ? "-" : "", parts.digits, "e", parts.exponent);
}

// Of the shortest number that is the same double.
std::string RoundedForm(absl::string_view number) {
  double rounded = 0;
  if (!absl::SimpleAtod(number, &rounded)) return std::string(number);
  std::array<char, 32> text;
  const char* const end = std::to_chars(text.data(), text.data() + text.size(),
                                        rounded, std::chars_format::scientific)
                              .ptr;
  return NormalForm({text.data(), static_cast<size_t>(end - text.data())});
}

enum class JsonStyle : uint8_t { kCompact, kIndented, kMatchKey };

void AppendJson(std::string& out, const JsonValue& value, JsonStyle style,
                size_t depth) {
  if (value.shape == JsonValue::Shape::kScalar) {
    if (style != JsonStyle::kMatchKey || !IsNumber(value.text))
      return absl::StrAppend(&out, value.text);
    out += IsIntegerLiteral(value.text) ? NormalForm(value.text)
                                        : RoundedForm(value.text);
    return;
  }
  const bool indented = style == JsonStyle::kIndented;
  out += value.is_object() ? '{' : '[';
  for (const JsonValue& child : value.children) {
    if (&child != value.children.data()) out += ',';
    if (indented) out.append("\n").append(2 * (depth + 1), ' ');
    if (value.is_object())
      absl::StrAppend(&out, QuoteJson(child.name), indented ? ": " : ":");
    AppendJson(out, child, style, depth + 1);
  }
  if (indented && !value.children.empty())
    out.append("\n").append(2 * depth, ' ');
  out += value.is_object() ? '}' : ']';
}

std::string JsonInStyle(const JsonValue& value, JsonStyle style) {
  std::string out;
  AppendJson(out, value, style, 0);
  return out;
}

template <class Value>
Value* FindMember(Value& object, absl::string_view name) {
  const auto it =
      std::ranges::lower_bound(object.children, name, {}, &JsonValue::name);
  return object.is_object() && it != object.children.end() && it->name == name
             ? &*it
             : nullptr;
}

}  // namespace

const JsonValue* JsonValue::Find(absl::string_view member) const {
  return FindMember(*this, member);
}

size_t JsonValue::Depth() const {
  size_t below = 0;
  for (const JsonValue& child : children)
    below = std::max(below, child.Depth());
  return shape == Shape::kScalar ? 0 : below + 1;
}

std::string ToJson(const JsonValue& value) {
  return JsonInStyle(value, JsonStyle::kCompact);
}

std::string ToIndentedJson(const JsonValue& value) {
  return JsonInStyle(value, JsonStyle::kIndented);
}

std::string MatchKeyOf(const JsonValue& value) {
  return JsonInStyle(value, JsonStyle::kMatchKey);
}

DecimalParts DecimalPartsOf(absl::string_view number) {
  const size_t e = std::min(number.find_first_of("eE"), number.size());
  int32_t written = 0;
  if (e < number.size() && !absl::SimpleAtoi(number.substr(e + 1), &written))
    written = INT32_MIN;  // the parser has rejected what overflows
  DecimalParts parts{std::string(number.substr(0, e)), written};
  auto& [digits, exponent] = parts;
  if (const size_t point = digits.find('.'); point != std::string::npos) {
    exponent -= static_cast<int64_t>(digits.size() - point - 1);
    digits.erase(point, 1);
  }
  digits.erase(0, digits.find_first_not_of('0'));
  for (; digits.ends_with('0'); digits.pop_back()) ++exponent;
  return parts;
}

bool IsSameScalar(absl::string_view original, absl::string_view edited) {
  if (original == edited) return true;
  if (!IsNumber(original) || !IsNumber(edited)) return false;
  const std::string form = NormalForm(edited);
  // An integer that differs by one is an edit, however large it is.
  return form == NormalForm(original) ||
         (!(IsIntegerLiteral(original) && IsIntegerLiteral(edited)) &&
          form == RoundedForm(original));
}

bool IsSameValue(const JsonValue& original, const JsonValue& edited) {
  const auto is_same = [](const JsonValue& a, const JsonValue& b) {
    return a.name == b.name && IsSameValue(a, b);
  };
  return original.shape == edited.shape &&
         IsSameScalar(original.text, edited.text) &&
         std::ranges::equal(original.children, edited.children, is_same);
}

std::optional<int64_t> JsonIntegerOf(absl::string_view scalar) {
  int64_t number = 0;
  const char* const end = scalar.data() + scalar.size();
  const auto [stop, error] = std::from_chars(scalar.data(), end, number);
  if (stop != end || error != std::errc()) return std::nullopt;
  return number;
}

absl::StatusOr<std::vector<std::string>> ParsePointer(
    absl::string_view pointer) {
  const auto invalid = [pointer](absl::string_view why) {
    return absl::InvalidArgumentError(absl::StrCat(
        QuoteJson(pointer.substr(0, 200)), " is not a JSON Pointer: ", why));
  };
  std::vector<std::string> names;
  if (pointer.empty()) return names;
  if (pointer[0] != '/')
    return invalid("it must start with a slash, as in \"/address/city\"");
  if (!IsUtf8(pointer)) return invalid("it is not valid UTF-8");
  for (size_t i = 0; i < pointer.size(); ++i) {
    if (pointer[i] == '~' && pointer.substr(i, 2) != "~0" &&
        pointer.substr(i, 2) != "~1")
      return invalid("in a name, write ~ as ~0 and / as ~1");
  }
  for (const absl::string_view name : absl::StrSplit(pointer.substr(1), '/')) {
    if (names.size() == kJsonDepthMax) {
      return invalid(absl::StrCat("a document has at most ", kJsonDepthMax,
                                  " levels (kJsonDepthMax)"));
    }
    names.push_back(absl::StrReplaceAll(name, {{"~1", "/"}, {"~0", "~"}}));
  }
  return names;
}

void AppendToPointer(std::string& pointer, absl::string_view name) {
  absl::StrAppend(&pointer, "/",
                  absl::StrReplaceAll(name, {{"/", "~1"}, {"~", "~0"}}));
}

std::optional<size_t> IndexOf(absl::string_view name) {
  const std::optional<int64_t> index = JsonIntegerOf(name);
  if (!index || name[0] == '-' || (name[0] == '0' && name.size() > 1))
    return std::nullopt;
  return static_cast<size_t>(*index);
}

absl::StatusOr<JsonValue*> FindByPointer(JsonValue& root,
                                         absl::string_view pointer) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto names, ParsePointer(pointer));
  JsonValue* value = &root;
  for (const std::string& name : names) {
    const size_t index = IndexOf(name).value_or(SIZE_MAX);
    value = value->is_array() && index < value->children.size()
                ? &value->children[index]
                : FindMember(*value, name);
    if (value == nullptr) {
      return absl::InvalidArgumentError(
          absl::StrCat("the given value has nothing at ",
                       QuoteJson(pointer.substr(0, 200))));
    }
  }
  return value;
}

absl::Status MarkAtomic(JsonValue& root, absl::string_view pointer) {
  DOVETAIL_ASSIGN_OR_RETURN(JsonValue* const value,
                            FindByPointer(root, pointer));
  value->atomic = value->shape != JsonValue::Shape::kScalar;
  return absl::OkStatus();
}

}  // namespace dovetail::crdt
