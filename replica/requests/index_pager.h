// Reads pages of this node's key index, or of a secondary index, for listings.
//
// A turn skips a bounded number of expired or hidden entries, then ends the
// page. Only the last page may be empty, so a read that has found nothing yet
// continues in later turns.
#ifndef DOVETAIL_REPLICA_REQUESTS_INDEX_PAGER_H_
#define DOVETAIL_REPLICA_REQUESTS_INDEX_PAGER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replica/shard/shard_core.h"
#include "replica/store/list_scan.h"

namespace dovetail::replica {

class IndexPager {
 public:
  struct Page {
    std::vector<Listed> objects;
    bool more = false;
    std::vector<PartitionId> unlisted;
    // As in ListAnswer.
    RingStamp ring = {};
    std::vector<PartitionId> complete = {};
    // Below 100, the secondary index is incomplete here and the page is empty.
    uint32_t built_percent = IndexBoard::kBuilt;
  };
  using Deadline = std::function<absl::Duration()>;  // it may be extended
  using Done = std::function<void(absl::StatusOr<Page>)>;

  // `core` must outlive it.
  explicit IndexPager(ShardCore& core) : core_(core) {}

  // Calls `done` once, usually before it returns.
  void Read(const ListRequest& request, Deadline deadline, Done done);
  void OnTimers(Now now);
  absl::Duration next_deadline() const;
  size_t size() const { return waiting_.size(); }

 private:
  struct Cursor {
    ListScan scan;
    std::optional<IndexId> index;
    size_t limit = 0;
    Deadline deadline;
    Done done;
    Page page = {};
  };
  // Returns whether the cursor is done.
  bool Advance(Cursor& cursor);
  absl::Status Scan(Cursor& cursor);
  // Updates `built_percent`, and empties the page if that is too low.
  bool IsBuilt(Cursor& cursor) const;

  ShardCore& core_;
  std::deque<Cursor> waiting_;
  absl::Duration next_step_;  // infinite while reading ahead
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_INDEX_PAGER_H_
