// Tells which reads may go to any owner, and so can share another call.
//
// A client normally sends everything about a key to one owner, and therefore
// reads its own writes at any consistency level. Another owner shows them too
// if both the writes and the read have a majority. Default levels are set on
// the nodes, so the client learns them from receipts.
#ifndef DOVETAIL_SRC_CLIENT_ROUTING_MOVABLE_READS_H_
#define DOVETAIL_SRC_CLIENT_ROUTING_MOVABLE_READS_H_

#include <cstddef>
#include <string>

#include "absl/container/flat_hash_set.h"
#include "absl/time/time.h"
#include "src/client/dispatch/dispatcher.h"

namespace dovetail::internal {

class MovableReads {
 public:
  // How long no read moves after a write that a majority of owners may lack.
  static constexpr absl::Duration kPause = absl::Minutes(1);

  // `replicas` is the replication factor.
  void OnResult(const Pending& pending, const Result& result, size_t replicas,
                absl::Duration now);
  // Requires: no write to its object is unanswered.
  bool MayMove(const Pending& pending, absl::Duration now) const;

 private:
  absl::flat_hash_set<std::string> majority_buckets_;  // by their default R
  absl::Duration paused_until_ = -absl::InfiniteDuration();
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_ROUTING_MOVABLE_READS_H_
