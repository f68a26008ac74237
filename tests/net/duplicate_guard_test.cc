// Telling a copied volume from a node that has moved.
#include "net/peer/duplicate_guard.h"

#include <doctest/doctest.h>

#include <cstdint>
#include <memory>

#include "absl/status/status.h"
#include "absl/strings/match.h"

namespace dovetail::net {
namespace {

TEST_CASE("Duplicates: only a copy beside its live original stays refused") {
  const struct {
    const char* address;
    uint64_t disk;
    bool original_lives;
    bool is_copy;
  } cases[] = {{"new", 5, true, true},
               {"old", 5, true, true},
               {"new", 5, false, false},
               {"old", 5, false, false},
               {"new", 6, true, false}};
  for (const auto& it : cases) {
    CAPTURE(&it - cases);
    EventLoop loop;
    Peer original;
    original.incoming = std::make_shared<PeerConnection>(
        loop, Channel(Socket(loop.context())), 1);
    original.incoming_incarnation = crdt::ActorId{1};
    original.peer_address = "old";
    original.disk = 5;
    original.stats.up = true;
    PeerHello second;
    second.incarnation = crdt::ActorId{2};
    second.peer_address = it.address;
    second.nonce = it.disk;
    DuplicateGuard guard;
    CHECK_FALSE(guard.Check(second, &original, 10).ok());
    original.heard_at = it.original_lives ? 12 : 10;
    guard.Observe(original);
    original.incoming.reset();
    const absl::Status later = guard.Check(second, &original, 20);
    CHECK(later.ok() == !it.is_copy);
    CHECK(absl::StartsWith(later.message(), kSeenBesideOriginal) == it.is_copy);
    CHECK(guard.Recent(21).empty() == !it.is_copy);
    CHECK(guard.Recent(100).empty());
  }
}

}  // namespace
}  // namespace dovetail::net
