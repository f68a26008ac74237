// Spreads a round over the partitions of a shard across its period: so few in a
// turn that no request waits long, however large their contexts are.
#ifndef DOVETAIL_REPLICA_SHARD_ROUND_SLICES_H_
#define DOVETAIL_REPLICA_SHARD_ROUND_SLICES_H_

#include <algorithm>
#include <cstddef>
#include <memory>

#include "absl/time/time.h"
#include "absl/types/span.h"
#include "replica/partition/partition.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

using SomePartitions = absl::Span<const std::unique_ptr<Partition>>;

class RoundSlices {
 public:
  // An idle shard wakes for each slice, so there are many only where many have
  // written, and a partition is dear. Cost: O(partitions).
  static size_t CountFor(SomePartitions all) {
    constexpr size_t kPartitionsMin = 16;
    constexpr size_t kSlicesMax = 16;
    constexpr size_t kManyIntervals = 100'000;
    size_t intervals = 0;
    for (const auto& partition : all) {
      intervals += partition->applied().compact().client_interval_count();
    }
    const size_t usual =
        std::clamp<size_t>(all.size() / kPartitionsMin, 1, kSlicesMax);
    return intervals < kManyIntervals ? usual : std::min(4 * usual, all.size());
  }

  // `core` must outlive it.
  explicit RoundSlices(const ShardCore& core) : core_(core) {}

  // Its first slice is due at once. After a round that was not over that is the
  // one whose turn it was, so a busy shard leaves no partition out.
  void Begin() {
    left_ = count_ = CountFor(core_.partitions);
    due_ = core_.steady;
  }
  absl::Duration due() const {
    return left_ == 0 ? absl::InfiniteDuration() : due_;
  }
  // None, if no slice is due.
  SomePartitions Take() {
    if (core_.steady < due()) return {};
    const SomePartitions all = core_.partitions;
    const size_t slice = taken_++ % count_;
    --left_;
    due_ += core_.options.sync_period_min / count_;
    return all.first(all.size() * (slice + 1) / count_)
        .subspan(all.size() * slice / count_);
  }

 private:
  const ShardCore& core_;
  size_t count_ = 1;
  size_t left_ = 0;
  size_t taken_ = 0;
  absl::Duration due_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_ROUND_SLICES_H_
