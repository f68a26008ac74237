// What C++ leaves to the architecture, and the build sets as on x86-64. These
// tests matter in `./dev test --arm64`.
#include <doctest/doctest.h>

namespace dovetail::crdt {
namespace {

// Otherwise KEYS [a-é]* matches other keys on an arm64 node than on its peers.
TEST_CASE("Architecture: char is signed") {
  const char first_byte_of_e_acute = '\xc3';
  CHECK(first_byte_of_e_acute < 'a');
}

// Otherwise weighted scores and estimates differ in their last bit.
TEST_CASE("Architecture: a product is rounded before it is added") {
  const volatile double tenth = 0.1;  // or the compiler computes the result
  const double difference = tenth * 10 - 1;
  CHECK(difference == 0);
}

}  // namespace
}  // namespace dovetail::crdt
