#include "crdt/shared_runs.h"

#include <algorithm>
#include <atomic>
#include <iterator>
#include <utility>
#include <vector>

#include "crdt/packed_runs.h"

namespace dovetail::crdt {
namespace {

// A change copies a whole slot, and a new version touches each of them.
constexpr size_t kSlotRunsMin = 48;
constexpr size_t kSlotRunsMax = 128;

using Slot = std::shared_ptr<const PackedRuns>;
using Slots = absl::Span<const Slot>;

Dot BeginOf(const DotRun& run) { return {run.actor, run.first}; }
Dot EndOf(const DotRun& run) { return {run.actor, run.last()}; }

// Requires: `next` does not begin before `run`.
bool RunsTouch(const DotRun& run, const DotRun& next) {
  return run.actor == next.actor && run.last() >= next.first - 1;
}

// The first slot that does not end before `dot`.
size_t SlotFrom(Slots slots, Dot dot) {
  const auto before = [dot](const Slot& it) { return it->end() < dot; };
  return static_cast<size_t>(
      std::partition_point(slots.begin(), slots.end(), before) - slots.begin());
}

size_t RunsIn(Slots slots) {
  size_t count = 0;
  for (const Slot& slot : slots) count += slot->size();
  return count;
}

// The first run from `index` on that does not end before `dot`, or the size.
size_t RunFrom(const PackedRuns& runs, size_t index, Dot dot) {
  for (size_t end = runs.size(); index < end;) {
    const size_t middle = (index + end) / 2;
    if (EndOf(runs[middle]) < dot) {
      index = middle + 1;
    } else {
      end = middle;
    }
  }
  return index;
}

class RunCursor {
 public:
  explicit RunCursor(Slots slots) : slots_(slots) {}

  bool done() const { return slots_.empty(); }
  DotRun run() const { return (*slots_.front())[at_]; }
  bool IsAtStartOf(const Slot& slot) const {
    return !done() && at_ == 0 && slots_.front() == slot;
  }
  bool IsPast(Dot dot) const { return done() || BeginOf(run()) > dot; }

  void Next() {
    if (++at_ == slots_.front()->size()) NextSlot();
  }
  // Passes as many runs as `runs` has alike from `index` on; returns how many.
  size_t SkipSame(const PackedRuns& runs, size_t index) {
    if (done()) return 0;
    const size_t same = runs.CountSame(index, *slots_.front(), at_);
    at_ += same;
    if (at_ == slots_.front()->size()) NextSlot();
    return same;
  }
  void NextSlot() {
    slots_.remove_prefix(1);
    at_ = 0;
  }
  // On to the first run that does not end before `dot`.
  void SkipTo(Dot dot) {
    if (done() || EndOf(run()) >= dot) return;
    if (slots_.front()->end() < dot) {
      slots_.remove_prefix(SlotFrom(slots_, dot));
      at_ = 0;
    }
    if (!done()) at_ = RunFrom(*slots_.front(), at_, dot);
  }

 private:
  Slots slots_;
  size_t at_ = 0;
};

// Takes runs and whole slots in order. A slot stays shared unless it has to
// melt with a neighbour.
class SlotBuilder {
 public:
  void Add(const DotRun& run) {
    if (!TouchesLast(run)) return open_.push_back(run);
    if (open_.empty()) ReopenLast();
    DotRun& last = open_.back();
    last.count = std::max(last.last(), run.last()) - last.first + 1;
  }
  // Those of `runs` in [begin, end), of which only the first few can melt.
  void Add(const PackedRuns& runs, size_t begin, size_t end) {
    while (begin < end && TouchesLast(runs[begin])) Add(runs[begin++]);
    if (begin == end) return;
    open_.reserve(2 * kSlotRunsMax);
    while (begin < end) open_.push_back(runs[begin++]);
  }
  void Add(const Slot& slot) {
    if (slot->size() < kSlotRunsMin || HasFewOpen() ||
        TouchesLast(slot->front())) {
      return Add(*slot, 0, slot->size());
    }
    Close();
    slots_.push_back(slot);
  }
  // Neighbours in one set. Once one has stayed as it is, so do the rest, and
  // their memory need not be read.
  void Add(Slots slots) {
    while (!slots.empty()) {
      Add(slots.front());
      slots.remove_prefix(1);
      if (open_.empty()) break;
    }
    slots_.insert(slots_.end(), slots.begin(), slots.end());
  }
  std::vector<Slot> Finish() {
    if (HasFewOpen() && !slots_.empty()) ReopenLast();
    Close();
    return std::move(slots_);
  }

