// The state that the connections of each identity share at this node.
#ifndef DOVETAIL_SRC_REDIS_IDENTITIES_H_
#define DOVETAIL_SRC_REDIS_IDENTITIES_H_

#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "absl/random/random.h"
#include "absl/time/time.h"
#include "net/io/event_loop.h"
#include "net/node.h"
#include "src/redis/backend.h"

namespace dovetail::redis {

class Identities {
 public:
  // The references must outlive it.
  Identities(net::EventLoop& loop, net::Node& node)
      : loop_(loop), node_(node) {}

  std::shared_ptr<Commons> CommonsOf(net::ClientShare& share);
  // Null if that identity has none.
  const Commons* Find(const std::string& identity) const;
  std::shared_ptr<LoopShare> NewLoopShare() const;
  size_t CountBlocked() const;
  // Forgets old cursors, and identities that have nothing left.
  void Sweep(absl::Duration uptime);

 private:
  net::EventLoop& loop_;
  net::Node& node_;
  absl::BitGen random_;
  std::map<std::string, std::shared_ptr<Commons>> commons_;
  const std::shared_ptr<int> alive_ = std::make_shared<int>();
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_IDENTITIES_H_
