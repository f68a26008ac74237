// How many chunks of hash-tree repair a shard has in flight.
//
// On a LAN it is transfers_at_once. For a distant source the window grows while
// answers take little more than the round trip, and shrinks once they wait: on
// the link, for a disk or for the transfer rate. Replication shares that link,
// so transfers must not fill its queue.
//
// The window is spent on more partitions first, and then on larger answers,
// which make for longer turns.
#ifndef DOVETAIL_REPLICA_REPAIR_TRANSFER_WINDOW_H_
#define DOVETAIL_REPLICA_REPAIR_TRANSFER_WINDOW_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <map>

#include "absl/time/time.h"
#include "replica/measure/peer_times.h"
#include "replica/protocol/message.h"

namespace dovetail::replica {

class TransferWindow {
 public:
  explicit TransferWindow(size_t size_min) : size_min_(size_min) {}

  size_t size() const { return size_min_ + static_cast<size_t>(extra_); }
  // Of one query, while so many partitions share the window.
  uint8_t ChunksFor(size_t partitions) const {
    const size_t share = size() / std::max(partitions, size_min_);
    return static_cast<uint8_t>(
        std::clamp<size_t>(share, 1, RangeQuery::kChunksMax));
  }

  // Of a query on a LAN, by a shard that has no requests to delay. Every answer
  // costs a seek in each sorted run, so larger ones take less CPU. They shrink
  // if the previous one was slow, because gossip shares the link.
  static uint8_t ChunksWhileIdle(uint8_t previous, absl::Duration took) {
    constexpr absl::Duration kSlow = absl::Milliseconds(100);
    return static_cast<uint8_t>(std::clamp<int>(
        took < kSlow ? previous + 1 : previous / 2, 1, RangeQuery::kChunksMax));
  }

  // `took`: from the query until the next one may be sent.
  void OnAnswer(NodeId from, uint8_t chunks, absl::Duration measured,
                absl::Duration took) {
    // Later measurements include the queue that this window causes.
    absl::Duration& round_trip =
        lowest_.try_emplace(from, measured).first->second;
    round_trip = std::min(round_trip, measured);
    const bool has_waited =
        took > PeerTimes::AllowanceFor(round_trip) + kServiceTimeMax;
    const double extra_max =
        static_cast<double>(size_min_) *
        std::min(absl::FDivDuration(round_trip, kServiceTimeMin), kGrowthMax);
    extra_ = has_waited || extra_ > extra_max
                 ? std::max(extra_ - chunks / 4.0, 0.0)
                 : std::min(extra_ + chunks / 2.0, extra_max);
  }
  void OnTimeout() { extra_ = 0; }
  void OnIdle() {
    extra_ = 0;
    lowest_.clear();
  }

 private:
  // What a query takes apart from the round trip, if it waits in no queue.
  static constexpr absl::Duration kServiceTimeMin = absl::Milliseconds(5);
  static constexpr absl::Duration kServiceTimeMax = absl::Milliseconds(30);
  static constexpr double kGrowthMax = 31;

  const size_t size_min_;
  double extra_ = 0;
  std::map<NodeId, absl::Duration> lowest_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_TRANSFER_WINDOW_H_
