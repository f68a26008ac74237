// A field of documents, as queries and secondary indexes see it.
//
// Scalars are compared by their order keys, which are stored in indexes:
//
//   key    = 01 (null) | 02 (false) | 03 (true) | 04 ~(number 00) (negative)
//          | 05 (zero) | 06 number (positive) | 07 utf-8 (string)
//   number = exponent:32 digits        0.digits * 10^(exponent - 2^31)
//
// Numbers are exact decimals, so 1 equals 1.0 and large integers keep their
// order.
#ifndef DOVETAIL_CRDT_JSON_FIELD_H_
#define DOVETAIL_CRDT_JSON_FIELD_H_

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/json/value.h"
#include "crdt/leaf.h"

namespace dovetail::crdt {

// Requires: the text of a scalar.
std::string OrderKeyOfScalar(absl::string_view scalar);

// The order keys in [begin, end).
struct OrderKeyRange {
  std::string begin = "\x01";
  std::string end = "\x08";

  // All nulls, booleans, numbers or strings, whichever `key` is.
  static OrderKeyRange OfTypeOf(absl::string_view key);
  static OrderKeyRange Only(const std::string& key) {
    return {key, key + '\0'};
  }
  // The scalars that equal this one. A fraction that is spelled as programs
  // print a double equals all numbers that they read as that double.
  static OrderKeyRange EqualTo(absl::string_view scalar);
  bool IsOneKey() const { return end == begin + '\0'; }
  void Intersect(const OrderKeyRange& other);
  bool Contains(absl::string_view key) const {
    return begin <= key && key < end;
  }
  friend bool operator==(const OrderKeyRange&, const OrderKeyRange&) = default;
};

// Appends the order key of a scalar, or those of the scalars in an array.
void AppendOrderKeys(const JsonValue& value, std::vector<std::string>& keys);

class JsonField {
 public:
  // A JSON Pointer in which the name ~* stands for any element of an array.
  // Errors: InvalidArgument, also for the whole document.
  static absl::StatusOr<JsonField> Parse(absl::string_view pointer);

  // Calls `visit` with each value of the field: at most one, without ~*.
  using Visit = absl::FunctionRef<void(const JsonValue&)>;
  void ForEachIn(const JsonValue& document, Visit visit) const {
    ForEachBelow(document, 0, visit);
  }

  // The order keys that the field has in `leaf`, or may have in its join with
  // other replicas: conflicts and orphans count too. The exception is an
  // incremented integer, which has only this leaf's sum. Sorted and distinct.
  std::vector<std::string> CandidatesIn(const Leaf& leaf) const;

 private:
  class Search;

  // `value` is at the first `depth` names.
  void ForEachBelow(const JsonValue& value, size_t depth, Visit visit) const;
  // The indexes that the name at `depth` stands for in an array of that size.
  std::pair<size_t, size_t> IndexesAt(size_t depth, size_t size) const;

  std::vector<std::optional<std::string>> names_;  // nullopt: any element
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_FIELD_H_
