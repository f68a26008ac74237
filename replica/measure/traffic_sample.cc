#include "replica/measure/traffic_sample.h"

#include <algorithm>
#include <functional>
#include <map>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"

namespace dovetail::replica {
namespace {

// A key with 1% of the requests is then seen about 25 times in a window.
constexpr uint64_t kSamplesPerSecond = 256;

}  // namespace

void TrafficSample::Add(const Request& request, absl::Duration now) {
  kept_.push_back({std::string(request.identity), std::string(request.bucket),
                   std::string(request.key.substr(0, kTrafficKeyBytesMax)),
                   request.partition, request.writes, gap_, now});
  Forget(now);
  const absl::Duration elapsed = now - adjusted_at_;
  if (++taken_ == kSamplesPerSecond || elapsed >= absl::Seconds(1)) {
    // A burst must not make it blind for long, so the gap grows in steps.
    const double seconds = std::max(absl::ToDoubleSeconds(elapsed), 0.25);
    const double rate =
        static_cast<double>(std::exchange(taken_, 0) * gap_) / seconds;
    gap_ =
        std::max<uint64_t>(1, static_cast<uint64_t>(rate) / kSamplesPerSecond);
    adjusted_at_ = now;
  }
  DrawNext();
}

// At random, so that it does not fall in step with a load that repeats.
void TrafficSample::DrawNext() {
  until_next_ = 1 + random_.Below(2 * gap_ - 1);
}

void TrafficSample::Forget(absl::Duration now) {
  while (!kept_.empty() &&
         (kept_.size() > kKeptMax || now - kept_.front().at > kWindow))
    kept_.pop_front();
}

std::vector<TrafficRow> TrafficSample::Busiest(absl::Duration now) {
  using Kind = TrafficRow::Kind;
  Forget(now);
  // The load has dropped, and the next sample would be long in coming.
  if (now - adjusted_at_ > absl::Seconds(2)) {
    gap_ = 1;
    DrawNext();
  }
  if (kept_.empty()) return {};
  // A load that has just begun shows at its full rate.
  const double seconds =
      std::max(1.0, absl::ToDoubleSeconds(now - kept_.front().at));
  std::map<std::tuple<Kind, std::string, std::string>, TrafficRow> sums;
  for (const Kept& it : kept_) {
    const auto count = [&](Kind kind, const std::string& name,
                           const std::string& key) {
      TrafficRow& row =
          sums.try_emplace({kind, name, key}, TrafficRow{kind, name, key})
              .first->second;
      (it.writes ? row.writes : row.reads) +=
          static_cast<double>(it.weight) / seconds;
    };
    count(Kind::kBucket, it.bucket, "");
    count(Kind::kIdentity, it.identity, "");
    if (it.key.empty()) continue;
    count(Kind::kKey, it.bucket, it.key);
    count(Kind::kPartition, absl::StrCat(Index(it.partition)), "");
  }
  std::vector<TrafficRow> rows;
  for (auto at = sums.begin(); at != sums.end();) {
    const size_t first = rows.size();
    for (const Kind kind = at->second.kind;
         at != sums.end() && at->second.kind == kind; ++at)
      rows.push_back(std::move(at->second));
    std::ranges::stable_sort(rows.begin() + static_cast<std::ptrdiff_t>(first),
                             rows.end(), std::greater(), &TrafficRow::requests);
    rows.resize(std::min(rows.size(), first + kTrafficRowsMax));
  }
  return rows;
}

}  // namespace dovetail::replica
