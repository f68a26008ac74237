// A query, checked and compiled: which documents match, in what order, and
// which indexes can propose them.
//
// A result's place is the bytes that it sorts by: its key, after the
// EncodeIndexValue of its order key if the query is ordered by a field. A
// cursor is the base64url of a fingerprint of the query and a place.
#ifndef DOVETAIL_REPLICA_QUERY_MATCHER_H_
#define DOVETAIL_REPLICA_QUERY_MATCHER_H_

#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/json/field.h"
#include "crdt/query.h"
#include "replica/query/document_query.h"
#include "replica/query/index_definition.h"

namespace dovetail::replica {

struct QueryMatch {
  std::string place;
  FoundDocument document;
};

class Matcher {
 public:
  // Errors: InvalidArgument, ResourceExhausted.
  static absl::StatusOr<Matcher> Compile(std::string bucket,
                                         DocumentQuery query);

  // Nullopt: it is absent, does not match, or is not after the cursor. For
  // totals, the text of a match is its share of the sum. It has a draft if the
  // query wants one and `document` has a token.
  absl::StatusOr<std::optional<QueryMatch>> Match(
      const std::string& key, crdt::ReadResult document) const;
  std::string CursorAt(absl::string_view place) const;

  // Each of these proposes all matches.
  struct Source {
    enum class Order : uint8_t { kNone, kKey, kPlace };
    std::optional<IndexScan> scan;  // nullopt: a listing of the keys
    Order order = Order::kNone;     // kKey only if that is the query's
  };
  std::vector<Source> Sources() const;

  const std::string& bucket() const { return bucket_; }
  const DocumentQuery& query() const { return query_; }
  // Of the cursor; empty without one.
  const std::string& after_key() const { return after_key_; }

 private:
  struct Test {
    enum class Kind : uint8_t { kEqual, kNotEqual, kContains, kRange };
    Kind kind = Kind::kEqual;
    std::string pointer;
    crdt::JsonField field;
    crdt::OrderKeyRange values;
  };

  Matcher() = default;
  absl::Status AddTest(const FieldPredicate& predicate);
  absl::Status ReadTotals();
  absl::Status ReadCursor();
  std::string ShareOfSum(const crdt::JsonValue& document) const;
  static bool Passes(const Test& test, const crdt::JsonValue& document);

  std::string bucket_;
  DocumentQuery query_;
  std::vector<Test> tests_;  // the ranges of one field are one
  std::optional<crdt::JsonField> order_;
  crdt::OrderKeyRange order_values_;
  std::optional<crdt::JsonField> sum_;
  std::string fingerprint_;
  std::string after_place_;
  std::string after_value_;
  std::string after_key_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_QUERY_MATCHER_H_
