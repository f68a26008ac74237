// A transaction or command that spans partitions runs in parts, and a part that
// has run cannot be undone. So the limits that show in the commands themselves
// are checked before any part is sent.
#ifndef DOVETAIL_SRC_REDIS_PREFLIGHT_H_
#define DOVETAIL_SRC_REDIS_PREFLIGHT_H_

#include <cstddef>
#include <map>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "src/redis/backend.h"
#include "src/redis/split.h"

namespace dovetail::redis {

class Preflight {
 public:
  // The part of a transaction is one write, whose size is limited.
  enum class Of : uint8_t { kCommand, kTransaction };
  explicit Preflight(Of of) : of_(of) {}

  void Add(const Pieces& command, const Backend& backend);
  // It counts as a part, although it has nothing to check.
  void AddWatched(const Piece& piece) { PartOf(piece); }

  // Errors: the first limit that is exceeded. A single part is left to its
  // leaseholder, which sees the data and refuses all of it or nothing.
  absl::Status Finish(Backend& backend) const;

 private:
  struct Part {
    size_t command_bytes = 0;
    size_t written_bytes = 0;
  };

  Part& PartOf(const Piece& piece) {
    return parts_[{piece.partition, piece.call->bucket}];
  }
  absl::Status Check(Effect effect, const Piece& piece, const Backend& backend,
                     Part& part) const;

  Of of_;
  std::map<std::pair<replica::PartitionId, std::string>, Part> parts_;
  bool writes_ = false;
  absl::Status first_error_;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_PREFLIGHT_H_
