#include "net/new_position.h"

#include <pthread.h>

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <random>

#include "absl/time/clock.h"
#include "crdt/check.h"
#include "crdt/limits.h"

namespace dovetail::net {

namespace {

// Now, but later than any that it has returned.
uint64_t NextMicrosecond() {
  static std::atomic<int64_t> last_us = 0;
  const int64_t now_us = absl::ToUnixMicros(absl::Now());
  int64_t before = last_us.load();
  while (!last_us.compare_exchange_weak(before, std::max(now_us, before + 1))) {
  }
  return static_cast<uint64_t>(std::max(now_us, before + 1));
}

}  // namespace

std::string NewPosition(crdt::End end) {
  // Drawn each time: a process that forks would share a generator with its
  // child.
  thread_local std::random_device chance;
  const uint64_t tag = uint64_t{chance()} << 32 | chance();
  return *crdt::PositionAt(end, "", NextMicrosecond(), tag);
}

crdt::Operation NewPush(const crdt::ObjectId& list, crdt::End end,
                        absl::string_view value) {
  crdt::Operation push;
  push.object = list;
  push.fields = {{NewPosition(end), crdt::Type::kRegister}};
  push.verb = crdt::Verb::kWrite;
  push.value = std::string(value);
  push.push = end;
  return push;
}

crdt::PositionSeed NewPositionSeed(uint32_t source, absl::string_view patch) {
  // Each element that gets a position takes at least two bytes of the patch,
  // unless a move copies it.
  const auto wanted =
      static_cast<uint32_t>(std::min(patch.size(), crdt::kJsonEntriesMax) + 1);
  // The writer and its count. A lock could stay held across a fork.
  static std::atomic<uint64_t> state = 0;
  static const int registered =
      pthread_atfork(nullptr, nullptr, [] { state = 0; });
  DOVETAIL_CHECK(registered == 0);
  crdt::PositionSeed seed;
  seed.now_us = NextMicrosecond();
  uint64_t before = state.load();
  do {
    seed.writer = static_cast<uint32_t>(before >> 32);
    seed.count = static_cast<uint32_t>(before);
    if (seed.writer == 0 ||
        seed.count > crdt::PositionSeed::kCountMax - wanted) {
      seed.writer = std::max(1u, std::random_device()());
      seed.count = 0;
    }
  } while (!state.compare_exchange_weak(
      before, uint64_t{seed.writer} << 32 | (seed.count + wanted)));
  seed.writer = std::max(1u, seed.writer + source);
  return seed;
}

void SeedPositions(crdt::Operation& operation, uint32_t source) {
  if (operation.verb == crdt::Verb::kPatch && operation.positions.writer == 0)
    operation.positions = NewPositionSeed(source, operation.value);
}

}  // namespace dovetail::net
