#include "net/admin/leave_homes.h"

#include <atomic>
#include <memory>
#include <utility>

namespace dovetail::net {
namespace {

// A client that is at work sends more often.
constexpr absl::Duration kQuietFor = absl::Milliseconds(100);

}  // namespace

void LeaveHomes(EventLoop& loop, Host& host, absl::Duration max,
                std::function<void()> done) {
  const auto quiet = std::make_shared<std::atomic<uint32_t>>(0);
  for (uint32_t i = 0; i < host.shards(); ++i) {
    host.Query(i, [quiet](replica::Shard& shard) {
      *quiet += shard.LeaveHomes() ? 1 : 0;
    });
  }
  loop.After(kQuietFor, [&loop, &host, quiet, max, done = std::move(done)] {
    if (*quiet == host.shards() || max <= kQuietFor) return done();
    LeaveHomes(loop, host, max - kQuietFor, done);
  });
}

}  // namespace dovetail::net
