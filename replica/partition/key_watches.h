// The keys of one partition that somebody wants to know the next change of: for
// WATCH, and for commands that wait. A change ends the watch, so a key that is
// not here counts as changed, and the table may forget whatever it likes.
#ifndef DOVETAIL_REPLICA_PARTITION_KEY_WATCHES_H_
#define DOVETAIL_REPLICA_PARTITION_KEY_WATCHES_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <vector>

#include "absl/strings/string_view.h"

namespace dovetail::replica {

class KeyWatches {
 public:
  // Beyond `keys_max` the one that was asked for longest ago is forgotten.
  explicit KeyWatches(size_t keys_max) : keys_max_(keys_max) {}

  // Stands for a key. Two that have the same one change together.
  static uint64_t PrintOf(absl::string_view bucket, absl::string_view key);

  // The number of the watch on it, which is `now` if that begins. Requires:
  // `now` is greater with each call.
  uint64_t Watch(uint64_t print, uint64_t now);
  void OnChange(absl::string_view bucket, absl::string_view key);

  // So many more, or fewer, wait for its next change.
  void Await(uint64_t print) { ++awaited_[print]; }
  void EndAwait(uint64_t print);
  // Those that are awaited and have changed since the last call, some twice.
  std::vector<uint64_t> TakeChanged() { return std::exchange(changed_, {}); }

 private:
  struct Times {
    uint64_t begun = 0;
    uint64_t asked = 0;
  };

  const size_t keys_max_;
  std::map<uint64_t, Times> watches_;
  std::map<uint64_t, uint64_t> by_asked_;  // to prints
  std::map<uint64_t, size_t> awaited_;
  std::vector<uint64_t> changed_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_KEY_WATCHES_H_
