// Operation + state → delta. The one switch over types and verbs is in
// mutate.cc; what each verb does stands with its type (register.h, set.h,
// flag.h, counter.h, string_value.h, map.h).
//
// A DeltaBuilder collects the effects of one operation or of one atomic batch:
// operations see the effects of those before them, and the result has one leaf
// per path and one run of events.
#ifndef DOVETAIL_CRDT_MUTATE_H_
#define DOVETAIL_CRDT_MUTATE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "crdt/delta.h"
#include "crdt/hlc.h"
#include "crdt/operation.h"
#include "crdt/state_view.h"
#include "crdt/token.h"

namespace dovetail::crdt {

struct SchemaRule;

// The effect of one operation, beside its part of the delta.
struct MutationOutcome {
  // It would have changed nothing, so it minted nothing: what it was to
  // remove, reset or clear was not observed.
  bool not_observed = false;
  // A clear or delete stopped after kDotsPerClearDelta dots; the caller
  // applies this delta and runs the operation again from `resume_after`.
  bool more = false;
  Path resume_after = {};
};

// What a replica knows of the writers of counters' entries (counter.h). By
// default it knows its own ones alone, which is right for a session.
struct EntryWriters {
  static bool Unknown(Dot /*entry*/) { return false; }

  // Entries of its own that began before this event are as anybody's: others
  // may have more of them.
  uint64_t own_from = 1;
  // Whether all that was ever added to another's entry is here, for good.
  absl::FunctionRef<bool(Dot entry)> is_over = Unknown;

  // Whether this writer, which mints `next` next, alone extends the entry; and
  // whether nothing can be added to it that is not here. Not its own if it has
  // yet to mint the dot: then a token that lied has planted it.
  bool Owns(Dot entry, Dot next) const {
    return entry.actor == next.actor && entry.counter >= own_from &&
           entry.counter < next.counter;
  }
  bool MayRetire(Dot entry, Dot next) const {
    return Owns(entry, next) || is_over(entry);
  }
};

// Whether a batch is held to kDotsPassedPerBatchMax, as on a node it must be.
enum class Effort : uint8_t { kAny, kLimited };

class DeltaBuilder {
 public:
  // Events are minted from `next_event` on, for `next_event.actor`. `stamp`
  // gives a fresh timestamp greater than its argument where the clock allows.
  // All references must outlive the builder.
  DeltaBuilder(StateView& state, Dot next_event,
               absl::FunctionRef<Timestamp(Timestamp)> stamp,
               const EntryWriters& writers = {});

  void set_effort(Effort effort) { effort_ = effort; }
  // The operations that Add() will get, in this order. A mutator can then do
  // the work of several at once.
  void set_batch(absl::Span<const Operation> batch) { batch_ = batch; }
  // Returns the schema of a document, or null. Values become atomic where it
  // demands that, so it is not for the deltas of a client's session.
  using FindSchema = std::function<const SchemaRule*(const ObjectId&)>;
  void set_schemas(FindSchema find) { find_schema_ = std::move(find); }

  // Adds `operation`, starting after `resume_after` if it is a clear or delete
  // that goes on. Validates first; on any error the builder must be dropped
  // (a batch fails whole).
  // Errors, beside those of Validate(operation) and of the state:
  // InvalidArgument for a token that names events not yet minted;
  // ResourceExhausted over kDeltaBytesMax, kTallyMax, kSiblingsMax or
  // kDotsPassedPerBatchMax, and for a clear of more than kDotsPerClearDelta
  // dots beside other operations.
  absl::StatusOr<MutationOutcome> Add(const Operation& operation,
                                      const Path& resume_after = Path());

  // The delta; nullopt if nothing was minted. Its events start at the dot the
  // constructor was given.
  std::optional<Delta> Finish();
  // For each kEdit so far, the dot of its first entry.
  const std::vector<Dot>& edits() const { return edits_; }
  // What the operations so far make of `leaf`, which is no head.
  Leaf WithPending(const ObjectId& object, const Path& path, Leaf leaf) const;

  // --- For the types' mutators ---

