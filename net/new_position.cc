#include "net/new_position.h"

#include <algorithm>
#include <atomic>
#include <cstdint>
#include <random>

#include "absl/time/clock.h"

namespace dovetail::net {

std::string NewPosition(crdt::End end) {
  static std::atomic<int64_t> last_us = 0;
  const int64_t now_us = absl::ToUnixMicros(absl::Now());
  int64_t before = last_us.load();
  while (!last_us.compare_exchange_weak(before, std::max(now_us, before + 1))) {
  }
  // Drawn each time: a process that forks would share a generator with its
  // child.
  thread_local std::random_device chance;
  const uint64_t tag = uint64_t{chance()} << 32 | chance();
  return *crdt::PositionAt(
      end, "", static_cast<uint64_t>(std::max(now_us, before + 1)), tag);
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

}  // namespace dovetail::net
