#include "net/host/read_monitor.h"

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
  };
  Start Begin() const { return {FileBytesReadByThread(), SteadyNow()}; }
  void End(const Start& start) {
    if (FileBytesReadByThread() != start.bytes)
      monitor_.OnFileRead(start.at, SteadyNow());
  }

  ReadMonitor& monitor_;
  std::unique_ptr<Storage> view_;
};

}  // namespace

std::unique_ptr<replica::Storage> ReadMonitor::Wrap(replica::Storage& storage) {
  return std::make_unique<TimedStorage>(*this, storage);
}

void ReadMonitor::OnFileRead(absl::Duration began, absl::Duration ended) {
  const bool slow = ended - began >= kSlowRead;
  score_ = std::clamp(score_ + (slow ? kSlowReadWeight : -1), 0, kScoreMax);
  if (slow) last_slow_seconds_ = absl::ToInt64Seconds(ended);
}

bool ReadMonitor::IsDiskSlow(absl::Duration now) const {
  return score_ >= kSlowScore &&
         absl::ToInt64Seconds(now) - last_slow_seconds_ <= kSlowForSeconds;
}

}  // namespace dovetail::net
