// Items that wait for events, and behind earlier items that share a key with
// them. Not thread-safe.
#ifndef DOVETAIL_NET_HOST_ORDERED_WAITS_H_
#define DOVETAIL_NET_HOST_ORDERED_WAITS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/function_ref.h"

namespace dovetail::net {

using OrderKeys = absl::InlinedVector<size_t, 2>;  // without duplicates

template <class T>
class OrderedWaits {
 public:
  bool HasAnyOf(const OrderKeys& keys) const {
    return std::ranges::any_of(
        keys, [this](size_t key) { return lines_.contains(key); });
  }
  // Returns its id. Requires: `events` > 0, or HasAnyOf(keys).
  uint64_t Add(T item, OrderKeys keys, int events) {
    const uint64_t id = next_id_++;
    for (const size_t key : keys) {
      std::list<uint64_t>& line = lines_[key];
      events += line.empty() ? 0 : 1;
      line.push_back(id);
    }
    entries_.emplace(id, Entry{std::move(item), std::move(keys), events});
    return id;
  }

  // One of its events has happened. Passes all that may go now to `release`, in
  // order. The item may have been released already.
  void Signal(uint64_t id, absl::FunctionRef<void(T)> release) {
    absl::InlinedVector<uint64_t, 4> signalled = {id};
    for (size_t i = 0; i < signalled.size(); ++i) {
      const auto entry = entries_.find(signalled[i]);
      if (entry == entries_.end() || --entry->second.waits > 0) continue;
      for (const size_t key : entry->second.keys) {
        const auto line = lines_.find(key);
        line->second.pop_front();
        if (line->second.empty()) {
          lines_.erase(line);
        } else {
          signalled.push_back(line->second.front());
        }
      }
      release(std::move(entries_.extract(entry).mapped().item));
    }
  }
  // Without waiting for its events. Requires: !empty().
  void ReleaseOldest(absl::FunctionRef<void(T)> release) {
    entries_.begin()->second.waits = 1;
    Signal(entries_.begin()->first, release);
  }

  bool empty() const { return entries_.empty(); }
  size_t size() const { return entries_.size(); }

 private:
  struct Entry {
    T item;
    OrderKeys keys;
    int waits;  // events, and lines in which it is not the first
  };
  std::map<uint64_t, Entry> entries_;
  absl::flat_hash_map<size_t, std::list<uint64_t>> lines_;
  uint64_t next_id_ = 0;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_ORDERED_WAITS_H_
