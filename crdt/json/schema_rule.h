// What a schema demands of the value at one place of a document.
#ifndef DOVETAIL_CRDT_JSON_SCHEMA_RULE_H_
#define DOVETAIL_CRDT_JSON_SCHEMA_RULE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "crdt/json/entry.h"
#include "crdt/json/schema_violation.h"
#include "crdt/json/value.h"

namespace dovetail::crdt {

// The end user who writes, by their encoded subject. `readOnly` and `x-author`
// bind nobody else.
using EndUser = std::optional<absl::string_view>;

// Whether a string contains a match.
using Pattern = std::function<bool(absl::string_view)>;

struct SchemaRule {
  enum TypeBit : uint8_t {
    kNull = 1,
    kBoolean = 2,
    kInteger = 4,
    kFraction = 8,
    kString = 16,
    kArray = 32,
    kObject = 64,
  };
  struct Member {
    std::string name;
    const SchemaRule* rule = nullptr;
    bool is_required = false;
  };
  struct Bound {
    std::string text;
    std::string order_key;  // field.h
  };
  struct Range {
    size_t min = 0;
    size_t max = std::numeric_limits<size_t>::max();
  };
  // `enum` or `const`.
  struct Choice {
    const char* keyword = "";
    std::string text;
    std::vector<std::string> keys;  // EqualityKeyOf each value, ascending
  };
  // Its pointer is relative to the value.
  using Fault = std::optional<SchemaViolation>;

  // Allows everything.
  static const SchemaRule& Any();

  // Null unless `properties` or `required` names it.
  const Member* FindMember(absl::string_view name) const;
  const SchemaRule& OfMember(absl::string_view name) const;
  const SchemaRule& OfItems() const { return items ? *items : Any(); }

  // Of a whole value: a scalar, or an atomic one.
  Fault Check(const JsonValue& value, EndUser user) const;
  // Of an object or array whose content is in other entries.
  Fault CheckContainer(JsonKind kind, EndUser user) const;
  // Any writers' sums may be added to any valid integer, so none may point
  // towards a bound.
  Fault CheckIncrement(int64_t running_sum, EndUser user) const;

  uint8_t types = 127;
  std::string types_text;
  const char* forbidden_by = nullptr;  // the keyword whose schema is `false`
  std::vector<Member> members;         // by name
  size_t required_count = 0;
  const SchemaRule* other_members = nullptr;  // null: any
  const SchemaRule* items = nullptr;          // likewise
  std::optional<Bound> minimum;
  std::optional<Bound> maximum;
  Range length;
  Range item_count;
  std::vector<Choice> choices;
  std::string pattern_text;
  Pattern pattern;  // null where patterns are not checked
  bool is_atomic = false;
  bool is_author = false;
  bool is_read_only = false;  // also if what encloses it is
};

// Equal exactly for the values that JSON Schema calls equal, such as 1 and 1.0.
std::string EqualityKeyOf(const JsonValue& value);
SchemaRule::TypeBit TypeBitOf(const JsonValue& value);

SchemaViolation ReadOnlyViolation();
SchemaViolation MissingMemberViolation(absl::string_view name);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_SCHEMA_RULE_H_
