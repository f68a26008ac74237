#include "src/redis/state/cursors.h"

#include <utility>

namespace dovetail::redis {

uint64_t Cursors::Add(std::string last, absl::Duration now) {
  bytes_ += last.size();
  places_.push_back({std::move(last), now});
  ForgetOld(now);
  return first_ + places_.size() - 1;
}

std::optional<std::string> Cursors::Find(uint64_t cursor) const {
  if (cursor < first_ || cursor - first_ >= places_.size()) return std::nullopt;
  return places_[cursor - first_].last;
}

void Cursors::ForgetOld(absl::Duration now) {
  while (!places_.empty() &&
         (places_.size() > kCursorsMax || bytes_ > kBytesMax ||
          now - places_.front().made > kAgeMax)) {
    bytes_ -= places_.front().last.size();
    places_.pop_front();
    ++first_;
  }
}

}  // namespace dovetail::redis
