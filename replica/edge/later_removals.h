// The entries of documents that an edge's pending and saved writes supersede. A
// late edit whose target the edge has removed itself is not a lost edit.
//
// It caches a window of the pending log, because thousands of edits can be lost
// at once, and each asks about the writes after it.
#ifndef DOVETAIL_REPLICA_EDGE_LATER_REMOVALS_H_
#define DOVETAIL_REPLICA_EDGE_LATER_REMOVALS_H_

#include <cstdint>
#include <utility>

#include "absl/container/btree_map.h"
#include "absl/status/status.h"
#include "crdt/dot.h"
#include "replica/edge/pending.h"

namespace dovetail::replica {

class LaterRemovals {
 public:
  // At least so many places after a write are considered.
  static constexpr uint64_t kLookahead = 10'000;

  // `log` must outlive it.
  explicit LaterRemovals(PendingLog& log) : log_(log) {}

  // Reads what is missing of the writes after `logged`. Errors: of the log.
  absl::Status Load(const LoggedWrite& logged);
  // Whether one of them supersedes `dot` in a document of `logged`.
  bool Contains(const LoggedWrite& logged, crdt::Dot dot) const;
  // Call it when pending writes are discarded.
  void Clear();

 private:
  PendingLog& log_;
  // The places that have been read.
  uint64_t begin_ = 0;
  uint64_t end_ = 0;
  // By dot and the hash of its document: the last place that supersedes it.
  absl::btree_map<std::pair<crdt::Dot, uint64_t>, uint64_t> places_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_LATER_REMOVALS_H_