  // The leaf as the operations before left it.
  absl::StatusOr<Leaf> Read(const Path& path);
  // The entries that they have written there; null if they did not touch it.
  const Leaf* Written(const Path& path) const;
  // Whether they have superseded `dot` there.
  bool HasSuperseded(const Path& path, Dot dot) const;
  // What the operation observes at `path`: its token's dots if it has a token,
  // else what is there.
  absl::StatusOr<ObservedLeaf> Observe(const Path& path);
  // The same where Read(path) has given `held`, which must not be a head.
  ObservedLeaf Observe(const Path& path, const Leaf& held) const;
  // Visits all observed leaves under `prefix` after `after`, in path order.
  absl::Status ObserveAll(
      const Path& prefix, const Path& after,
      absl::FunctionRef<bool(const Path&, const ObservedLeaf&)> visit);
  // During a visit: the wide leaf is shown in part, and has more after this
  // place, which ObserveAll accepts as `after`.
  const std::optional<Path>& observed_until() const { return observed_until_; }
  // Whether it observes anything of the object that a reader is shown. What the
  // operations before it have written counts, though no token can know of it.
  // Cost: O(leaves that are not shown before the first that is).
  absl::StatusOr<bool> ObservesAnything();
  // From here on times of expiry are set for what the next delta begins, and
  // need nothing to be there.
  void SetTimesAhead() { times_ahead_ = true; }
  bool sets_times_ahead() const { return times_ahead_; }
  // The next `count` event dots, each also used as payload dot by at most one
  // leaf. Returns the first.
  Dot Mint(uint64_t count = 1);
  Dot next_event() const { return next_; }
  Timestamp Stamp(Timestamp observed);
  // Of entries of counters; as EntryWriters says.
  bool Owns(Dot entry) const { return writers_.Owns(entry, next_); }
  bool MayRetire(Dot entry) const { return writers_.MayRetire(entry, next_); }
  const Operation& operation() const { return *operation_; }
  const SchemaRule* schema() const {
    return find_schema_ ? find_schema_(operation_->object) : nullptr;
  }
  // The operations after this one, if set_batch() has named them.
  absl::Span<const Operation> following() const;
  // This operation has also done the work of the next ones. `changed` says for
  // it and for each of those whether it has had an effect.
  void TakeFollowing(const std::vector<bool>& changed) {
    done_ahead_.assign(changed.rbegin(), changed.rend());
  }
  // Records that `path` becomes `store`, superseding `superseded`. An
  // operation that only emits removals needs no Mint(): Add() mints its event.
  void Emit(const Path& path, Leaf store, std::vector<Dot> superseded);

 private:
  using LeafKey = std::pair<ObjectId, Path>;
  struct Pending {
    Leaf store;                   // as the delta will carry it
    std::vector<Dot> superseded;  // sorted; events of this builder too
  };

  absl::Status CheckTokenDots() const;
  bool PopDoneAhead();
  // Visits the leaves that are there, as the operations before left them.
  absl::Status ScanAll(const Path& prefix, const Path& after,
                       absl::FunctionRef<bool(const Path&, const Leaf&)> visit);
  // Whether a reader has been shown what the token lists at `path`, and no
  // operation before has taken it away.
  absl::StatusOr<bool> TokenShows(const Path& path, const ObservedLeaf& leaf);
  // Whether the object shows anything after the operations so far, if `visible`
  // of its leaves did before them.
  absl::StatusOr<bool> LeavesAnyVisible(uint64_t visible);
  size_t ObjectBytesIfNew(const LeafKey& key) const;
  // What the operation has gone through, for kDotsPassedPerBatchMax.
  void Pass(const Leaf& leaf);
  void Pass(const Pending& pending);
  // What `pending` makes of `leaf`.
  static Leaf Working(Leaf leaf, const Pending& pending);
  // Expands a head if `pending` changes entries that its Total stands for.
  absl::Status ExpandFor(const Path& path, const Pending& pending, Leaf& leaf);

  StateView& state_;
  const Dot first_;
  Dot next_;
  absl::FunctionRef<Timestamp(Timestamp)> stamp_;
  const EntryWriters writers_;
  const Operation* operation_ = nullptr;
  size_t operations_ = 0;
  Effort effort_ = Effort::kAny;
  bool times_ahead_ = false;
  bool more_ = false;     // the only operation has to go on in another delta
  bool emitted_ = false;  // by the current operation
  size_t bytes_ = 0;      // upper bound of the encoded delta
  size_t passed_ = 0;     // dots, by all operations but the first
  std::map<LeafKey, Pending> pending_;
  std::optional<Path> observed_until_;
  std::vector<Dot> edits_;
  absl::Span<const Operation> batch_;
  std::vector<bool> done_ahead_;  // the last one is the next
  FindSchema find_schema_;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_MUTATE_H_