 private:
  bool HasFewOpen() const {
    return !open_.empty() && open_.size() < kSlotRunsMin;
  }
  bool TouchesLast(const DotRun& run) const {
    if (!open_.empty()) return RunsTouch(open_.back(), run);
    if (slots_.empty()) return false;
    const Dot end = slots_.back()->end();
    return RunsTouch({end.actor, end.counter, 1}, run);
  }
  void ReopenLast() {
    const PackedRuns& last = *slots_.back();
    open_.insert(open_.begin(), last.size(), DotRun());
    for (size_t i = 0; i < last.size(); ++i) open_[i] = last[i];
    slots_.pop_back();
  }
  void Close() {
    absl::Span<const DotRun> rest = open_;
    for (size_t left = (rest.size() + kSlotRunsMax - 1) / kSlotRunsMax;
         left > 0; --left) {
      const size_t size = rest.size() / left;
      slots_.push_back(std::make_shared<const PackedRuns>(rest.first(size)));
      rest.remove_prefix(size);
    }
    open_.clear();
  }

  std::vector<Slot> slots_;
  std::vector<DotRun> open_;  // they follow the slots
};

// Moves the slots that end before the next run of `theirs` to `out`.
void AddUntouched(Slots& slots, const RunCursor& theirs, SlotBuilder& out) {
  const size_t count =
      theirs.done() ? slots.size() : SlotFrom(slots, BeginOf(theirs.run()));
  out.Add(slots.first(count));
  slots.remove_prefix(count);
}

std::vector<Slot> SlotsWith(Slots slots, Slots more) {
  SlotBuilder out;
  RunCursor theirs(more);
  AddUntouched(slots, theirs, out);
  while (!slots.empty()) {
    const Slot& slot = slots.front();
    size_t added = 0;
    for (; !theirs.IsPast(slot->end()); theirs.Next()) {
      const DotRun run = theirs.run();
      size_t before = RunFrom(*slot, added, BeginOf(run));
      if (before < slot->size() && BeginOf((*slot)[before]) < BeginOf(run)) {
        ++before;
      }
      out.Add(*slot, std::exchange(added, before), before);
      out.Add(run);
    }
    out.Add(*slot, added, slot->size());
    slots.remove_prefix(1);
    AddUntouched(slots, theirs, out);
  }
  for (; !theirs.done(); theirs.Next()) out.Add(theirs.run());
  return out.Finish();
}

void AddWhatIsLeft(DotRun rest, RunCursor& gone, SlotBuilder& out) {
  for (gone.SkipTo(BeginOf(rest)); !gone.IsPast(EndOf(rest)); gone.Next()) {
    const DotRun cut = gone.run();
    if (cut.first > rest.first) {
      out.Add({rest.actor, rest.first, cut.first - rest.first});
    }
    if (cut.last() >= rest.last()) return;
    rest = {rest.actor, cut.last() + 1, rest.last() - cut.last()};
  }
  out.Add(rest);
}

// Sets are mostly much alike, or one is small: so it goes by stretches that
// both have, and by those that are left whole.
void AddWhatIsLeft(const PackedRuns& runs, RunCursor& gone, SlotBuilder& out) {
  for (size_t i = 0; i < runs.size();) {
    gone.SkipTo(BeginOf(runs[i]));
    if (const size_t same = gone.SkipSame(runs, i); same > 0) {
      i += same;
      continue;
    }
    const size_t cut =
        gone.done() ? runs.size() : RunFrom(runs, i, BeginOf(gone.run()));
    if (cut == i) {
      AddWhatIsLeft(runs[i++], gone, out);
    } else {
      out.Add(runs, std::exchange(i, cut), cut);
    }
  }
}

std::vector<Slot> SlotsWithout(Slots slots, Slots less) {
  SlotBuilder out;
  RunCursor gone(less);
  while (!slots.empty()) {
    const Slot& slot = slots.front();
    if (!gone.IsAtStartOf(slot)) gone.SkipTo(BeginOf(slot->front()));
    if (gone.IsAtStartOf(slot)) {
      gone.NextSlot();
    } else if (gone.IsPast(slot->end())) {
      AddUntouched(slots, gone, out);
      continue;
    } else {
      AddWhatIsLeft(*slot, gone, out);
    }
    slots.remove_prefix(1);
  }
  return out.Finish();
}

}  // namespace

struct SharedRuns::Table {
  static SharedRuns Of(std::vector<Slot> slots) {
    SharedRuns runs;
    if (slots.empty()) return runs;
    runs.table_ = std::make_shared<Table>();
    runs.table_->runs = RunsIn(slots);
    runs.table_->slots = std::move(slots);
    return runs;
  }
  static Slots In(const SharedRuns& runs) {
    return runs.empty() ? Slots() : runs.table_->slots;
  }

