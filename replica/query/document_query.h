// Queries over the `json` documents of a bucket (docs/queries.md): plain data.
#ifndef DOVETAIL_REPLICA_QUERY_DOCUMENT_QUERY_H_
#define DOVETAIL_REPLICA_QUERY_DOCUMENT_QUERY_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "replica/request.h"

namespace dovetail::replica {

inline constexpr size_t kPredicatesMax = 64;
// Of the keys and texts in one result; the rest is left to the next page.
inline constexpr size_t kFoundBytesMax = 64 << 20;

// {"/due", "<", "\"2027\""}
struct FieldPredicate {
  std::string field;  // a JSON Pointer
  // ==, !=: of the field itself; an absent one is unequal to everything.
  // <, <=, >, >=: of the field, or one element of it, which must be of the
  // value's type. contains: some element is equal.
  std::string op;
  std::string value;  // JSON text of a scalar
};

struct DocumentQuery {
  std::vector<FieldPredicate> where = {};  // all must hold
  std::string prefix = {};                 // of the keys
  // Documents that have no scalar there are left out. Empty: by the field of
  // the first range, or else by key.
  std::string order_by = {};
  bool descending = false;
  uint32_t limit = 0;      // 0: none
  std::string after = {};  // the cursor of the previous page
  bool scan = false;       // read all documents, and need no index
};

struct FoundDocument {
  std::string key;
  std::string text;
  uint64_t expires_ms = 0;  // since 1970; 0: never
  friend bool operator==(const FoundDocument&, const FoundDocument&) = default;
};

struct FoundDocuments {
  std::vector<FoundDocument> documents;
  std::string cursor;  // printable; empty: this is the last page
  // On an edge, whether its subscriptions cover the prefix.
  Held held = Held::kWhole;
  friend bool operator==(const FoundDocuments&,
                         const FoundDocuments&) = default;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_QUERY_DOCUMENT_QUERY_H_
