#include "replica/partition/key_watches.h"

#include "absl/strings/str_cat.h"
#include "replica/hash.h"

namespace dovetail::replica {

uint64_t KeyWatches::PrintOf(absl::string_view bucket, absl::string_view key) {
  return HashBytes(absl::StrCat(bucket, "/", key)).low;
}

uint64_t KeyWatches::Watch(uint64_t print, uint64_t now) {
  Times& times = watches_.try_emplace(print, Times{now, now}).first->second;
  by_asked_.erase(std::exchange(times.asked, now));
  by_asked_.emplace(now, print);
  const uint64_t begun = times.begun;
  if (watches_.size() > keys_max_) {
    watches_.erase(by_asked_.extract(by_asked_.begin()).mapped());
  }
  return begun;
}

void KeyWatches::OnChange(absl::string_view bucket, absl::string_view key) {
  if ((watches_.empty() && awaited_.empty()) || !IsRedisBucket(bucket)) return;
  const uint64_t print = PrintOf(bucket, key);
  if (const auto watch = watches_.extract(print)) {
    by_asked_.erase(watch.mapped().asked);
  }
  if (awaited_.contains(print) &&
      (changed_.empty() || changed_.back() != print)) {
    changed_.push_back(print);
  }
}

void KeyWatches::EndAwait(uint64_t print) {
  const auto found = awaited_.find(print);
  if (found != awaited_.end() && --found->second == 0) awaited_.erase(found);
}

}  // namespace dovetail::replica
