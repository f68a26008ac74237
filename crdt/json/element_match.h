// Explains an edited array as changes to the stored one.
//
// Elements are matched by identity (JsonValue::origin), then by their member
// "id", then by equal value. Objects are never matched by similarity, which
// would turn two concurrent inserts into edits of one element.
//
// Repeated values allow several explanations. If the array has kept its length,
// an element that is equal to the one at its index has not changed, so
// assignments are exact. Otherwise the alignment has the least edit distance
// (Ukkonen's banded algorithm). Of the remaining matches, a longest increasing
// subsequence stays, and the others are moves.
#ifndef DOVETAIL_CRDT_JSON_ELEMENT_MATCH_H_
#define DOVETAIL_CRDT_JSON_ELEMENT_MATCH_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "crdt/json/value.h"

namespace dovetail::crdt {

// What an element is recognized by.
struct ElementKeys {
  static ElementKeys Of(const JsonValue& element);

  std::string id;  // empty: it has none
  std::string value;
};

struct ElementMatch {
  enum class Fate : uint8_t { kRemoved, kMoved, kUnmoved };
  // Indexes are those of the stored array.
  struct Element {
    std::optional<size_t> origin = {};  // nullopt: it is new
    // The removed or moved element whose place this new or moved one takes.
    std::optional<size_t> predecessor = {};
    // It is new, its predecessor is removed, and nothing is added or removed
    // beside them.
    bool is_assigned = false;
  };

  std::vector<Fate> stored;
  std::vector<Element> edited;
};

// Errors: those of `stored_keys`. Cost: O(n log n) comparisons of keys.
absl::StatusOr<ElementMatch> MatchElements(
    size_t stored_size,
    absl::FunctionRef<absl::StatusOr<ElementKeys>(size_t)> stored_keys,
    const JsonValue& edited);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_ELEMENT_MATCH_H_
