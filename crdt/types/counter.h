// The counter, with an exact reset. Each writer has an entry of its own and
// raises its totals; a reset raises, in every entry it observed, the part that
// is taken back. Totals and parts join by maximum, so an increment that the
// reset had not seen is what remains:
//
//   A: +5, all see it.  A: +1  ∥  B: reset (saw 5).   Everywhere: 1.
//
// An entry keeps its payload dot while its writer extends it. One that is
// wholly reset is not visible, and is *retired* (superseded) by somebody who
// has every addition to it that exists: what arrives later was then among what
// the reset took back. That is its writer, for nobody else extends it; and,
// once its writer has ended, a replica that knows to have all of it
// (EntryWriters, last_word.h). A reset that may retire what it observed does so
// at once. By a token or under an operation id it never does: these come to the
// same delta everywhere.
//
// Anomaly: the value saturates at the ends of int64; the entries do not.
// Source: the causal counters of Almeida, Shoker, Baquero (arXiv:1603.01529),
// made resettable; compare Weidner, Almeida, "An Oblivious Observed-Reset
// Embeddable Replicated Counter" (PaPoC 2022).
#ifndef DOVETAIL_CRDT_TYPES_COUNTER_H_
#define DOVETAIL_CRDT_TYPES_COUNTER_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/numeric/int128.h"
#include "absl/status/status.h"
#include "crdt/mutate.h"
#include "crdt/path.h"

namespace dovetail::crdt {

// Adds operation().amount, of any sign, to this actor's entry. Errors:
// ResourceExhausted over kTallyMax; those of the state.
absl::Status AddToCounter(DeltaBuilder& builder, const Path& path);

// How many dots a removal of what was observed at a leaf of any type acts on:
// all but the entries that are wholly reset.
size_t DotsToRemove(Type leaf_type, const ObservedLeaf& observed);

// What removes all that was observed at a leaf of any type: entries are taken
// back, and retired where they may be; all else is superseded.
struct Removal {
  Leaf store;
  std::vector<Dot> superseded;
};
Removal RemovalOf(const DeltaBuilder& builder, Type leaf_type,
                  const ObservedLeaf& observed);

// The wholly reset entries of `leaf` that `may_retire`: what has to be
// superseded for nothing to be left of them.
std::vector<Dot> EntriesToRetire(const Leaf& leaf,
                                 absl::FunctionRef<bool(Dot)> may_retire);

// All its wholly reset entries.
std::vector<Dot> ResetEntries(const Leaf& leaf);

// Of all entries.
absl::int128 SumOf(const Leaf& leaf);
// The value, saturated at the ends of int64.
int64_t CounterValue(const Leaf& leaf);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_TYPES_COUNTER_H_
