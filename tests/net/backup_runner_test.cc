#include "net/admin/backup_runner.h"

#include <doctest/doctest.h>

#include <future>
#include <string>
#include <vector>

#include "net/client_types.h"
#include "tests/net/support.h"

namespace dovetail::net {
namespace {

TEST_CASE("BackupRunner: a node that stops tells who waits, and waits not") {
  EventLoop loop;
  std::promise<void> disk;
  BackupRunner runner(loop, [&](const std::string& name) {
    disk.get_future().wait();
    return absl::StatusOr<BackupMade>(BackupMade{name, 1, 1});
  });
  std::vector<absl::Status> told;
  const auto tell = [&](const absl::StatusOr<BackupMade>& made) {
    told.push_back(made.status());
  };
  CHECK(runner.running().empty());
  runner.Run("one", tell);
  CHECK(runner.running() == "one");
  runner.Run("two", tell);
  REQUIRE(told.size() == 1);
  CHECK(told[0].code() == absl::StatusCode::kFailedPrecondition);
  runner.Abandon();
  REQUIRE(told.size() == 2);
  CHECK(told[1].code() == absl::StatusCode::kUnavailable);
  CHECK(MayHaveTakenEffect(told[1]));
  CHECK(runner.running() == "one");
  runner.Run("three", tell);
  REQUIRE(told.size() == 3);
  CHECK(told[2].code() == absl::StatusCode::kUnavailable);
  disk.set_value();
  RunUntil(loop, [&] { return runner.running().empty(); });
  CHECK(told.size() == 3);
}

}  // namespace
}  // namespace dovetail::net
