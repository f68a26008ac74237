#include "src/cli/progress.h"

#include <algorithm>

#include "absl/strings/str_format.h"
#include "absl/time/clock.h"

namespace dovetail::cli {
namespace {

constexpr absl::Duration kPeriod = absl::Milliseconds(200);

std::string Bar(double part) {
  constexpr size_t kWidth = 30;
  const auto filled = static_cast<size_t>(part * kWidth);
  return absl::StrFormat("[%s%s] %3.0f%% ", std::string(filled, '='),
                         std::string(kWidth - filled, ' '), part * 100);
}

}  // namespace

Progress::Progress(std::ostream* out) : out_(out), start_(absl::Now()) {}

bool Progress::IsDue() {
  if (out_ == nullptr) return false;
  const absl::Time now = absl::Now();
  if (now - shown_ < kPeriod) return false;
  shown_ = now;
  return true;
}

void Progress::Show(uint64_t done, std::optional<uint64_t> all,
                    absl::string_view text) {
  if (out_ == nullptr) return;
  constexpr absl::string_view kClearRest = "\x1b[K";
  *out_ << "\r";
  if (all.has_value() && *all > 0) {
    *out_ << Bar(
        std::min(1.0, static_cast<double>(done) / static_cast<double>(*all)));
  }
  *out_ << text << kClearRest << std::flush;
}

void Progress::Finish() {
  if (out_ != nullptr) *out_ << "\n" << std::flush;
  out_ = nullptr;
}

double Progress::PerSecond(uint64_t count) const {
  const double seconds = absl::ToDoubleSeconds(absl::Now() - start_);
  return seconds > 0 ? static_cast<double>(count) / seconds : 0;
}

}  // namespace dovetail::cli
