// Measures buckets in the background, and enforces their quotas.
//
// A bucket is measured when a client asks for its size. Those with a quota are
// also measured whenever data has changed, for at most 5% of the time. Nodes
// exchange these figures in their health reports, and each adds them up to
// decide whether to refuse writes. A node remembers on its disk which buckets
// were over their quotas, since the first figures after a start take a while.
#ifndef DOVETAIL_NET_ADMIN_BUCKET_METER_H_
#define DOVETAIL_NET_ADMIN_BUCKET_METER_H_

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/host/host.h"
#include "net/host/reader_pool.h"
#include "net/io/event_loop.h"
#include "net/maintenance.h"
#include "net/peer/cluster_driver.h"
#include "replica/ownership/copies.h"

namespace dovetail::net {

class BucketMeter : public std::enable_shared_from_this<BucketMeter> {
 public:
  // The references must outlive it.
  BucketMeter(EventLoop& loop, Host& host, replica::Storage& storage,
              std::function<void(absl::string_view)> log)
      : loop_(loop), host_(host), storage_(storage), log_(std::move(log)) {}
  ~BucketMeter() { stopping_ = true; }

  // Before anything else. Errors: those of the storage.
  absl::Status Load();
  // Passes the properties on to the shards.
  void SetBuckets(std::shared_ptr<const replica::BucketDefaults> buckets);
  // Call once a second. `commits` changes whenever the data does. Fills in
  // `report`.
  void Tick(ClusterDriver& cluster, const replica::CopyStates& copies,
            uint64_t commits, SafetyReport& report);

  // Errors: of its last measurement; ResourceExhausted if too many are waiting.
  absl::StatusOr<MeasuredBucket> SizeOf(const std::string& bucket,
                                        absl::Duration age_max);

 private:
  struct Entry {
    std::optional<replica::BucketSize> size;
    absl::Status error;
    absl::Duration measured_at = -absl::InfiniteDuration();
    uint64_t version = 0;  // when it was measured
    bool measuring = false;
  };

  void Measure(const std::string& bucket);
  void OnMeasured(const std::string& bucket,
                  const absl::StatusOr<replica::BucketSize>& size,
                  absl::Duration took);
  void SumOverNodes(ClusterDriver& cluster, const SafetyReport& own);
  // Compares the sums with the quotas. Returns whether over_quota_ has changed.
  bool UpdateOverQuota();
  void TellShards();
  void Remember(std::map<uint64_t, uint64_t> excess);

  EventLoop& loop_;
  Host& host_;
  replica::Storage& storage_;
  const std::function<void(absl::string_view)> log_;
  std::shared_ptr<const replica::BucketDefaults> buckets_;
  std::map<std::string, uint64_t> quotas_;
  std::map<uint64_t, replica::BucketSize> sums_;  // as in SafetyReport
  std::set<std::string> over_quota_;
  // The sizes that they had when they came to be, by the keys of `sums_`.
  std::map<uint64_t, uint64_t> remembered_;

  std::vector<bool> partitions_;  // of which this node has a complete copy
  bool by_slot_ = false;
  uint64_t commits_ = 0;
  uint64_t version_ = 0;  // grows when the data or partitions_ change
  std::map<std::string, Entry> entries_;
  size_t measuring_ = 0;
  absl::Duration next_round_ = -absl::InfiniteDuration();

  std::atomic<bool> stopping_ = false;
  ReaderPool reader_{1};
  ReaderPool writer_{1};  // a measurement can take minutes
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ADMIN_BUCKET_METER_H_
