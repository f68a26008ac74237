// Which pending writes have to wait behind refused ones. A write to a counter
// or an hll carries the device's running total, and would bring the refused
// change with it. Every other write is independent, and is sent.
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
  bool Blocks(const PendingWrite& write) const;
  // Whether `write` replaces a value of one that was refused for a limit.
  bool IsRemedy(const PendingWrite& write) const;

 private:
  absl::btree_set<std::pair<uint64_t, uint64_t>> totals_;  // hashes of leaves
  absl::btree_set<crdt::Dot> over_limit_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_REFUSALS_H_
