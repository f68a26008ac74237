#include "replica/measure/transfer_pace.h"

#include <algorithm>
#include <utility>

#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

// Where there is no limit: more than a disk or a network gives.
constexpr double kUnlimited = 1e9;
constexpr double kFaster = 1.5;
constexpr double kSlower = 0.5;
// Of what is usual, a new look counts for so much.
constexpr int kUsualShare = 8;
// Requests do not notice a transfer while their 99th percentile is below the
// floor, or below the factor times the usual one.
constexpr absl::Duration kUnnoticedFloor = absl::Milliseconds(1);
constexpr double kUnnoticedFactor = 1.25;
// Nothing could have moved for so long, and did not: a rest. Long enough for a
// partition that begins when another is done, which waits for a round of
// maintenance.
constexpr absl::Duration kRest = absl::Seconds(3);
// At the minimum, as much as has moved so far takes this long.
constexpr double kSecondsForAsMuchAgain = 6 * 3600;
constexpr absl::Duration kLongRest = absl::Minutes(10);

}  // namespace

TransferPace::TransferPace(const ShardOptions& options, uint32_t shards)
    : options_(options),
      most_(static_cast<double>(options.transfer_bytes_per_second) / shards),
      least_at_first_(std::min(
          most_ > 0 ? most_ : kUnlimited,
          static_cast<double>(options.transfer_bytes_per_second_min) / shards)),
      least_(least_at_first_),
      rate_(most_) {}

bool TransferPace::TooSlow(const RequestTimes& times) const {
  if (times.requests == 0 || times.p99 <= options_.transfer_yield_floor) {
    return false;
  }
  return !usual_ || times.p99 > *usual_ * options_.transfer_yield_factor;
}

bool TransferPace::HasSpareCapacity(const RequestTimes& times) const {
  return options_.transfer_uses_spare_capacity &&
         (times.requests == 0 || times.p99 <= kUnnoticedFloor ||
          (usual_ && times.p99 <= *usual_ * kUnnoticedFactor));
}

double TransferPace::Ceiling() const {
  return most_ > 0 && !has_spare_ ? most_ : std::max(most_, kUnlimited);
}

void TransferPace::OnRequestTimes(const RequestTimes& times) {
  if (options_.transfer_yield_floor == absl::InfiniteDuration()) return;
  if (!std::exchange(measured_, true)) rate_ = Ceiling();
  const bool moved = std::exchange(moved_, false);
  has_requests_ = times.requests > 0;
  // A look without a transfer says nothing about what one would cost.
  if (moved) has_spare_ = HasSpareCapacity(times);
  const double most = Ceiling();
  rate_ = std::min(rate_, most);
  const bool slow = TooSlow(times);
  if (times.requests > 0 && (!moved || rate_ == least_)) {
    usual_ = usual_ ? *usual_ + (times.p99 - *usual_) / kUsualShare : times.p99;
  }
  if (moved) felt_ = slow;
  if (moved && slow) {
    DOVETAIL_MARK("pace: transfers yield to requests");
    ++yields_;
    rate_ = std::max(least_, rate_ * kSlower);
  } else if (!slow && !felt_) {
    rate_ = is_unthrottled() ? most : std::min(most, rate_ * kFaster);
  }
}

void TransferPace::Moved(size_t rows, size_t bytes, absl::Duration now) {
  if (moving_ != nullptr && most_ > 0) {
    most_ = static_cast<double>(options_.transfer_bytes_per_second) /
            moving_->Among(shard_, now);
    rate_ = measured_ ? std::min(rate_, Ceiling()) : most_;
  }
  const absl::Duration waits = free_at() - now;
  debt_ =
      waits > absl::ZeroDuration() ? absl::ToDoubleSeconds(waits) * rate_ : 0;
  const auto cost = static_cast<double>(std::max(bytes, rows * kRowBytesMin));
  moved_in_all_ = cost + (-waits > kLongRest ? 0 : moved_in_all_);
  least_ =
      std::max(least_at_first_, std::min(moved_in_all_ / kSecondsForAsMuchAgain,
                                         (most_ > 0 ? most_ : kUnlimited) / 4));
  if (measured_) rate_ = std::max(rate_, least_);
  if (measured_ && -waits > kRest) {
    rate_ = least_;
    felt_ = false;
  }
  debt_ += cost;
  moved_at_ = now;
  moved_ = true;
}

absl::Duration TransferPace::free_at() const {
  if (rate_ == 0 || debt_ == 0) return moved_at_;
  return moved_at_ + absl::Seconds(debt_ / rate_);
}

}  // namespace dovetail::replica
