// What an edge sends with a write that it made earlier, so that the write has
// the effect that it would have had online (requests/offline_write.h). It is no
// part of the write's delta, and may differ between attempts.
#ifndef DOVETAIL_REPLICA_PROTOCOL_OFFLINE_INFO_H_
#define DOVETAIL_REPLICA_PROTOCOL_OFFLINE_INFO_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "crdt/dot.h"
#include "crdt/limits.h"
#include "crdt/operation.h"
#include "crdt/token.h"

namespace dovetail::replica {

// By bucket, in milliseconds.
using DefaultTtls = std::map<std::string, uint64_t>;

// When one object of the write expires, as the device sees it. Times are in
// milliseconds since 1970.
struct Lifetime {
  static constexpr uint64_t kNever = crdt::kExpiresMsMax;

  uint32_t operation = 0;  // the index of one that names the object
  // The edge added that operation, because the write seemed to create an object
  // in a bucket with a default TTL. The coordinator may overrule it.
  bool is_default = false;
  uint64_t before_ms = 0;  // 0: the write creates or replaces the object
  uint64_t after_ms = kNever;
  uint64_t final_ms = kNever;  // after all the writes that are pending

  // The time that the object had on the device before the write; 0: none.
  uint64_t known_ms() const { return before_ms == kNever ? 0 : before_ms; }
  bool HasPassed(uint64_t now_ms) const {
    return (before_ms != 0 && before_ms <= now_ms) || after_ms <= now_ms ||
           final_ms <= now_ms;
  }
  friend bool operator==(const Lifetime&, const Lifetime&) = default;
};

// The values that a write's expiry times apply to, as far as the device knows
// them (edge/resend.h).
struct ExpiringValues {
  static constexpr size_t kBytesMax = 256 << 10;  // encoded

  std::map<crdt::ObjectId, crdt::ObservedToken> tokens = {};

  // Grammar: docs/formats.md, "offline write". Omits tokens beyond kBytesMax.
  std::string Encode() const;
  // Errors: InvalidArgument.
  static absl::StatusOr<ExpiringValues> Decode(absl::string_view bytes);
};

struct OfflineInfo {
  std::vector<Lifetime> lifetimes = {};  // at most one for each object
  // It was refused for a limit before. The size of values that later writes
  // have replaced since no longer matters; only the coordinator can tell.
  bool was_refused = false;
  // The first events of earlier writes that the coordinator must have applied
  // (edge/upload_order.h). Not in Encode(), which is stored.
  std::vector<crdt::Dot> predecessors = {};
  static constexpr size_t kPredecessorsPerOperationMax = 3;
  // Set if the cluster has lost the write, and may have later ones. Not in
  // Encode() either.
  std::optional<ExpiringValues> resent = {};

  // Grammar: docs/formats.md, "offline write".
  std::string Encode() const;
  // Errors: InvalidArgument, also if it does not fit `operations`.
  static absl::StatusOr<OfflineInfo> Decode(
      absl::string_view bytes, absl::Span<const crdt::Operation> operations);
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PROTOCOL_OFFLINE_INFO_H_
