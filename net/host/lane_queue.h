// What waits for one shard: whose turn is it?
//
//   first     answers of peers: they end what was begun here
//   then      what peers ask for requests of theirs, and this node's own; an
//             eighth of a turn is kept for it. Who is slow has a backlog of it,
//             and the others go on without waiting for that; were answers to
//             stand in it, what is begun here would wait for it
//   then      what peers sent to catch up (sync): at least one input of each
//             turn, and no more than sync_bytes of them
//   the rest  clients' requests, each source in a line of its own
//             (fair_queue.h) and with a bound on what is in flight of all;
//             an eighth of a turn is kept for them. Requests that peers pass
//             on for their clients (Message::client) are among these
//
// Of each kind in order. A backlog of minutes comes in pieces of 2,000 deltas,
// and were they to wait in line with all others, or as many share a turn as had
// come, a request that needs three turns would wait for seconds after a heal.
//
// While peers' requests are left over after a turn, no client has more than an
// eighth of what may be in flight. The cores are the limit then, and the nodes
// get of them as they have in flight: one client that is alone at two nodes
// would else take twice as much as nine that share the third.
//
// Not safe for use from several threads.
#ifndef DOVETAIL_NET_HOST_LANE_QUEUE_H_
#define DOVETAIL_NET_HOST_LANE_QUEUE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <utility>
#include <vector>

#include "net/host/fair_queue.h"

namespace dovetail::net {

template <class T>
class LaneQueue {
 public:
  struct Options {
    // Of one turn, beside sync_bytes: inputs, one of which counts as so many as
    // it costs.
    size_t turn_inputs_max = 256;
    size_t sync_bytes = 64 << 10;
    // Of clients' requests, and as much again of what peers sent.
    size_t inputs_max = 65'536;
    size_t bytes_max = 64 << 20;
    // Of clients' requests that were taken and have not ended, in operations.
    uint64_t in_flight_max = std::numeric_limits<uint64_t>::max();
  };
  enum class Kind : uint8_t { kAnswers, kRequests, kSync };

  explicit LaneQueue(const Options& options)
      : options_(options),
        clients_(options.inputs_max, options.bytes_max, options.in_flight_max,
                 std::max<uint64_t>(1, options.turn_inputs_max / kPart)) {}

  // From a peer. False, and `item` is as it was: there is no room for it.
  // `cost`: as of a client's request.
  bool TryPush(Kind kind, T& item, size_t bytes, uint64_t cost) {
    if (answers_.size() + asked_.size() + sync_.size() >= options_.inputs_max ||
        bytes_ + bytes > options_.bytes_max) {
      return false;
    }
    std::deque<Item>& line = kind == Kind::kAnswers    ? answers_
                             : kind == Kind::kRequests ? asked_
                                                       : sync_;
    line.push_back({std::move(item), bytes, cost});
    bytes_ += bytes;
    return true;
  }
  // From this node: there is always room.
  void Push(T item, size_t bytes) {
    asked_.push_back({std::move(item), bytes, 1});
    bytes_ += bytes;
  }
  // From a client; as FairQueue::TryPush.
  bool TryPushOf(uint64_t source, T& item, size_t bytes, uint64_t cost) {
    return clients_.TryPush(source, item, bytes, cost);
  }
  // Such a one, taken in some turn, has been answered.
  void EndOf(uint64_t source, uint64_t cost) { clients_.End(source, cost); }

  // Appends the inputs of a turn. A large one may take more than is left of it,
  // but nothing of what is kept for others.
  void Take(std::vector<T>& turn) {
    const uint64_t most = options_.turn_inputs_max;
    const uint64_t part = std::max<uint64_t>(1, most / kPart);
    const uint64_t for_clients =
        clients_.CanPop() ? std::min<uint64_t>(clients_.size(), part) : 0;
    const uint64_t for_asked = std::min<uint64_t>(asked_.size(), part);
    const uint64_t for_sync = sync_.empty() ? 0 : 1;
    uint64_t cost = 0;
    while (!answers_.empty() &&
           cost + for_asked + for_sync + for_clients < most) {
      cost += Pop(answers_, turn);
    }
    for (uint64_t asked = 0;
         !asked_.empty() &&
         (asked < for_asked || cost + for_sync + for_clients < most);) {
      const uint64_t its = Pop(asked_, turn);
      asked += its;
      cost += its;
    }
    HeedBacklog();
    size_t sync_bytes = 0;
    while (!sync_.empty() && sync_bytes < options_.sync_bytes &&
           (sync_bytes == 0 || cost + for_clients < most)) {
      sync_bytes += std::max<size_t>(1, sync_.front().bytes);
      cost += Pop(sync_, turn);
    }
    for (uint64_t given = 0;
         clients_.CanPop() && (given < for_clients || cost < most);) {
      const uint64_t its = clients_.next_cost();
      turn.push_back(clients_.Pop());
      given += its;
      cost += its;
    }
  }

  // Whether a turn would have any inputs.
  bool ready() {
    return !answers_.empty() || !asked_.empty() || !sync_.empty() ||
           clients_.CanPop();
  }
  bool empty() const { return size() == 0; }
  size_t size() const {
    return answers_.size() + asked_.size() + sync_.size() + clients_.size();
  }
  size_t bytes() const { return bytes_ + clients_.bytes(); }
  size_t clients() const { return clients_.size(); }

 private:
  // Of a turn, at the least, for clients and for what peers ask.
  static constexpr size_t kPart = 8;
  // For so many turns a backlog counts: it comes in waves, as peers get a core.
  static constexpr int kPressedTurns = 64;

  struct Item {
    T value;
    size_t bytes = 0;
    uint64_t cost = 1;
  };

  // After a turn has taken what it can of peers' requests.
  void HeedBacklog() {
    if (!asked_.empty()) {
      pressed_turns_ = kPressedTurns;
    } else if (pressed_turns_ > 0) {
      --pressed_turns_;
    }
    const uint64_t all = options_.in_flight_max;
    clients_.LimitShares(
        pressed_turns_ == 0 ? all : std::max<uint64_t>(kPart, all / kPart));
  }

  // Puts the first one into the turn; what it costs.
  uint64_t Pop(std::deque<Item>& from, std::vector<T>& turn) {
    Item& item = from.front();
    const uint64_t cost = item.cost;
    bytes_ -= item.bytes;
    turn.push_back(std::move(item.value));
    from.pop_front();
    return cost;
  }

  const Options options_;
  std::deque<Item> answers_;
  std::deque<Item> asked_;
  std::deque<Item> sync_;
  int pressed_turns_ = 0;
  size_t bytes_ = 0;  // of these
  FairQueue<T> clients_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_LANE_QUEUE_H_
