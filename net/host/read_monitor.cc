#include "net/host/read_monitor.h"

#include <sys/resource.h>

#include <algorithm>
#include <optional>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "net/io/steady_now.h"

namespace dovetail::net {
namespace {

// Slower than the page cache, faster than flash.
constexpr absl::Duration kSlowRead = absl::Microseconds(80);
// The score rises while more than one read in nine is slow.
constexpr int kSlowReadWeight = 8;
constexpr int kSlowScore = 3 * kSlowReadWeight;
constexpr int kScoreMax = 256;
constexpr int64_t kSlowForSeconds = 10;

// How often this thread has blocked. Being preempted does not count.
int64_t VoluntarySwitches() {
  rusage usage{};
  return ::getrusage(RUSAGE_THREAD, &usage) == 0 ? usage.ru_nvcsw : -1;
}

class TimedStorage final : public replica::ForwardingStorage {
 public:
  TimedStorage(ReadMonitor& monitor, Storage& storage)
      : ForwardingStorage(storage), monitor_(monitor) {}
  TimedStorage(ReadMonitor& monitor, std::unique_ptr<Storage> view)
      : ForwardingStorage(*view), monitor_(monitor), view_(std::move(view)) {}

  absl::StatusOr<std::optional<std::string>> Get(
      replica::Family family, absl::string_view key) override {
    const Start start = Begin();
    auto value = inner().Get(family, key);
    End(start);
    return value;
  }
  absl::StatusOr<Values> MultiGet(replica::Family family,
                                  absl::Span<const std::string> keys) override {
    const Start start = Begin();
    auto values = inner().MultiGet(family, keys);
    End(start, std::max<size_t>(keys.size(), 1));
    return values;
  }
  // Timed up to the first row.
  absl::Status Scan(replica::Family family, absl::string_view begin,
                    absl::string_view end,
                    replica::ScanVisitor visit) override {
    const Start start = Begin();
    bool first = true;
    return inner().Scan(family, begin, end,
                        [&](absl::string_view key, absl::string_view value) {
                          if (std::exchange(first, false)) End(start);
                          return visit(key, value);
                        });
  }
  std::unique_ptr<Storage> View(replica::ReadMode mode) override {
    if (mode == replica::ReadMode::kCachedOnly) return inner().View(mode);
    return std::make_unique<TimedStorage>(monitor_, inner().View(mode));
  }

 private:
  struct Start {
    uint64_t bytes;
    absl::Duration at;
    int64_t switches;  // negative: unknown
  };
  // The system call is made only while slow reads occur.
  Start Begin() const {
    const absl::Duration now = SteadyNow();
    return {FileBytesReadByThread(), now,
            monitor_.HadSlowRead(now) ? VoluntarySwitches() : -1};
  }
  void End(const Start& start, size_t reads = 1) {
    if (FileBytesReadByThread() == start.bytes) return;
    const absl::Duration now = SteadyNow();
    if (now - start.at >= kSlowRead &&
        (start.switches < 0 || VoluntarySwitches() != start.switches)) {
      monitor_.OnSlowRead(now);
      monitor_.latency().Add(now - (now - start.at) / reads, now);
    } else {
      monitor_.OnFastRead();
    }
  }

  ReadMonitor& monitor_;
  std::unique_ptr<Storage> view_;
};

}  // namespace

std::unique_ptr<replica::Storage> ReadMonitor::Wrap(replica::Storage& storage) {
  return std::make_unique<TimedStorage>(*this, storage);
}

void ReadMonitor::OnFastRead() { score_ = std::max(score_ - 1, 0); }

void ReadMonitor::OnSlowRead(absl::Duration now) {
  score_ = std::min(score_ + kSlowReadWeight, kScoreMax);
  last_slow_seconds_ = absl::ToInt64Seconds(now);
}

bool ReadMonitor::HadSlowRead(absl::Duration now) const {
  return absl::ToInt64Seconds(now) - last_slow_seconds_ <= kSlowForSeconds;
}

bool ReadMonitor::IsDiskSlow(absl::Duration now) const {
  return score_ >= kSlowScore && HadSlowRead(now);
}

}  // namespace dovetail::net
