// What `backup rollback` finds when a node refuses its reads.
#include "src/cli/bulk/range_diff.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <vector>

#include "replica/retry_after.h"
#include "tests/client/shell.h"

namespace dovetail::cli {
namespace {

TEST_CASE("CompareRange: overload is an error, and no changed document") {
  Shell now;
  Shell then;
  for (Shell* shell : {&now, &then}) {
    const Ran ran = shell->Do(
        "exec", R"({"type":"json","verb":"write","bucket":"b","key":"k",)"
                R"("value":{"n":1}})");
    REQUIRE_MESSAGE(ran.exit == 0, ran.error);
  }
  const auto to_now = Client::Connect({now.node.address()});
  const auto to_then = Client::Connect({then.node.address()});
  REQUIRE(to_now.ok());
  REQUIRE(to_then.ok());
  Caller cluster(**to_now);
  Caller backup(**to_then);
  ExportOptions range;
  range.bucket = "b";
  std::vector<Difference> found;
  const auto compare = [&] {
    found.clear();
    return CompareRange(cluster, backup, range,
                        [&](const ObjectId&, Difference difference) {
                          found.push_back(difference);
                          return absl::OkStatus();
                        });
  };
  CHECK(compare().ok());
  CHECK(found == std::vector{Difference::kNone});

  now.node.Refuse(1, absl::ResourceExhaustedError("too large"));
  CHECK(compare().ok());
  CHECK(found == std::vector{Difference::kChanged});

  now.node.Refuse(SIZE_MAX,
                  replica::WithRetryAfter(absl::ResourceExhaustedError("busy"),
                                          absl::Milliseconds(1)));
  CHECK(absl::IsResourceExhausted(compare()));
  CHECK(found.empty());
}

}  // namespace
}  // namespace dovetail::cli
