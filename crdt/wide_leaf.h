// Wide leaves: counters, strings and scores that many clients have added to.
//
// Every session and every start of an edge has its own entry in a counter, a
// *client entry*. All else in a leaf is its *base*: texts, and the entries of
// nodes. A wide leaf stores each client entry in a row of its own. Its own row,
// the *head*, has the base and a Total, so a read takes one row however many
// have written. This is only a layout: deltas, tokens and digests are the same.
//
// The join decides each dot by itself. So it can run on an *excerpt*: the
// entries of a leaf within a Scope. An excerpt says nothing about other
// entries.
#ifndef DOVETAIL_CRDT_WIDE_LEAF_H_
#define DOVETAIL_CRDT_WIDE_LEAF_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

#include "absl/numeric/int128.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/delta.h"
#include "crdt/state_view.h"

namespace dovetail::crdt {

inline constexpr DotSpan kClientDots{
    {MakeActorId(ActorKind::kEdge, 0), 1},
    {MakeActorId(ActorKind::kSession, UINT64_MAX), UINT64_MAX}};
constexpr DotSpan DotsOf(ActorId actor) {
  return {{actor, 1}, {actor, UINT64_MAX}};
}
// The client dots after `dot`; `first` exceeds `last` if there are none.
DotSpan ClientDotsAfter(Dot dot);

// In any leaf of an object of this type.
constexpr bool MayHaveTallies(Type root) {
  return HasTallies(root) || HasFields(root);
}
inline bool IsClientEntry(const Leaf::Entry& entry) {
  return IsClient(entry.first.actor) &&
         std::holds_alternative<Tally>(entry.second);
}
size_t CountClientEntries(const Leaf& leaf);

// --- Totals ---

inline absl::int128 SumOf(const Total& total) {
  return absl::MakeInt128(total.sum_high, total.sum_low);
}
// Adds an entry (`sign` 1) or removes one (-1). The hash is the caller's.
void Count(const Tally& tally, int sign, Total& total);

// --- Places ---

// Where a client entry sorts among the leaves of its object, in a narrow leaf
// too: after its leaf's path and before the next. No leaf has such a path.
Path EntryPath(const Path& leaf, Dot dot);
struct EntryPlace {
  Path leaf;
  Dot dot;
};
// Nullopt for the path of a leaf.
std::optional<EntryPlace> ParseEntryPath(const Path& path);

// --- Excerpts ---

struct Scope {
  bool base = false;
  std::vector<DotSpan> spans;  // of client entries; ascending and disjoint

  static Scope All() { return {true, {kClientDots}}; }
  // Sorts and merges `spans`.
  static Scope Of(bool base, std::vector<DotSpan> spans);
  // All that joining this part of a delta can change.
  static Scope Of(const DotRun& events, const DeltaLeaf& leaf);

  bool Meets(const DotSpan& span) const;
  bool Has(const Leaf::Entry& entry) const;
  friend bool operator==(const Scope&, const Scope&) = default;
};

// The dots of clients that it writes or supersedes, sorted.
std::vector<Dot> ClientDotsOf(const DeltaLeaf& leaf);

// Neither has a Total.
Leaf Inside(const Scope& scope, const Leaf& leaf);
Leaf Outside(const Scope& scope, const Leaf& leaf);
// Of excerpts with disjoint scopes.
Leaf Merged(const Leaf& a, const Leaf& b);

// --- Reading. `held` is what `state` has at that path, a head or not. ---

// Visits its client entries within `span`.
absl::Status ForEachClientEntry(StateView& state, const ObjectId& object,
                                const Path& path, const Leaf& held,
                                const DotSpan& span,
                                StateView::EntryVisitor visit);
absl::StatusOr<Leaf> ExcerptOf(StateView& state, const ObjectId& object,
                               const Path& path, const Leaf& held,
                               const Scope& scope);

// Replaces the Total of a head by its entries. Errors: those of the state;
// ResourceExhausted if they are more than `entries_max`.
enum class Entries : uint8_t { kAll, kLive };
absl::Status Expand(StateView& state, const ObjectId& object, const Path& path,
                    Entries which, size_t entries_max, Leaf& held);
absl::Status TooWide(const ObjectId& object, uint64_t entries,
                     size_t entries_max);

// Walks the leaves that a removal observes after `after`, which may be an
// EntryPath. `scan(from, visit)` visits the leaves after a leaf path. In place
// of a head, `visit` gets the live entries that one delta resets, up to
// `bytes_max` encoded bytes. If there are more, it also gets the place to
// resume after, and the walk ends.
using LeafVisitor = absl::FunctionRef<bool(const Path&, const Leaf&)>;
absl::Status ScanResetParts(
    StateView& state, const ObjectId& object, const Path& after,
    size_t bytes_max,
    absl::FunctionRef<absl::Status(const Path&, LeafVisitor)> scan,
    absl::FunctionRef<bool(const Path&, const Leaf&,
                           const std::optional<Path>&)>
        visit);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_WIDE_LEAF_H_
