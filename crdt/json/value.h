// JSON text (RFC 8259) as a tree, and JSON Pointers (RFC 6901).
//
// Numbers keep their spelling, so nothing is rounded. What would not be read
// back is rejected: duplicate names, invalid UTF-8, unpaired surrogates and
// numbers beyond the range of a double.
#ifndef DOVETAIL_CRDT_JSON_VALUE_H_
#define DOVETAIL_CRDT_JSON_VALUE_H_

#include <cstddef>
#include <cstdint>
#include <forward_list>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/limits.h"

namespace dovetail::crdt {

// It borrows its strings from a ParsedJson.
struct JsonValue {
  enum class Shape : uint8_t { kScalar, kObject, kArray };

  Shape shape = Shape::kScalar;
  bool atomic = false;  // an object or array that is stored as one value
  // In an array that is saved: the index that it had when it was read, or -1.
  int32_t origin = -1;
  absl::string_view name = {};  // of a member, decoded
  absl::string_view text = {};  // of a scalar; equal strings have equal text
  std::vector<JsonValue> children = {};  // members are sorted by name

  bool is_object() const { return shape == Shape::kObject; }
  bool is_array() const { return shape == Shape::kArray; }
  bool is_null() const { return text == "null"; }
  // Null unless it is an object with that member.
  const JsonValue* Find(absl::string_view member) const;
  // Nullopt unless it is a string.
  std::optional<std::string> AsString() const;
  // How many objects and arrays are nested in it, itself included.
  size_t Depth() const;
};

class ParsedJson {
 public:
  // `text` must outlive the result. Errors: InvalidArgument, which says where
  // and why; ResourceExhausted beyond either maximum.
  static absl::StatusOr<ParsedJson> Parse(absl::string_view text,
                                          size_t depth_max = kJsonDepthMax,
                                          size_t values_max = SIZE_MAX);

  ParsedJson(ParsedJson&&) = default;
  ParsedJson& operator=(ParsedJson&&) = default;

  JsonValue& root() { return root_; }
  const JsonValue& root() const { return root_; }

 private:
  ParsedJson() = default;

  JsonValue root_;
  std::forward_list<std::string> unescaped_;
};

// Compact, with sorted members.
std::string ToJson(const JsonValue& value);
// The same with two spaces for each level.
std::string ToIndentedJson(const JsonValue& value);

// digits * 10^exponent, without leading or trailing zeros. Zero has no digits.
struct DecimalParts {
  std::string digits;
  int64_t exponent = 0;
};
// Requires: a JSON number without its sign.
DecimalParts DecimalPartsOf(absl::string_view number);

// Whether `edited` is `original` as a program may print it after reading it:
// numbers may be respelled, or rounded to a double.
bool IsSameScalar(absl::string_view original, absl::string_view edited);
bool IsSameValue(const JsonValue& original, const JsonValue& edited);
// Equal for most such pairs, to look them up by.
std::string MatchKeyOf(const JsonValue& value);
// Nullopt unless the scalar is written as an integer, and fits.
std::optional<int64_t> JsonIntegerOf(absl::string_view scalar);

// Errors: InvalidArgument.
absl::StatusOr<std::vector<std::string>> ParsePointer(
    absl::string_view pointer);
// Appends a slash and the escaped name.
void AppendToPointer(std::string& pointer, absl::string_view name);
// Nullopt unless it is a decimal number without leading zeros.
std::optional<size_t> IndexOf(absl::string_view name);
// Errors: InvalidArgument, also if there is no such value.
absl::StatusOr<JsonValue*> FindByPointer(JsonValue& root,
                                         absl::string_view pointer);
// The same, and makes that value atomic.
absl::Status MarkAtomic(JsonValue& root, absl::string_view pointer);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_VALUE_H_