  std::vector<Slot> slots;
  size_t runs = 0;
  // Until then it is changed in place. The count of its owners would not do:
  // reading that orders nothing between threads.
  std::atomic<bool> copied = false;
};

SharedRuns::SharedRuns(absl::Span<const DotRun> runs) {
  SlotBuilder out;
  for (const DotRun& run : runs) out.Add(run);
  *this = Table::Of(out.Finish());
}

SharedRuns& SharedRuns::operator=(const SharedRuns& other) {
  if (this == &other) return *this;
  table_ = other.table_;
  if (!empty()) table_->copied.store(true, std::memory_order_relaxed);
  return *this;
}

std::optional<DotRun> SharedRuns::FirstFrom(Dot dot) const {
  RunCursor cursor(Table::In(*this));
  cursor.SkipTo(dot);
  if (cursor.done()) return std::nullopt;
  return cursor.run();
}

void SharedRuns::ForEachFrom(
    Dot dot, absl::FunctionRef<bool(const DotRun&)> visit) const {
  RunCursor cursor(Table::In(*this));
  cursor.SkipTo(dot);
  while (!cursor.done() && visit(cursor.run())) cursor.Next();
}

void SharedRuns::Insert(const DotRun& run) { Apply(Change::kInsert, run); }
void SharedRuns::Erase(const DotRun& run) { Apply(Change::kErase, run); }

void SharedRuns::Apply(Change change, const DotRun& run) {
  const Slots all = Table::In(*this);
  // With a neighbour on either side, to melt with.
  const size_t begin = std::max<size_t>(SlotFrom(all, BeginOf(run)), 1) - 1;
  const Slots near = all.subspan(begin, SlotFrom(all, EndOf(run)) + 2 - begin);
  const Slot one =
      std::make_shared<const PackedRuns>(absl::MakeConstSpan(&run, 1));
  std::vector<Slot> changed = change == Change::kInsert
                                  ? SlotsWith(near, {&one, 1})
                                  : SlotsWithout(near, {&one, 1});
  if (near.size() == all.size()) {
    *this = Table::Of(std::move(changed));
    return;
  }
  const size_t runs = run_count() - RunsIn(near) + RunsIn(changed);
  if (table_->copied.load(std::memory_order_relaxed)) {
    *this = Table::Of(table_->slots);
  }
  table_->runs = runs;
  std::vector<Slot>& slots = table_->slots;
  auto at = slots.begin() + static_cast<std::ptrdiff_t>(begin);
  const std::ptrdiff_t more = std::ssize(changed) - std::ssize(near);
  if (more > 0) at = slots.insert(at, static_cast<size_t>(more), nullptr);
  if (more < 0) at = slots.erase(at, at - more);
  std::move(changed.begin(), changed.end(), at);
}

SharedRuns SharedRuns::Plus(const SharedRuns& other) const {
  if (empty()) return other;
  const SharedRuns more = other.Minus(*this);
  if (more.empty()) return *this;
  return Table::Of(SlotsWith(Table::In(*this), Table::In(more)));
}

SharedRuns SharedRuns::Minus(const SharedRuns& other) const {
  if (other.empty()) return *this;
  if (table_ == other.table_) return {};
  return Table::Of(SlotsWithout(Table::In(*this), Table::In(other)));
}

size_t SharedRuns::run_count() const { return empty() ? 0 : table_->runs; }

size_t SharedRuns::actor_count() const {
  size_t count = 0;
  const PackedRuns* before = nullptr;
  for (const Slot& slot : Table::In(*this)) {
    count += slot->actor_count();
    if (before != nullptr && before->end().actor == slot->front().actor) {
      --count;
    }
    before = slot.get();
  }
  return count;
}

}  // namespace dovetail::crdt
