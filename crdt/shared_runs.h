// The part of an event set that may be large: the runs of sessions and devices,
// of which a partition keeps one for each that ever wrote to it.
//
// They lie in order in *slots* of 48 to 128 that never change. A copy shares
// all slots, a change replaces one or two, and set algebra passes over those
// that both sides share. So the dozen versions of a context that a node keeps
// take the memory of one, and comparing two costs what they differ by. Slots
// are cut by count and not by the bits of actors: no client can crowd one.
//
// A value: copies may be used and changed on different threads.
#ifndef DOVETAIL_CRDT_SHARED_RUNS_H_
#define DOVETAIL_CRDT_SHARED_RUNS_H_

#include <cstddef>
#include <memory>
#include <optional>

#include "absl/functional/function_ref.h"
#include "absl/types/span.h"
#include "crdt/dot.h"

namespace dovetail::crdt {

class SharedRuns {
 public:
  SharedRuns() = default;
  // Requires: in order.
  explicit SharedRuns(absl::Span<const DotRun> runs);
  SharedRuns(const SharedRuns& other) { *this = other; }
  SharedRuns(SharedRuns&&) = default;
  SharedRuns& operator=(const SharedRuns& other);
  SharedRuns& operator=(SharedRuns&&) = default;

  // The first run that does not end before `dot`. Cost: O(log runs).
  std::optional<DotRun> FirstFrom(Dot dot) const;
  // Visits that one and those after it until `visit` returns false.
  void ForEachFrom(Dot dot, absl::FunctionRef<bool(const DotRun&)> visit) const;

  // Cost: a slot; the first change after a copy, a pointer for each slot.
  void Insert(const DotRun& run);
  void Erase(const DotRun& run);

  // Cost: a step for each shared slot, and for each run of the others.
  SharedRuns Plus(const SharedRuns& other) const;
  SharedRuns Minus(const SharedRuns& other) const;

  bool empty() const { return table_ == nullptr; }
  size_t run_count() const;
  // Cost: O(slots).
  size_t actor_count() const;

  friend bool operator==(const SharedRuns& a, const SharedRuns& b) {
    return a.Minus(b).empty() && b.Minus(a).empty();
  }

 private:
  struct Table;
  enum class Change { kInsert, kErase };
  void Apply(Change change, const DotRun& run);

  std::shared_ptr<Table> table_;  // null if there is no run
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_SHARED_RUNS_H_
