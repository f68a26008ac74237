// A follower (follower.h) that holds nothing, and is told the names of the
// objects that change. Its cursor is bytes that work at any node, and in any
// process. Where it has none, or no journal reaches, it is told all names.
//
// Grammar: docs/formats.md, "Following changes".
#ifndef DOVETAIL_REPLICA_FOLLOW_NAME_WATCH_H_
#define DOVETAIL_REPLICA_FOLLOW_NAME_WATCH_H_

#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "replica/causality/session_token.h"
#include "replica/follow/follower.h"

namespace dovetail::replica {

class NameWatch {
 public:
  struct News {
    std::vector<crdt::ObjectId> objects;
    // What a read has to have seen to show these.
    std::vector<SessionToken> seen;
    bool missed = false;  // changes that cannot be told any more
    bool level = false;   // all up to the start or the last gap has been told
    absl::Status refusal;
  };

  // kSkipped: instead of all names, it is told `missed` with the tokens of
  // those partitions, and finds out by itself what is there.
  enum class Existing : uint8_t { kNamed, kSkipped };

  NameWatch(Subscription subscription, uint32_t partitions,
            const FollowerOptions& options,
            Existing existing = Existing::kNamed);
  // Before anything else. Errors: InvalidArgument (no cursor, or that of other
  // keys or another cluster).
  absl::Status Resume(absl::string_view cursor);
  // All news that were returned so far lie before it.
  std::string Cursor() const;

  std::vector<NumberedAsk> Next(absl::Duration now);
  // None: the answer has nothing to tell.
  std::optional<News> OnAnswer(uint64_t call,
                               const absl::StatusOr<std::string>& answer,
                               absl::Duration now);
  Follower& follower() { return follower_; }

 private:
  void NameAllAgain();

  const Subscription subscription_;
  const uint32_t partitions_;
  const Existing existing_;
  FollowCursors cursors_;
  Follower follower_;
  bool level_ = false;
  uint64_t level_as_of_ = 1;  // a call
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_FOLLOW_NAME_WATCH_H_
