#include "src/server/system/identity_watch.h"

#include <doctest/doctest.h>

#include <atomic>
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/synchronization/notification.h"
#include "src/ca/authority.h"
#include "tests/client/scratch_folder.h"
#include "tests/net/support.h"

namespace dovetail::server {
namespace {

TEST_CASE("IdentityWatch: a disk that hangs is logged once") {
  struct Disk {
    std::atomic<int> stats = 0;
    absl::Notification responds;
  };
  const auto disk = std::make_shared<Disk>();
  const ScratchFolder folder;
  const auto authority = ca::Authority::Create(folder.path() + "/ca", "shop");
  const std::string file = authority->Issue(net::Role::kNode, "a")->file;
  net::EventLoop loop;
  std::vector<std::string> log;
  const IdentityWatch watch(
      loop, net::Trust::Open(file).value(), nullptr,
      [&](absl::string_view line) { log.emplace_back(line); },
      absl::Milliseconds(1),
      [disk](const auto&) -> net::FileWatch::Versions {
        if (++disk->stats > 1) disk->responds.WaitForNotification();
        return {{1, 1}};
      });
  int turns = 0;  // each lasts at least one period
  net::RunUntil(loop, [&] { return !log.empty() && ++turns > 10; });
  disk->responds.Notify();
  REQUIRE(log.size() == 1);
  CHECK(absl::StrContains(log.front(), file));
  CHECK(absl::StrContains(log.front(), "its disk does not respond"));
}

}  // namespace
}  // namespace dovetail::server
