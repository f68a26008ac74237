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

#include <string>
#include <vector>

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
  // Errors: InvalidArgument, also for the whole document.
  static absl::StatusOr<JsonField> Parse(absl::string_view pointer);

  // Null if the document has no such field.
  const JsonValue* In(const JsonValue& document) const {
    return Below(document, 0);
  }

  // The order keys that the field has in `leaf`, or may have in its join with
  // other replicas: conflicts and orphans count too. The exception is an
  // incremented integer, which has only this leaf's sum. Sorted and distinct.
  std::vector<std::string> CandidatesIn(const Leaf& leaf) const;

 private:
  class Search;

  // `value` is at the first `depth` names.
  const JsonValue* Below(const JsonValue& value, size_t depth) const;

  std::vector<std::string> names_;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_FIELD_H_
