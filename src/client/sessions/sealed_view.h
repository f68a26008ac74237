// Turns all the events that a watch was shown of a partition into a token that
// a session can send, however many writers there were.
//
// Only owners know what a seal (replica/causality/seal.h) stands for, but the
// token in the answer to a read covers the one that was sent. So reads carry
// the events there piece by piece, each with the answer to the one before.
#ifndef DOVETAIL_SRC_CLIENT_SESSIONS_SEALED_VIEW_H_
#define DOVETAIL_SRC_CLIENT_SESSIONS_SEALED_VIEW_H_

#include <cstddef>

#include "crdt/event_set.h"

namespace dovetail::internal {

class SealedView {
 public:
  // Twice as many fit a token, whatever their numbers.
  static constexpr size_t kPieceIntervals = 4'096;
  static bool IsNeededFor(const crdt::EventSet& shown) {
    return shown.interval_count() > 2 * kPieceIntervals;
  }

  // The events for the token of the next read.
  crdt::EventSet Ask(const crdt::EventSet& shown);
  // `answer`: those of the token that has come back; none if the read failed.
  // True: `shown` has become a short set that covers it, or is given up on and
  // stays as it was.
  bool OnAnswer(crdt::EventSet answer, crdt::EventSet& shown);

 private:
  static constexpr int kAttempts = 3;

  crdt::EventSet sent_;    // by all reads so far
  crdt::EventSet sealed_;  // the last answer
  int failures_ = 0;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_SESSIONS_SEALED_VIEW_H_
