// Key counts for INFO, from this node's own index. It counts only on demand, in
// slices, and rests between passes for a hundred times as long as one took.
#ifndef DOVETAIL_SRC_REDIS_KEY_COUNTER_H_
#define DOVETAIL_SRC_REDIS_KEY_COUNTER_H_

#include <cstddef>
#include <memory>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "net/io/event_loop.h"
#include "net/node.h"
#include "src/redis/backend.h"
#include "src/redis/door.h"

namespace dovetail::redis {

class KeyCounter {
 public:
  // The references must outlive it.
  KeyCounter(net::EventLoop& loop, net::Node& node, const DoorOptions& options)
      : loop_(loop), node_(node), options_(options) {}

  // As of the last pass; during the first, what it has counted so far. Scaled
  // to the whole cluster, or to this node's slots.
  KeyCounts Estimate(bool own_slots);

 private:
  struct Pass {
    int database = 0;
    std::string next_key;
    KeyCounts counts;
    absl::Duration work;
  };

  void CountSlice();
  // Counts up to `budget` index entries of the current database.
  absl::Status CountSome(Pass& pass, size_t& budget);

  net::EventLoop& loop_;
  net::Node& node_;
  const DoorOptions& options_;
  std::optional<Pass> pass_;
  std::optional<KeyCounts> counted_;
  absl::Duration next_pass_;
  const std::shared_ptr<int> alive_ = std::make_shared<int>();
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_KEY_COUNTER_H_
