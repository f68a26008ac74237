#include "src/c/options.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::c_interface {
namespace {

absl::StatusOr<Level> LevelOf(int level) {
  if (level > 0) return Level::Count(static_cast<uint32_t>(level));
  const Level named[] = {{},
                         Level::Quorum(),
                         Level::All(),
                         Level::LocalOne(),
                         Level::LocalQuorum(),
                         Level::EachQuorum()};
  if (level >= DOVETAIL_EACH_QUORUM) return named[-level];
  return absl::InvalidArgumentError(
      absl::StrCat(level, " is not a valid consistency level"));
}

}  // namespace

// The wire format has 32 bits, or 49 days.
absl::Duration TimeoutOf(uint64_t ms) {
  return absl::Milliseconds(std::min<uint64_t>(ms, UINT32_MAX));
}

absl::StatusOr<WriteOptions> WriteOptionsOf(const dovetail_options* given) {
  WriteOptions options;
  if (given == nullptr) return options;
  DOVETAIL_ASSIGN_OR_RETURN(options.r, LevelOf(given->r));
  DOVETAIL_ASSIGN_OR_RETURN(options.w, LevelOf(given->w));
  if (given->quorums < 0 || given->quorums > DOVETAIL_STRICT)
    return absl::InvalidArgumentError("`quorums` is not valid");
  if (given->durability < 0 || given->durability > DOVETAIL_FSYNC)
    return absl::InvalidArgumentError("`durability` is not valid");
  static_assert(DOVETAIL_STRICT == static_cast<int>(Quorums::kStrict));
  options.quorums = static_cast<Quorums>(given->quorums);
  if (given->durability != 0)
    options.durability = given->durability == DOVETAIL_WAL ? Durability::kWal
                                                           : Durability::kFsync;
  options.timeout = TimeoutOf(given->timeout_ms);
  options.ttl = absl::Milliseconds(given->ttl_ms);
  return options;
}

absl::StatusOr<ReadOptions> ReadOptionsOf(const dovetail_options* given) {
  DOVETAIL_ASSIGN_OR_RETURN(const WriteOptions all, WriteOptionsOf(given));
  return ReadOptions{all.r, all.timeout, given != nullptr && given->want_token,
                     all.quorums};
}

}  // namespace dovetail::c_interface
