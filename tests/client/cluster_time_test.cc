#include "src/client/sessions/cluster_time.h"

#include <doctest/doctest.h>

#include "absl/time/time.h"

namespace dovetail::internal {
namespace {

const absl::Time kTrue = absl::FromUnixSeconds(1'800'000'000);
constexpr absl::Duration kRoundTrip = absl::Milliseconds(40);

// The node read its clock halfway through the round trip.
ClusterTime AfterReading(absl::Duration wall_ahead) {
  ClusterTime time;
  time.Learn(kTrue - kRoundTrip / 2, -kRoundTrip, {kTrue + wall_ahead, {}});
  return time;
}

TEST_CASE("ClusterTime: without a reading it is the local time") {
  const ClusterTime time;
  CHECK(time.NeedsReading({kTrue, {}}));
  CHECK(time.At({kTrue, {}}) == kTrue);
}

TEST_CASE("ClusterTime: only a wrong clock is corrected") {
  const absl::Duration later = absl::Seconds(30);
  CHECK(AfterReading({}).At({kTrue + later, later}) == kTrue + later);
  for (const absl::Duration ahead :
       {absl::Seconds(1), absl::Seconds(-1), absl::Hours(-400'000)}) {
    const ClusterTime time = AfterReading(ahead);
    const ClusterTime::Local now{kTrue + ahead + later, later};
    CHECK_FALSE(time.NeedsReading(now));
    CHECK(absl::AbsDuration(time.At(now) - (kTrue + later)) < kRoundTrip);
  }
}

TEST_CASE("ClusterTime: a reading ends with its age, or a jump of the clock") {
  const ClusterTime time = AfterReading({});
  const absl::Duration old = 2 * ClusterTime::kReadingLifetime;
  CHECK(time.NeedsReading({kTrue + old, old}));

  const ClusterTime::Local resumed{kTrue + absl::Seconds(5), {}};
  CHECK(time.NeedsReading(resumed));
  CHECK(time.At(resumed) == resumed.wall);

  const ClusterTime::Local set_back{kTrue - absl::Hours(1), {}};
  CHECK(time.NeedsReading(set_back));
  CHECK(time.At(set_back) > kTrue - kRoundTrip);
}

TEST_CASE("ClusterTime: one node's clock serves until a time is confirmed") {
  const absl::Time slow = kTrue - absl::Hours(1);
  ClusterTime time;
  time.Learn(kTrue + absl::Seconds(5), {}, {slow, {}}, /*confirmed=*/false);
  CHECK(time.At({slow, {}}) == kTrue + absl::Seconds(5));
  CHECK(time.NeedsReading({slow, {}}));
  time.Learn(kTrue, {}, {slow, {}});
  time.Learn(kTrue + absl::Seconds(5), {}, {slow, {}}, /*confirmed=*/false);
  CHECK(time.At({slow, {}}) == kTrue);
}

}  // namespace
}  // namespace dovetail::internal
