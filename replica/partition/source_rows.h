// What the source of a hash-tree repair holds where it may differ from this
// replica.
//
// It is gathered by *place*: the row key of a leaf for its base, and an
// EntryKey for each client entry (entry_rows.h). Places are the same on all
// replicas, so the two may lay a leaf out differently, and a range may end
// within one.
#ifndef DOVETAIL_REPLICA_PARTITION_SOURCE_ROWS_H_
#define DOVETAIL_REPLICA_PARTITION_SOURCE_ROWS_H_

#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "replica/partition/object_rows.h"
#include "replica/protocol/range_message.h"

namespace dovetail::replica {

// The leaf and the scope that a place stands for, and what is held there.
struct PlacedRow {
  RangeRow row;
  crdt::Scope scope;
};
// Errors: DataLoss if it is not a row key.
absl::StatusOr<PlacedRow> NothingAt(const std::string& place);
absl::StatusOr<PlacedRow> HeldAt(ObjectRows& rows, const std::string& place);
// Of the leaf's base, and of those of `dots` that can be its client entries.
std::vector<std::string> PlacesIn(const ObjectRows& rows,
                                  const crdt::ObjectId& object,
                                  const crdt::Path& path,
                                  absl::Span<const crdt::Dot> dots);

class SourceRows {
 public:
  // The rows that it sent, as far as they lie before `end`; and nothing at the
  // other places in `differ`.
  static absl::StatusOr<SourceRows> Of(const ObjectRows& rows,
                                       const std::vector<RangeRow>& sent,
                                       const std::string& end,
                                       const std::vector<std::string>& differ);

  bool Has(const std::string& place) const { return places_.contains(place); }
  // Unless it has that place already.
  void Add(const std::string& place, const PlacedRow& held) {
    places_.try_emplace(place, held);
  }

  // An excerpt for each leaf, with the leaf's row key; in order.
  std::vector<std::pair<std::string, PlacedRow>> ByLeaf() &&;

 private:
  std::map<std::string, PlacedRow> places_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_SOURCE_ROWS_H_
