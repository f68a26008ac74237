#include "net/io/file_watch.h"

#include <doctest/doctest.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <vector>

#include "absl/synchronization/notification.h"
#include "tests/net/support.h"

namespace dovetail::net {
namespace {

// The next poll waited for the last, so certificates expired without a warning.
TEST_CASE("FileWatch: a disk that hangs is reported, and polled only once") {
  using Files = FileWatch::Files;
  struct Disk {
    std::atomic<int> stats = 0;
    absl::Notification responds;
  };
  const auto disk = std::make_shared<Disk>();
  EventLoop loop;
  std::vector<Files> polls;
  const FileWatch watch(
      loop, {"file"}, absl::Milliseconds(1),
      [&](Files files) { polls.push_back(files); },
      [disk](const auto&) -> FileWatch::Versions {
        if (++disk->stats == 1) return {{1, 1}};
        disk->responds.WaitForNotification();
        return {{1, 2}};
      });
  RunUntil(loop, [&] { return polls.size() >= 10 && disk->stats > 1; });
  CHECK(polls == std::vector(polls.size(), Files::kStalled));
  CHECK(disk->stats == 2);
  disk->responds.Notify();
  RunUntil(loop,
           [&] { return std::ranges::count(polls, Files::kUnchanged) > 0; });
  CHECK(std::ranges::count(polls, Files::kChanged) == 1);
}

}  // namespace
}  // namespace dovetail::net
