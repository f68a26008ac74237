// Numbers in queries: their sums, and which are equal.
#include <doctest/doctest.h>

#include <string>
#include <utility>
#include <vector>

#include "crdt/json/decimal_sum.h"
#include "crdt/json/field.h"

namespace dovetail::crdt {
namespace {

TEST_CASE("json: sums of numbers are exact") {
  using Case = std::pair<std::vector<const char*>, std::string>;
  for (const auto& [numbers, sum] :
       std::vector<Case>{{{}, "0"},
                         {{"0.1", "0.2"}, "0.3"},
                         {{"1", "-1.25"}, "-0.25"},
                         {{"-999999999", "-1"}, "-1000000000"},
                         {{"1e30", "1e-10", "-1E+30"}, "0.0000000001"},
                         {{"9223372036854775807", "9223372036854775807"},
                          "18446744073709551614"},
                         {{"1.7e308", "1.7e308"}, "34" + std::string(307, '0')},
                         {{"1e-999999999", "-0", "2.50"}, "2.5"}}) {
    DecimalSum total;
    for (const char* number : numbers) total.Add(number);
    CHECK(total.ToText() == sum);
    total.Add(sum, -1);
    CHECK(total.ToText() == "0");
  }
}

TEST_CASE("json: a number that was read as a double equals the stored one") {
  const auto finds = [](const char* given, const char* stored) {
    return OrderKeyRange::EqualTo(given).Contains(OrderKeyOfScalar(stored));
  };
  CHECK(finds("0.1", "0.10000000000000001"));
  CHECK(finds("-0.3", "-0.29999999999999999"));
  CHECK(finds("6.02214076e+23", "6.0221407599999999e23"));
  CHECK(finds("1e23", "100000000000000000000000"));
  CHECK(finds("1e308", "1e308"));
  CHECK_FALSE(finds("0.1", "0.10000000000000002"));
  CHECK_FALSE(finds("0.3", "0.30000000000000004"));
  CHECK_FALSE(finds("0.10000000000000001", "0.1"));
  CHECK_FALSE(finds("9007199254740992", "9007199254740993"));
  CHECK(OrderKeyRange::EqualTo("5.0").IsOneKey());
  CHECK(OrderKeyRange::EqualTo("\"1.5\"").IsOneKey());
}

}  // namespace
}  // namespace dovetail::crdt
