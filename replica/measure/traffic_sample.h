// A random sample of the requests of the last seconds, in bounded memory.
//
// The busier the node, the more requests are skipped, which costs one decrement
// each. A request that is taken stands for all that the gap before it had on
// average, so the estimates stay unbiased when that gap changes.
#ifndef DOVETAIL_REPLICA_MEASURE_TRAFFIC_SAMPLE_H_
#define DOVETAIL_REPLICA_MEASURE_TRAFFIC_SAMPLE_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "replica/ids.h"
#include "replica/measure/traffic_row.h"
#include "replica/splitmix.h"

namespace dovetail::replica {

class TrafficSample {
 public:
  static constexpr absl::Duration kWindow = absl::Seconds(10);
  static constexpr size_t kKeptMax = 8192;

  struct Request {
    absl::string_view identity;
    absl::string_view bucket;
    absl::string_view key;  // empty for a listing, which has no partition
    PartitionId partition{};
    bool writes = false;
  };

  explicit TrafficSample(uint64_t seed) : random_(seed) {}

  // Call it for every request, and then Add if it returns true.
  bool IsDue() { return --until_next_ == 0; }
  void Add(const Request& request, absl::Duration now);

  // The busiest of each kind, in descending order within it.
  std::vector<TrafficRow> Busiest(absl::Duration now);
  size_t size() const { return kept_.size(); }

 private:
  struct Kept {
    std::string identity;
    std::string bucket;
    std::string key;
    PartitionId partition{};
    bool writes = false;
    uint64_t weight = 1;
    absl::Duration at;
  };

  void Forget(absl::Duration now);
  void DrawNext();

  SplitMix random_;
  std::deque<Kept> kept_;
  uint64_t gap_ = 1;  // on average
  uint64_t until_next_ = 1;
  // Since the gap was last adjusted.
  absl::Duration adjusted_at_ = -absl::InfiniteDuration();
  uint64_t taken_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_MEASURE_TRAFFIC_SAMPLE_H_
