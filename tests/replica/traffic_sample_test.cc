#include "replica/measure/traffic_sample.h"

#include <algorithm>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "doctest/doctest.h"

namespace dovetail::replica {
namespace {

struct SampledLoad {
  // Every `period`-th request is for `hot`, and all other keys are distinct.
  void Run(int seconds, int rate, const std::string& hot, int period = 5) {
    for (int i = 0; i < seconds * rate; ++i) {
      now += absl::Seconds(1) / rate;
      if (!sample.IsDue()) continue;
      ++taken;
      sample.Add({"client/web", "b", i % period == 0 ? hot : absl::StrCat(i),
                  PartitionId{3}, i % 2 == 0},
                 now);
      REQUIRE(sample.size() <= TrafficSample::kKeptMax);
    }
  }
  TrafficRow First(TrafficRow::Kind kind) {
    const std::vector<TrafficRow> rows = sample.Busiest(now);
    const auto found = std::ranges::find(rows, kind, &TrafficRow::kind);
    REQUIRE(found != rows.end());
    return *found;
  }

  TrafficSample sample{1};
  absl::Duration now;
  int taken = 0;
};

TEST_CASE(
    "Traffic: a key with a fifth of the requests stands out at any rate") {
  for (const int rate : {50, 1'000, 200'000}) {
    for (const int period : {4, 5}) {  // neither may fall in step with the gaps
      CAPTURE(rate);
      SampledLoad load;
      load.Run(12, rate, "hot", period);
      const TrafficRow key = load.First(TrafficRow::Kind::kKey);
      CHECK(key.key == "hot");
      CHECK(key.requests() ==
            doctest::Approx(1.0 * rate / period).epsilon(0.2));
      const TrafficRow bucket = load.First(TrafficRow::Kind::kBucket);
      CHECK(bucket.writes == doctest::Approx(rate / 2.0).epsilon(0.2));
      CHECK(load.First(TrafficRow::Kind::kPartition).name == "3");
      CHECK(load.First(TrafficRow::Kind::kIdentity).name == "client/web");
      CHECK(load.taken < 12 * 500);
    }
  }
}

TEST_CASE("Traffic: it follows the load, and forgets an idle time") {
  SampledLoad load;
  load.Run(20, 100'000, "old");
  load.Run(6, 100'000, "new");
  CHECK(load.First(TrafficRow::Kind::kKey).key == "new");
  load.now += 2 * TrafficSample::kWindow;
  CHECK(load.sample.Busiest(load.now).empty());
  load.Run(5, 20, std::string(4000, 'k'));
  CHECK(load.First(TrafficRow::Kind::kKey).key ==
        std::string(kTrafficKeyBytesMax, 'k'));
}

}  // namespace
}  // namespace dovetail::replica
