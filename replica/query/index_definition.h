// Secondary indexes as clients, nodes and edges name them, and the part of a
// listing that reads one.
#ifndef DOVETAIL_REPLICA_QUERY_INDEX_DEFINITION_H_
#define DOVETAIL_REPLICA_QUERY_INDEX_DEFINITION_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "crdt/codec.h"

namespace dovetail::replica {

// In a cluster, or on an edge.
inline constexpr size_t kIndexesMax = 256;
inline constexpr size_t kIndexFieldBytesMax = 256;
// An entry has only this much of an order key (crdt/json/field.h).
inline constexpr size_t kIndexValueBytesMax = 256;

// 56 bits, and never 0.
enum class IndexId : uint64_t {};

// An index of one field of the `json` documents in a bucket.
struct IndexDefinition {
  std::string bucket;
  std::string field;  // a JSON Pointer
  // Sorted within each {tag}. It serves only queries whose prefix has one.
  bool per_tag = false;
  bool descending = false;

  // Follows from the rest, so concurrent creations agree.
  IndexId id() const;
  void AppendTo(crdt::Writer& out) const;
  // Fails the reader unless it is valid.
  static IndexDefinition ReadFrom(crdt::Reader& in);
  friend auto operator<=>(const IndexDefinition&,
                          const IndexDefinition&) = default;
};

// Errors: InvalidArgument, ResourceExhausted.
absl::Status Validate(const IndexDefinition& index);
// The same for one that is added to `others`, with kIndexesMax.
absl::Status CheckNewIndex(const IndexDefinition& index,
                           const std::vector<IndexDefinition>& others);
// FailedPrecondition.
absl::Status MissingIndexError(const IndexDefinition& index);
bool IsMissingIndex(const absl::Status& status);
// `the descending index on "/due" of bucket shop`
std::string ToString(const IndexDefinition& index);

enum class IndexChange : uint8_t { kNone, kCreate, kDrop };
// It is answered with all indexes of the bucket, after the change. Creating one
// that exists changes nothing; dropping one that does not is an error.
struct IndexRequest {
  IndexChange change = IndexChange::kNone;
  IndexDefinition index;  // with kNone, only its bucket
  friend bool operator==(const IndexRequest&, const IndexRequest&) = default;
};

// With this, a listing returns candidates of a query instead of all keys: the
// documents that some replica has indexed in a range, by value and then by key.
// A document comes once for each value. Those with too many values come first,
// with an empty value, whatever the range is.
struct IndexScan {
  std::string field;
  bool per_tag = false;
  bool descending = false;
  // The coordinator sets the two above to those of an index that it has.
  enum class Choice : uint8_t { kExact, kAnyOfThisOrder, kAny };
  Choice choice = Choice::kExact;
  // No entries, but ListReply::built_percent of all reachable nodes.
  bool progress = false;

  // Order keys in [lower, upper). Empty: unbounded.
  std::string lower = {};
  std::string upper = {};
  // If not empty: of the range, only the entries from this one on.
  std::string from_value = {};
  std::string from_key = {};
  std::string after_value = {};  // of ListRequest::after

  IndexDefinition IndexIn(const std::string& bucket) const {
    return {bucket, field, per_tag, descending};
  }
  friend bool operator==(const IndexScan&, const IndexScan&) = default;
};

// An order key as the front of a longer key that sorts in that direction. The
// empty one sorts first in both.
std::string EncodeIndexValue(absl::string_view value, bool descending);
// Consumes one from the front of `in`. Nullopt: it is malformed.
std::optional<std::string> ConsumeIndexValue(absl::string_view& in);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_QUERY_INDEX_DEFINITION_H_
