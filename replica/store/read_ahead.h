// Reads key ranges into the page cache, so that a shard can scan them without
// waiting. A value that can run on any thread.
#ifndef DOVETAIL_REPLICA_STORE_READ_AHEAD_H_
#define DOVETAIL_REPLICA_STORE_READ_AHEAD_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/strings/string_view.h"
#include "replica/store/keys.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

struct ReadAhead {
  Family family = Family::kRows;
  std::vector<KeyRange> ranges = {};
  // For all ranges together.
  size_t rows_max = SIZE_MAX;
  size_t bytes_max = 64 << 20;  // more could be evicted before its use

  // False after an error, which the shard meets again and reports.
  bool operator()(Storage& storage) const {
    const auto view = storage.View(ReadMode::kBackground);
    size_t rows = 0;
    size_t bytes = 0;
    bool more = true;
    const auto count = [&](absl::string_view, absl::string_view value) {
      bytes += value.size();
      return more = ++rows < rows_max && bytes < bytes_max;
    };
    for (size_t i = 0; more && i < ranges.size(); ++i) {
      if (!view->Scan(family, ranges[i].begin, ranges[i].end, count).ok())
        return false;
    }
    return true;
  }
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_READ_AHEAD_H_
