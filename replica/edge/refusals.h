// Which pending writes have to wait behind refused ones. A write to a counter
// or an hll carries the device's running total, and would bring the refused
// change with it. An edit of a document needs the containers that it names.
// Every other write is independent, and is sent.
#ifndef DOVETAIL_REPLICA_EDGE_REFUSALS_H_
#define DOVETAIL_REPLICA_EDGE_REFUSALS_H_

#include <cstdint>
#include <utility>

#include "absl/container/btree_set.h"
#include "crdt/dot.h"
#include "replica/edge/pending.h"

namespace dovetail::replica {

// Takes writes in the order of the log.
class Refusals {
 public:
  // `write` is refused or blocked.
  void Add(const PendingWrite& write);
  bool IsBuiltOnBy(const PendingWrite& write) const;
  // The same, except for an edit that is a remedy.
  bool Blocks(const PendingWrite& write) const;
  // Whether `write` replaces a value of one that was refused for a limit.
  bool IsRemedy(const PendingWrite& write) const;

 private:
  bool CarriesTotalOfOne(const PendingWrite& write) const;
  bool ReplacesInvalidEntry(const PendingWrite& write) const;
  bool NeedsEntryOfOne(const PendingWrite& write) const;

  absl::btree_set<std::pair<uint64_t, uint64_t>> totals_;  // hashes of leaves
  // Dots are unique only in a partition, so these have the hash of their leaf.
  using Entries = absl::btree_set<std::pair<uint64_t, crdt::Dot>>;
  Entries over_limit_;
  Entries in_documents_;
  Entries increments_;  // of those
  // Where a schema has refused a write. A node then refuses whatever names its
  // entries, also to replace them.
  absl::btree_set<uint64_t> under_schema_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_REFUSALS_H_
