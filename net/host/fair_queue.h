// What waits for one thread, by who sent it: how does one who sends ten
// thousand at once not make all others wait for them?
//
// Each source has a line of its own, in order. The next to be taken is the
// first of the line that has been given least, counted in operations, so a
// batch of a hundred is a hundred (start-time fair queueing: Goyal, Vin, Cheng
// 1996, of which deficit round robin is an approximation). A source that comes
// anew begins where the others are: it is owed nothing for the time in which it
// wanted nothing.
//
// A line with several items gives a *run* of them at a time: they lie together
// in memory, and their answers leave in one write. A run stands where its last
// item would, so a single item does not wait for the runs of all others.
//
// A client with several connections has as many lines, and with all of them
// together what one with a single line has: each of its operations counts as
// many times as it has lines that want something.
//
// What was taken is in flight until End says that it is over. A source with its
// share of in_flight_max in flight gets no turn until some of that is over: for
// what one is served at once, all who come next wait, at this node and at those
// that take part. The share is what there is, divided by those that want or
// have something, each client once.
//
// When there is little room left, it is for those who have little in here: a
// client may hold up to kShare times what is free. So one alone gets nearly
// everything, and however many are greedy, who comes next finds room.
//
// Not safe for use from several threads. Cost: O(log sources).
#ifndef DOVETAIL_NET_HOST_FAIR_QUEUE_H_
#define DOVETAIL_NET_HOST_FAIR_QUEUE_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <limits>
#include <set>
#include <utility>

#include "absl/container/node_hash_map.h"
#include "crdt/check.h"

namespace dovetail::net {

// The line of one of a client's connections.
constexpr uint64_t SourceOf(uint32_t client, uint32_t connection) {
  return uint64_t{connection} << 32 | client;
}
constexpr uint32_t ClientOf(uint64_t source) {
  return static_cast<uint32_t>(source);
}

template <class T>
class FairQueue {
 public:
  // `in_flight_max`: in operations; one more item than that may be in flight,
  // however large it is. `run`: in operations, at least 1.
  FairQueue(size_t items_max, size_t bytes_max,
            uint64_t in_flight_max = std::numeric_limits<uint64_t>::max(),
            uint64_t run = 1)
      : items_max_(items_max),
        bytes_max_(bytes_max),
        in_flight_max_(in_flight_max),
        run_(run) {}

  // False, and `item` is as it was: there is no room for it. `cost`: in
  // operations, at least 1.
  bool TryPush(uint64_t source, T& item, size_t bytes, uint64_t cost) {
    DOVETAIL_CHECK(cost > 0);
    const auto known = clients_.find(ClientOf(source));
    const Client has = known == clients_.end() ? Client() : known->second;
    if (size_ >= items_max_ || bytes_ + bytes > bytes_max_ ||
        has.items >= kShare * (items_max_ - size_) ||
        has.bytes > kShare * (bytes_max_ - bytes_ - bytes)) {
      return false;
    }
    Line& line = lines_[source];
    Client& client = clients_[ClientOf(source)];
    if (line.idle()) {
      ++busy_;
      ++client.busy;
    }
    line.client = &client;
    line.items.push_back({std::move(item), bytes, cost});
    ++client.items;
    client.bytes += bytes;
    ++size_;
    bytes_ += bytes;
    StandInOrder(source, line);
    Forget();
    return true;
  }

  // Whether anything may be taken now. If not, End may change that.
  bool CanPop() {
    // Who came since has made the shares smaller.
    while (!order_.empty()) {
      Line& first = lines_.at(order_.begin()->source);
      if (first.in_flight < ShareOf(first)) return true;
      first.in_order = false;
      order_.erase(order_.begin());
    }
    return false;
  }
  // Of what Pop would give. Requires: CanPop().
  uint64_t next_cost() const {
    return lines_.at(order_.begin()->source).items.front().cost;
  }
  // Requires: CanPop().
  T Pop() {
    DOVETAIL_CHECK(CanPop());
    const Place place = *order_.begin();
    Line& line = lines_.at(place.source);
    Item item = std::move(line.items.front());
    line.items.pop_front();
    --line.client->items;
    line.client->bytes -= item.bytes;
    --size_;
    bytes_ -= item.bytes;
    given_ = std::max(given_, place.given);
    line.given += item.cost * line.client->busy;
    line.in_flight += item.cost;
    if (line.items.empty() || line.given > place.until) {
      order_.erase(order_.begin());
      line.in_order = false;
      StandInOrder(place.source, line);
    }
    return std::move(item.value);
  }
  // An item of that source and cost that was taken is over.
  void End(uint64_t source, uint64_t cost) {
    Line& line = lines_.at(source);
    DOVETAIL_CHECK(line.in_flight >= cost);
    line.in_flight -= cost;
    if (line.idle()) {
      --busy_;
      if (--line.client->busy == 0) clients_.erase(ClientOf(source));
    }
    StandInOrder(source, line);
  }

