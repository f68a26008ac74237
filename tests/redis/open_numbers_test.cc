#include "src/redis/open_numbers.h"

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <vector>

#include "replica/splitmix.h"

namespace dovetail::redis {
namespace {

TEST_CASE("OpenNumbers: it knows the least, in whatever order they go") {
  replica::SplitMix random(1);
  OpenNumbers numbers;
  std::vector<uint64_t> model;
  for (uint64_t step = 0; step < 20'000; ++step) {
    const bool grows = step / 500 % 2 == 0;
    if (model.empty() || random.Below(4) < (grows ? 3 : 0)) {
      numbers.Add(step);
      model.push_back(step);
    } else {
      const auto gone =
          model.begin() + static_cast<ptrdiff_t>(random.Below(model.size()));
      numbers.Erase(*gone);
      model.erase(gone);
    }
    REQUIRE(numbers.size() == model.size());
    if (!model.empty()) REQUIRE(numbers.least() == model.front());
  }
}

}  // namespace
}  // namespace dovetail::redis
