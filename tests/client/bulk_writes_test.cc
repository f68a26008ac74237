#include "src/cli/json/bulk_writes.h"

#include <doctest/doctest.h>

#include <sstream>

#include "absl/status/status.h"

namespace dovetail::cli {
namespace {

// An import skips records once it has given up. If a late success undid that,
// it would go on, and never name the skipped ones.
TEST_CASE("BulkWrites: a late success does not resume what has stopped") {
  std::ostringstream printed;
  const Output output{printed, printed};
  BulkWrites writes(output, nullptr, "imported");
  const BulkWrites::Done late = writes.Begin("line 1", 1);
  for (int i = 0; i < 1000; ++i)
    writes.Begin("a line", 1)(absl::UnavailableError("no node"));
  REQUIRE_FALSE(writes.CheckIsWorthGoingOn().ok());
  late(true);
  CHECK_FALSE(writes.CheckIsWorthGoingOn().ok());
}

}  // namespace
}  // namespace dovetail::cli
