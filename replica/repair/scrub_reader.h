// Does the disk reads of the scrub's next slice on a reader thread: the rows,
// which the shard then finds in the page cache, and the lookups of their index
// entries, which the shard repeats only if one seems to be missing.
#ifndef DOVETAIL_REPLICA_REPAIR_SCRUB_READER_H_
#define DOVETAIL_REPLICA_REPAIR_SCRUB_READER_H_

#include <cstdint>
#include <functional>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class ScrubReader {
 public:
  enum class Next : uint8_t { kWait, kCheckRows, kCheckRowsAndIndex };

  // `on_done(now)` is called when a wait is over.
  ScrubReader(ShardCore& core, std::function<void(Now)> on_done)
      : core_(core), on_done_(std::move(on_done)) {}

  // What to do about the slice at `place`. After kWait, ask again.
  Next Prepare(const Partition& partition, const ScrubPlace& place,
               uint64_t rows, bool with_index);
  // When lookups may go on, if they are to take a tenth of a reader's time.
  absl::Duration lookups_due() const { return lookups_due_; }

 private:
  struct Slice {
    KeyRange range;
    uint64_t look = 0;  // PartitionState::looks()
    bool with_index = false;
    std::optional<bool> sound = std::nullopt;  // once it has been read
  };

  ShardCore& core_;
  const std::function<void(Now)> on_done_;
  std::optional<Slice> slice_;
  absl::Duration lookups_due_ = -absl::InfiniteDuration();
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_SCRUB_READER_H_
