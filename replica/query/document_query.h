// Queries over the `json` documents of a bucket (docs/queries.md): plain data.
#ifndef DOVETAIL_REPLICA_QUERY_DOCUMENT_QUERY_H_
#define DOVETAIL_REPLICA_QUERY_DOCUMENT_QUERY_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <tuple>
#include <type_traits>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "replica/request.h"

namespace dovetail::replica {

inline constexpr size_t kPredicatesMax = 64;
// Of the keys and texts in one result; the rest is left to the next page.
inline constexpr size_t kFoundBytesMax = 64 << 20;
// Likewise of the drafts, which have every entry of their documents.
inline constexpr size_t kDraftBytesMax = 512 << 20;
// Totals remember each match, because an index can propose it again.
inline constexpr size_t kTotalledMax = 2'000'000;
// With more objects that cannot be read, a partial result fails after all.
inline constexpr size_t kUnreadableMax = 1'000;

// {"/due", "<", "\"2027\""}
struct FieldPredicate {
  std::string field;  // a JSON Pointer, in which ~* is any element of an array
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

  // Name the documents that cannot be read, instead of failing. A live query
  // always does.
  bool partial = false;
  // Each document comes with a draft, so it can be saved and required.
  bool drafts = false;
  // Return only how many documents match, and the sum of the numbers at the
  // pointer `sum`, if that is not empty.
  bool totals = false;
  std::string sum = {};
  // For the whole query, which then fails with DeadlineExceeded. Zero: none.
  absl::Duration deadline = absl::ZeroDuration();
  // Called between requests, on any thread. If it returns true, the query fails
  // with Cancelled.
  std::function<bool()> is_cancelled = nullptr;
};

struct UnreadableObject {
  crdt::ObjectId object;
  std::string why;
  friend bool operator==(const UnreadableObject&,
                         const UnreadableObject&) = default;
};

struct FoundDocument {
  std::string key;
  std::string text;
  uint64_t expires_ms = 0;  // since 1970; 0: never
  // With `drafts`: the bytes for JsonDraft::Decode(), and the pointers of the
  // atomic values in `text`.
  std::string draft = {};
  std::vector<std::string> atomic = {};
  friend bool operator==(const FoundDocument&, const FoundDocument&) = default;
};

struct FoundDocuments {
  std::vector<FoundDocument> documents;
  std::string cursor;  // printable; empty: this is the last page
  // On an edge, whether its subscriptions cover the prefix.
  Held held = Held::kWhole;
  // These may match too, so the result is incomplete unless this is empty.
  std::vector<UnreadableObject> unreadable = {};
  uint64_t count = 0;    // of the matches in this result
  std::string sum = {};  // with `totals`: an exact JSON number
  // How many documents it has read; 0 for a live query. Equality ignores it.
  uint64_t candidates = 0;

  friend bool operator==(const FoundDocuments& a, const FoundDocuments& b) {
    return std::tie(a.documents, a.cursor, a.held, a.unreadable, a.count,
                    a.sum) == std::tie(b.documents, b.cursor, b.held,
                                       b.unreadable, b.count, b.sum);
  }
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_QUERY_DOCUMENT_QUERY_H_
