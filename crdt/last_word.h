// The last word of a session or of a device's start: it says that this writer
// will number no more events in a partition, so that its entries in counters
// can go once they are reset (counter.h).
//
// It is an operation like any other, which nodes of every release take: the
// removal of something that was never there. What it says is in its number,
// 2^61 + that of the event before it. So it is a part of E, and travels in
// logs, checkpoints and ranges with no format of its own.
#ifndef DOVETAIL_CRDT_LAST_WORD_H_
#define DOVETAIL_CRDT_LAST_WORD_H_

#include <cstdint>
#include <optional>

#include "crdt/delta.h"
#include "crdt/dot.h"
#include "crdt/event_set.h"
#include "crdt/operation.h"
#include "crdt/type.h"

namespace dovetail::crdt {

// A writer's side, for one sequence of numbers.
class LastWord {
 public:
  // Of each delta that the writer makes, in order.
  void Note(const Delta& delta);
  // Whether it has begun an entry; else a last word would save nothing.
  bool IsDue() const { return counter_.has_value(); }

  // To be sent under that id. Both require IsDue().
  Operation operation() const;
  Dot id() const;

 private:
  // Under a key that the writer had the right to.
  std::optional<ObjectId> counter_;
  Dot entry_;
  uint64_t last_ = 0;
};

// The last word of a writer whose final event was `last`, for a node that knows
// that no later one can take effect. `beside` is any object of the partition.
Delta LastWordAfter(Dot last, const ObjectId& beside);

// Whether the run reaches the numbers of last words.
bool HasLastWord(const DotRun& events);

// By its looks. An honest one changes no row.
bool IsLastWord(const Delta& delta);
bool IsLastWord(Dot id, const Operation& operation);

// Whether `applied` has every addition to `entry` that there will ever be: all
// events of its writer from that one on, and the last word.
bool HasEnded(Dot entry, const EventSet& applied);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_LAST_WORD_H_
