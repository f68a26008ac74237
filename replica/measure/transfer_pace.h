// How fast may data move between nodes, so that requests do not wait for it?
//
// As fast as the limit in bytes a second allows, and more slowly while what
// this node is asked takes longer than usual: then half as fast, again and
// again down to a minimum, at which a transfer still ends. Each look at which
// all is well, it goes half as fast again as before. What begins to move after
// a rest begins at the minimum, so that requests never meet the whole of it at
// once. To wait because of the pace is no rest: at the minimum a thousand rows
// take longer than it is from one look to the next.
//
// The minimum grows with what has moved, up to a quarter of the limit, so that
// a terabyte takes days and not months.
//
// What has moved is a debt, and the next waits until that is paid at the rate
// of now: a rate that has risen meanwhile shortens the wait for what moved
// before.
//
// "Longer than usual" is a 99th percentile above the floor and above a factor
// times the usual one: of the times in which nothing moved, or only at the
// minimum, so that a node whose requests are slow for other reasons (the other
// owners are far away) does not crawl for ever.
//
// With transfer_uses_spare_capacity it goes on beyond the limit, while requests
// take hardly longer than usual. Otherwise it is back at the limit at once.
// A shard without any requests then skips the slow start.
//
// No clock here: who drives the shard measures, and says when to look. Who
// never measures gets the limit in bytes a second alone.
#ifndef DOVETAIL_REPLICA_MEASURE_TRANSFER_PACE_H_
#define DOVETAIL_REPLICA_MEASURE_TRANSFER_PACE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <utility>

#include "absl/time/time.h"
#include "replica/measure/moving_shards.h"
#include "replica/options.h"

namespace dovetail::replica {

// What a node was asked in a short while that is over: clients' requests, to
// when their replies left, and other nodes' parts of theirs.
struct RequestTimes {
  uint64_t requests = 0;
  absl::Duration p99;
};

class TransferPace {
 public:
  // `options` must outlive it. A shard has its part of the node's rate.
  TransferPace(const ShardOptions& options, uint32_t shards);
  // And, while others move nothing, theirs.
  TransferPace(const ShardOptions& options, uint32_t shards, uint32_t shard,
               std::shared_ptr<MovingShards> moving)
      : TransferPace(options, shards) {
    shard_ = shard;
    moving_ = std::move(moving);
  }

  // The next look.
  void OnRequestTimes(const RequestTimes& times);
  // So many rows with so many bytes in all have moved. A small row costs what a
  // larger one does, so that each counts for so many bytes at the least.
  static constexpr size_t kRowBytesMin = 256;
  void Moved(size_t rows, size_t bytes, absl::Duration now);
  // When the next may move, as it looks now: each look may change that.
  absl::Duration free_at() const;
  // When who waits for that is to ask again, at the latest. Looks are a quarter
  // of a second apart at the least, and an idle shard takes none unless it is
  // woken.
  absl::Duration AskAgainAt(absl::Duration now) const {
    return std::min(free_at(), now + absl::Milliseconds(250));
  }

  // Both are of the last look, and false before the first.
  bool has_requests() const { return has_requests_; }
  bool is_unthrottled() const {
    return measured_ && !has_requests_ && options_.transfer_uses_spare_capacity;
  }

  // 0: no limit.
  uint64_t bytes_per_second() const { return static_cast<uint64_t>(rate_); }
  // How often it has become slower for the sake of requests.
  uint64_t yields() const { return yields_; }

 private:
  bool TooSlow(const RequestTimes& times) const;
  bool HasSpareCapacity(const RequestTimes& times) const;
  double Ceiling() const;

  const ShardOptions& options_;
  uint32_t shard_ = 0;
  std::shared_ptr<MovingShards> moving_;  // null: its part is all it has
  double most_;                           // bytes a second; 0: no limit
  const double least_at_first_;
  double least_;             // the minimum
  double moved_in_all_ = 0;  // bytes, since a long rest
  double rate_;
  bool measured_ = false;  // ever
  // What was to be paid for when something moved last, in bytes, and when.
  double debt_ = 0;
  absl::Duration moved_at_ = -absl::InfiniteDuration();
  bool moved_ = false;      // since the last look
  bool felt_ = false;       // requests were slow when something moved last
  bool has_spare_ = false;  // at the last look
  bool has_requests_ = false;
  std::optional<absl::Duration> usual_;
  uint64_t yields_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_MEASURE_TRANSFER_PACE_H_
