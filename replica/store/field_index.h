// The entries of secondary indexes. They are in Family::kIndex, before all
// buckets of the key index, and like it sorted across the node:
//
//   key   = 00 01 | esc(bucket) 00 01 | id:56 | [tag:64] | value | document key
//   value = partition:16
//
// `tag` is the hash that places the key, in a per-tag index. `value` is
// EncodeIndexValue of an order key that is cut to kIndexValueBytesMax.
#ifndef DOVETAIL_REPLICA_STORE_FIELD_INDEX_H_
#define DOVETAIL_REPLICA_STORE_FIELD_INDEX_H_

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "crdt/json/field.h"
#include "crdt/leaf.h"
#include "replica/query/index_definition.h"
#include "replica/store/keys.h"

namespace dovetail::replica {

// Of one document in one index. Beyond it, the document has a single entry with
// an empty value, and is a candidate of every query.
inline constexpr size_t kIndexBytesPerDocumentMax = 1 << 20;

// The keys of all entries.
KeyRange SecondaryIndexRange();
// The same without those that begin with one of `prefixes`, which ascend.
std::vector<KeyRange> EntryRangesWithout(
    const std::vector<std::string>& prefixes);
// What those of one index begin with.
std::string EntryPrefixOf(const IndexDefinition& index);
// The same for the entries of `key`, or of all keys with this prefix. Requires:
// it has a tag if the index is per tag.
std::string EntryPrefixOf(const IndexDefinition& index, absl::string_view key);

// Immutable.
class FieldIndex {
 public:
  // Requires: it is valid.
  explicit FieldIndex(IndexDefinition definition);

  const IndexDefinition& definition() const { return definition_; }
  const std::string& prefix() const { return prefix_; }
  bool Covers(const crdt::ObjectId& object) const {
    return object.type == crdt::Type::kJson &&
           object.bucket == definition_.bucket;
  }
  // The keys of a document's entries, in order.
  std::vector<std::string> EntriesOf(absl::string_view key,
                                     const crdt::Leaf& document) const;

 private:
  const IndexDefinition definition_;
  const crdt::JsonField field_;
  const std::string prefix_;
};
using FieldIndexes = std::vector<std::shared_ptr<const FieldIndex>>;

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_FIELD_INDEX_H_
