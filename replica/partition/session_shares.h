// How much of a partition's room for sessions each author has taken.
//
// A session, and each gap in its numbers, stays in E until it is folded, and E
// has a limit. So that no author can use it up for all others, an owner lets
// each take a part of what is left. It counts what it has coordinated itself
// since its start: E does not say whose a session is.
//
// Only the greatest takers are counted, in constant memory (Misra and Gries,
// "Finding repeated elements", 1982). A count is never too high, and too low by
// at most one for each kAuthorsMax intervals that others have taken.
#ifndef DOVETAIL_REPLICA_PARTITION_SESSION_SHARES_H_
#define DOVETAIL_REPLICA_PARTITION_SESSION_SHARES_H_

#include <cstddef>
#include <map>
#include <optional>

#include "replica/ids.h"

namespace dovetail::replica {

// An author stops when it has one in so many of the intervals that are left.
// 8: at three owners together it gets 27%, with which cursors still fit a call.
inline constexpr size_t kSessionShare = 8;

class SessionShares {
 public:
  static constexpr size_t kAuthorsMax = 16;

  // `author` has added an interval.
  void Count(AuthorId author);
  size_t TakenBy(AuthorId author) const;
  // A fold has left `after` of `before` intervals: all counts shrink alike.
  void Scale(size_t after, size_t before);

  // What a failed turn has counted has not been added.
  void TakeBackTurn();
  void EndTurn() { before_turn_.reset(); }

 private:
  std::map<AuthorId, size_t> taken_;
  std::optional<std::map<AuthorId, size_t>> before_turn_;  // if it has counted
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_SESSION_SHARES_H_
