// Questions to a set of events that may name folds (replica/causality/fold.h):
//
//   covers(S, dot)  =  dot is in S, or the table has it under a fold in S
//
// EventSet::Contains on such a set would bring deleted data back, and
// IsSubsetOf would wait forever. So these sets are kept in types that have
// neither, and that no join accepts. compact() is for sending, storing and
// sizing a set, and for asking another one about it.
//
// A fold counts as an event: a set does not cover one that it does not name.
#ifndef DOVETAIL_REPLICA_PARTITION_COVERAGE_H_
#define DOVETAIL_REPLICA_PARTITION_COVERAGE_H_

#include <algorithm>
#include <cstddef>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/context.h"
#include "replica/partition/fold_table.h"

namespace dovetail::replica {

// Borrows a set and the table of its partition.
class Coverage {
 public:
  Coverage(const crdt::EventSet& compact, FoldTable& table)
      : compact_(compact), table_(table) {}

  const crdt::EventSet& compact() const { return compact_; }

  // --- For waiting and sending. An unknown fold or a failed lookup makes these
  // err towards "missing"; the latter also quarantines the partition. ---

  bool Covers(const crdt::EventSet& wanted) const;
  bool Covers(const crdt::DotRun& wanted) const {
    return compact_.ContainsRun(wanted) || CoversWithFolds(wanted);
  }
  bool Covers(crdt::Dot dot) const {
    return compact_.Contains(dot) ||
           CoversWithFolds({dot.actor, dot.counter, 1});
  }
  crdt::EventSet Missing(const crdt::EventSet& wanted) const;
  crdt::EventSet Covered(const crdt::EventSet& wanted) const {
    return table_.empty() ? wanted.Intersect(compact_)
                          : wanted.Minus(Missing(wanted));
  }

  // --- Exact, for a set whose folds are known. Errors: those of the table. ---

  // The runs under the set's folds that overlap `events`, or are of `writers`.
  absl::StatusOr<crdt::EventSet> FoldedAround(
      const crdt::EventSet& events) const;
  absl::StatusOr<crdt::EventSet> FoldedOf(
      absl::Span<const crdt::ActorId> writers) const;
  // Folded or not.
  absl::StatusOr<crdt::EventSet> AllOf(crdt::ActorId writer) const;
  absl::StatusOr<bool> Intersects(const crdt::DotRun& run) const;
  // Whether the dot is under one of the set's folds.
  absl::StatusOr<bool> IsFolded(crdt::Dot dot) const;
  // Missing(wanted) with its folds opened, until `runs_max` intervals have been
  // read. The remaining folds stay in the result.
  absl::StatusOr<crdt::EventSet> MissingEvents(const crdt::EventSet& wanted,
                                               size_t runs_max) const;
  absl::StatusOr<crdt::EventSet> Intersect(const crdt::EventSet& other) const;

 private:
  bool CoversWithFolds(const crdt::DotRun& wanted) const;
  // Appends the runs under the set's folds that overlap `events`.
  absl::Status FindFolded(const crdt::DotRun& events,
                          std::vector<crdt::DotRun>& found) const;
  // Removes from `events` what the set's folds cover.
  absl::Status RemoveFolded(crdt::EventSet& events) const;

  const crdt::EventSet& compact_;
  FoldTable& table_;
};

class FoldedSet {
 public:
  FoldedSet() = default;
  explicit FoldedSet(crdt::EventSet compact) : compact_(std::move(compact)) {}

  Coverage In(FoldTable& table) const { return {compact_, table}; }
  const crdt::EventSet& compact() const { return compact_; }
  void UnionWith(const crdt::EventSet& more) { compact_.UnionWith(more); }

 private:
  crdt::EventSet compact_;
};

// E and X (crdt/context.h).
class FoldedContext {
 public:
  // What a join may ask at one leaf. Borrows the context and the row key.
  class AtLeaf {
   public:
    bool Contains(crdt::Dot dot) const {
      return listed_.Contains(dot) || std::ranges::binary_search(folded_, dot);
    }

   private:
    friend class FoldedContext;
    explicit AtLeaf(crdt::Context::AtLeaf listed) : listed_(listed) {}

    crdt::Context::AtLeaf listed_;
    std::vector<crdt::Dot> folded_;
  };

  FoldedContext() = default;
  explicit FoldedContext(crdt::Context compact)
      : compact_(std::move(compact)) {}

  Coverage applied(FoldTable& table) const { return {compact_.applied, table}; }
  const crdt::Superseded& superseded() const { return compact_.superseded; }
  const crdt::Context& compact() const { return compact_; }

  // Exact for the dots of `asked` that are not in `held`, which is all that a
  // join asks of the context of `held`. Errors: those of the table; Unavailable
  // if an answer depends on an unknown fold.
  absl::StatusOr<AtLeaf> At(FoldTable& table, absl::string_view row_key,
                            const crdt::Leaf& asked,
                            const crdt::Leaf& held = {}) const;
  // The same for one dot.
  absl::StatusOr<bool> Knows(FoldTable& table, absl::string_view row_key,
                             crdt::Dot dot) const;

  void UnionWith(const FoldedContext& other) {
    compact_.UnionWith(other.compact_);
  }
  friend bool operator==(const FoldedContext&, const FoldedContext&) = default;

 private:
  friend class PartitionContext;

  crdt::Context compact_;
};

// crdt::Join of one leaf. Errors: as of FoldedContext::At.
absl::StatusOr<crdt::JoinResult> JoinFolded(FoldTable& table,
                                            absl::string_view row_key,
                                            crdt::Leaf& mine,
                                            const FoldedContext& my_context,
                                            const crdt::Leaf& theirs,
                                            const FoldedContext& their_context);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_COVERAGE_H_
