// The client entries of one wide leaf (crdt/wide_leaf.h): a row each, at its
// crdt::EntryPath. They count as invisible leaves of their object and of their
// pieces (pieces.h), so hash-tree repair and the scrub treat a wide leaf like a
// large set.
//
//   entry = version | tally
#ifndef DOVETAIL_REPLICA_PARTITION_ENTRY_ROWS_H_
#define DOVETAIL_REPLICA_PARTITION_ENTRY_ROWS_H_

#include <cstdint>
#include <string>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "crdt/wide_leaf.h"
#include "replica/store/digest.h"
#include "replica/store/keys.h"
#include "replica/store/row_store.h"

namespace dovetail::replica {

// Errors: DataLoss.
absl::StatusOr<crdt::Tally> DecodeEntryRow(crdt::Dot dot,
                                           absl::string_view row);

// What the entries of a head add to the digest.
inline LeafSum DigestOf(const crdt::Total& total) {
  return {{total.hash_high, total.hash_low}, static_cast<int64_t>(total.count)};
}

// Where an entry of the leaf with that row key sorts, in a narrow leaf too.
std::string EntryKey(absl::string_view leaf_key, crdt::Dot dot);
std::string PlaceOf(absl::string_view leaf_key, const crdt::Leaf::Entry& entry);
// The places of all its client entries.
KeyRange EntryKeys(absl::string_view leaf_key);
// The inverse of EntryKey; any other key is returned as it is.
std::string LeafKeyOf(absl::string_view key);

class EntryRows {
 public:
  // The references must outlive it.
  EntryRows(RowStore& rows, const ObjectKey& object, const crdt::Path& path)
      : rows_(rows),
        object_(object),
        path_(path),
        leaf_key_(object.LeafKey(path)) {}

  absl::Status Scan(const crdt::DotSpan& span,
                    crdt::StateView::EntryVisitor visit);
  absl::StatusOr<crdt::Leaf> Read(absl::Span<const crdt::DotSpan> spans);
  // The Total of the rows that can be read. Cost: all of them.
  absl::StatusOr<crdt::Total> Recount();

  // Replaces the rows of `before` by those of `after`, and keeps `total` right.
  // Reports each row's change of the digest.
  void Replace(
      const crdt::Leaf& before, const crdt::Leaf& after, crdt::Total& total,
      absl::FunctionRef<void(std::string key, const LeafSum&)> changed);

 private:
  LeafSum Account(crdt::Dot dot, const crdt::Payload* before,
                  const crdt::Payload* after, crdt::Total& total) const;
  // Counter 0 if the key is not an entry's.
  crdt::Dot DotOf(absl::string_view key) const;

  RowStore& rows_;
  const ObjectKey& object_;
  const crdt::Path& path_;
  const std::string leaf_key_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_ENTRY_ROWS_H_
