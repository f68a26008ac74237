// One answer from each shard, gathered on the loop's thread.
#ifndef DOVETAIL_NET_HOST_SHARD_ANSWERS_H_
#define DOVETAIL_NET_HOST_SHARD_ANSWERS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <utility>
#include <vector>

#include "net/host/host.h"
#include "net/io/event_loop.h"
#include "replica/shard/shard.h"

namespace dovetail::net {

class ShardAnswers {
 public:
  explicit ShardAnswers(EventLoop& loop) : loop_(loop) {}

  // Asks the first `shards` of `host`. `done` may hold KJ objects: it lives and
  // dies on the loop's thread.
  template <class T>
  void Gather(Host& host, uint32_t shards,
              std::function<T(replica::Shard&)> read,
              std::function<void(std::vector<T>)> done) {
    const auto gathering = std::make_shared<Gathering<T>>();
    gathering->parts.resize(shards);
    gathering->missing = shards;
    gathering->done = std::move(done);
    const uint64_t id = next_++;
    (*waiting_)[id] = gathering;
    // Shard threads get the number alone, so that none of them ever holds the
    // last reference.
    const std::weak_ptr<Waiting> weak = waiting_;
    for (uint32_t i = 0; i < shards; ++i) {
      host.Query(i, [&loop = loop_, weak, id, i, read](replica::Shard& shard) {
        auto part = std::make_shared<T>(read(shard));
        loop.Post([weak, id, i, part] { Take<T>(weak, id, i, *part); });
      });
    }
  }

  // Nobody waits any more.
  void Stop() { waiting_->clear(); }

 private:
  using Waiting = std::map<uint64_t, std::shared_ptr<void>>;  // Gathering<T>
  template <class T>
  struct Gathering {
    std::vector<T> parts;
    size_t missing = 0;
    std::function<void(std::vector<T>)> done;
  };

  template <class T>
  static void Take(const std::weak_ptr<Waiting>& weak, uint64_t id, uint32_t i,
                   T& part) {
    const auto all = weak.lock();
    if (all == nullptr) return;
    const auto it = all->find(id);
    if (it == all->end()) return;                       // stopped
    const std::shared_ptr<void> complete = it->second;  // outlives the entry
    auto& gathering = *static_cast<Gathering<T>*>(complete.get());
    gathering.parts[i] = std::move(part);
    if (--gathering.missing > 0) return;
    all->erase(it);
    gathering.done(std::move(gathering.parts));
  }

  EventLoop& loop_;
  uint64_t next_ = 0;
  const std::shared_ptr<Waiting> waiting_ = std::make_shared<Waiting>();
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_SHARD_ANSWERS_H_
