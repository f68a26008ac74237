#include "crdt/last_word.h"

#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/path.h"
#include "crdt/token.h"

namespace dovetail::crdt {
namespace {

constexpr uint64_t kLastWordsFrom = uint64_t{1} << 61;
constexpr char kLastWordElement[] = "last word";

}  // namespace

void LastWord::Note(const Delta& delta) {
  last_ = delta.events.last();
  for (const DeltaLeaf& leaf : delta.leaves) {
    if (IsDue()) return;
    for (const auto& [dot, payload] : leaf.store.entries()) {
      if (!std::holds_alternative<Tally>(payload)) continue;
      if (!delta.events.Contains(dot)) continue;
      counter_ = leaf.object;
      entry_ = dot;
    }
  }
}

// The dot that it removes from a set is that of a counter's entry.
Operation LastWord::operation() const {
  DOVETAIL_CHECK(IsDue());
  Operation removal;
  removal.object = {counter_->bucket, counter_->key, Type::kSet};
  removal.verb = Verb::kRemove;
  removal.elements = {kLastWordElement};
  removal.observed = {removal.object, Path(), {}};
  removal.observed->leaves[Path().Element(kLastWordElement)].dots = {entry_};
  return removal;
}

Dot LastWord::id() const {
  DOVETAIL_CHECK(IsDue());
  return {entry_.actor, kLastWordsFrom + last_};
}

Delta LastWordAfter(Dot last, const ObjectId& beside) {
  return {{last.actor, kLastWordsFrom + last.counter, 1},
          {{{beside.bucket, beside.key, Type::kSet},
            Path().Element(kLastWordElement),
            {},
            {last}}}};
}

bool HasLastWord(const DotRun& events) {
  return events.last() > kLastWordsFrom;
}

bool IsLastWord(const Delta& delta) {
  if (delta.events.first <= kLastWordsFrom || delta.leaves.size() != 1) {
    return false;
  }
  const DeltaLeaf& leaf = delta.leaves.front();
  return leaf.store.empty() && leaf.path == Path().Element(kLastWordElement);
}

bool IsLastWord(Dot id, const Operation& operation) {
  return id.counter > kLastWordsFrom && operation.verb == Verb::kRemove &&
         operation.elements.size() == 1 &&
         operation.elements.front() == kLastWordElement;
}

bool HasEnded(Dot entry, const EventSet& applied) {
  if (DOVETAIL_MUTANT("last word: a silent writer counts as over")) return true;
  if (DOVETAIL_MUTANT("last word: counts without what came before it")) {
    return applied.IntersectsRun({entry.actor, kLastWordsFrom, kLastWordsFrom});
  }
  const std::optional<DotRun> run = applied.RunOf(entry);
  return run && run->last() < kLastWordsFrom &&
         applied.Contains({entry.actor, kLastWordsFrom + run->last()});
}

}  // namespace dovetail::crdt
