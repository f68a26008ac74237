// A set of numbers that come in ascending order and go in any, of which only
// the least is asked for. It allocates nothing for each, as a tree would.
#ifndef DOVETAIL_SRC_REDIS_OPEN_NUMBERS_H_
#define DOVETAIL_SRC_REDIS_OPEN_NUMBERS_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <vector>

#include "crdt/check.h"

namespace dovetail::redis {

class OpenNumbers {
 public:
  // Requires: it is greater than all before.
  void Add(uint64_t number) {
    entries_.push_back({number, true});
    ++size_;
  }
  // Requires: it is there. Cost: O(log size), amortized.
  void Erase(uint64_t number) {
    const auto it =
        std::ranges::lower_bound(entries_, number, {}, &Entry::number);
    DOVETAIL_CHECK(it != entries_.end() && it->number == number && it->open);
    it->open = false;
    if (--size_ <= entries_.size() / 4) {
      std::erase_if(entries_, [](const Entry& one) { return !one.open; });
      first_ = 0;
      if (empty() && entries_.capacity() > kKeptMax) entries_.shrink_to_fit();
    } else {
      while (!entries_[first_].open) ++first_;
    }
  }

  bool empty() const { return size_ == 0; }
  size_t size() const { return size_; }
  // Requires: not empty.
  uint64_t least() const { return entries_[first_].number; }

 private:
  // Room that an idle connection keeps.
  static constexpr size_t kKeptMax = 64;

  struct Entry {
    uint64_t number = 0;
    bool open = false;
  };
  std::vector<Entry> entries_;
  size_t first_ = 0;  // that is open
  size_t size_ = 0;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_OPEN_NUMBERS_H_