  // No client's share is above `operations` from now on.
  void LimitShares(uint64_t operations) { share_max_ = operations; }

  // Nothing waits. Something may be in flight.
  bool empty() const { return size_ == 0; }
  size_t size() const { return size_; }
  size_t bytes() const { return bytes_; }
  // That have something in here or in flight.
  size_t sources() const { return busy_; }

 private:
  static constexpr size_t kShare = 8;

  struct Item {
    T value;
    size_t bytes = 0;
    uint64_t cost = 1;
  };
  // Of one that has something in here or in flight, all its lines together.
  struct Client {
    size_t busy = 0;  // lines
    size_t items = 0;
    size_t bytes = 0;
  };
  struct Line {
    std::deque<Item> items;
    Client* client = nullptr;  // while it is not idle
    uint64_t given =
        0;  // in operations that were taken, times its client's lines
    uint64_t in_flight = 0;  // of these, those that are not over
    bool in_order = false;

    bool idle() const { return items.empty() && in_flight == 0; }
  };
  struct Place {
    uint64_t until = 0;    // the line keeps it until it was given more
    uint64_t arrived = 0;  // who has waited longer, among equals
    uint64_t given = 0;
    uint64_t source = 0;
    friend auto operator<=>(const Place&, const Place&) = default;
  };

  // Requires: it is not idle.
  uint64_t ShareOf(const Line& line) const {
    const uint64_t of_client =
        std::min<uint64_t>(in_flight_max_ / clients_.size(), share_max_);
    return std::max<uint64_t>(1, of_client / line.client->busy);
  }
  // If there is something in it that may be taken.
  void StandInOrder(uint64_t source, Line& line) {
    if (line.in_order || line.items.empty() ||
        line.in_flight >= ShareOf(line)) {
      return;
    }
    line.in_order = true;
    line.given = std::max(line.given, given_);
    // Beside other clients, the lines of one share a run.
    const uint64_t lines = clients_.size() == 1 ? line.client->busy : 1;
    const uint64_t run = std::min<uint64_t>(
        {run_, line.items.size(), ShareOf(line) - line.in_flight});
    order_.insert(
        {line.given + (run - 1) * lines, arrivals_++, line.given, source});
  }

  // An empty line is kept while it has been given more than others, which it
  // has yet to make up for; but only so many.
  void Forget() {
    if (lines_.size() <= 2 * busy_ + kIdleLinesMax) return;
    const auto erase = [this](bool all) {
      absl::erase_if(lines_, [&](const auto& line) {
        return line.second.idle() && (all || line.second.given <= given_);
      });
    };
    erase(/*all=*/false);
    if (lines_.size() > 2 * busy_ + kIdleLinesMax) erase(/*all=*/true);
  }
  static constexpr size_t kIdleLinesMax = 64;

  const size_t items_max_;
  const size_t bytes_max_;
  const uint64_t in_flight_max_;
  const uint64_t run_;
  uint64_t share_max_ = std::numeric_limits<uint64_t>::max();
  absl::node_hash_map<uint64_t, Line> lines_;
  absl::node_hash_map<uint32_t, Client> clients_;
  std::set<Place> order_;  // of lines of which something may be taken
  size_t busy_ = 0;        // lines that are not idle
  size_t size_ = 0;
  size_t bytes_ = 0;
  uint64_t given_ = 0;  // what the line had been given that was served last
  uint64_t arrivals_ = 0;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_FAIR_QUEUE_H_
