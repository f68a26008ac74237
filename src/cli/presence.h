// Tells for many objects whether the cluster has them, a listing page at a
// time. Reads confirm what the listing shows, because after disk corruption the
// key index names lost or removed objects until the scrub reaches them.
#ifndef DOVETAIL_SRC_CLI_PRESENCE_H_
#define DOVETAIL_SRC_CLI_PRESENCE_H_

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/client/client.h"

namespace dovetail::cli {

// So that a listing misses no acknowledged write, unless the user chose
// otherwise.
CallOptions WithStrictQuorum(CallOptions call);

class PresenceCheck {
 public:
  // `client` must outlive it.
  PresenceCheck(Client& client, const CallOptions& call,
                std::string prefix = "")
      : client_(client),
        call_(WithStrictQuorum(call)),
        prefix_(std::move(prefix)) {}

  // As of at most a second ago. A Redis key counts whatever its type.
  // Requires: objects are asked in ascending order, and have the prefix.
  absl::StatusOr<bool> IsPresent(const ObjectId& object);

 private:
  absl::Status ListUpTo(const ObjectId& object);
  // Reads that object and some that follow it.
  absl::Status ReadFrom(std::set<ObjectId>::const_iterator first);

  Client& client_;
  const CallOptions call_;
  const std::string prefix_;
  std::optional<ObjectId> last_asked_;
  std::optional<ObjectId> resume_after_;  // has a smaller key than that
  std::set<ObjectId> listed_;
  // The last reads. They outlive the listing, which may be stale again by the
  // time a slow disk has answered them.
  std::map<ObjectId, bool> found_;
  bool more_ = true;
  absl::Duration listed_at_;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_PRESENCE_H_
