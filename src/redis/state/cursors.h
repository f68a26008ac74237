// To clients of Redis a cursor is a number; a scan here goes on after a name.
// This remembers which is which, for one identity at one node.
#ifndef DOVETAIL_SRC_REDIS_STATE_CURSORS_H_
#define DOVETAIL_SRC_REDIS_STATE_CURSORS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <string>

#include "absl/time/time.h"

namespace dovetail::redis {

class Cursors {
 public:
  // Beyond one of them the oldest is forgotten.
  static constexpr size_t kCursorsMax = 64 << 10;
  static constexpr size_t kBytesMax = 16 << 20;
  static constexpr absl::Duration kAgeMax = absl::Minutes(10);

  // Numbers go on from one that `chance` draws, so that those of another node,
  // or of an earlier process, are not taken for these. JavaScript can count
  // them.
  explicit Cursors(uint64_t chance) : first_(1 + (chance >> 12)) {}

  uint64_t Add(std::string last, absl::Duration now);
  // As often as it is asked.
  std::optional<std::string> Find(uint64_t cursor) const;
  void ForgetOld(absl::Duration now);
  bool empty() const { return places_.empty(); }

 private:
  struct Place {
    std::string last;
    absl::Duration made;
  };

  uint64_t first_;
  std::deque<Place> places_;
  size_t bytes_ = 0;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_STATE_CURSORS_H_
