#include "crdt/mutate.h"

#include <algorithm>
#include <iterator>
#include <limits>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/dot_codec.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "crdt/mutators.h"
#include "crdt/types/counter.h"
#include "crdt/types/map.h"
#include "crdt/wide_leaf.h"

namespace dovetail::crdt {
namespace {

// The context of a leaf's part of a delta: what it writes and supersedes.
struct WrittenOrSuperseded {
  const Leaf& store;
  const std::vector<Dot>& superseded;  // sorted
  bool Contains(Dot dot) const {
    return store.Contains(dot) ||
           std::binary_search(superseded.begin(), superseded.end(), dot);
  }
};

// The context of a leaf as it was found: the dots that are there. What it once
// held and lost is the business of the partition, which joins with its own.
struct HeldOnly {
  const std::vector<Dot> dots;
  bool Contains(Dot dot) const {
    return std::binary_search(dots.begin(), dots.end(), dot);
  }
};

void SortUnique(std::vector<Dot>& dots) {
  std::sort(dots.begin(), dots.end());
  dots.erase(std::unique(dots.begin(), dots.end()), dots.end());
}

size_t LeafBytesMax(const Path& path, const Leaf& store,
                    const std::vector<Dot>& superseded) {
  return path.bytes().size() + 3 * kVarintBytesMax + EntriesBytesMax(store) +
         kDotBytesMax * superseded.size();
}

}  // namespace

DeltaBuilder::DeltaBuilder(StateView& state, Dot next_event,
                           absl::FunctionRef<Timestamp(Timestamp)> stamp,
                           const EntryWriters& writers)
    : state_(state),
      first_(next_event),
      next_(next_event),
      stamp_(stamp),
      writers_(writers) {
  DOVETAIL_CHECK(next_event.counter >= 1);
}

absl::StatusOr<MutationOutcome> DeltaBuilder::Add(const Operation& operation,
                                                  const Path& resume_after) {
  DOVETAIL_RETURN_IF_ERROR(Validate(operation));
  operation_ = &operation;
  if (!done_ahead_.empty()) {
    ++operations_;
    return MutationOutcome{.not_observed = !PopDoneAhead()};
  }
  DOVETAIL_RETURN_IF_ERROR(CheckTokenDots());
  if (effort_ == Effort::kLimited && passed_ > kDotsPassedPerBatchMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "the first ", operations_, " operations of the batch scan ", passed_,
        " dots; the limit is ", kDotsPassedPerBatchMax,
        " (kDotsPassedPerBatchMax): split the batch"));
  }
  ++operations_;
  emitted_ = false;
  const Dot first_of_operation = next_;
  if (operation.verb == Verb::kEdit) edits_.push_back(next_);
  DOVETAIL_ASSIGN_OR_RETURN(
      MutationOutcome outcome,
      MutatorOf(operation.target_type(), operation.verb)(
          *this, Path::OfFields(operation.fields), resume_after));
  if (emitted_ && next_ == first_of_operation) Mint();
  outcome.not_observed = !(done_ahead_.empty() ? emitted_ : PopDoneAhead());
  more_ = more_ || outcome.more;
  if (more_ && operations_ > 1) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "collection is too large to remove within a batch; the limit is ",
        kDotsPerClearDelta, " observed dots (kDotsPerClearDelta)"));
  }
  if (bytes_ > kDeltaBytesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("delta may take ", bytes_, " bytes; the limit is ",
                     kDeltaBytesMax, " (kDeltaBytesMax)"));
  }
  return outcome;
}

absl::Span<const Operation> DeltaBuilder::following() const {
  const auto is_this = [this](const Operation& it) {
    return &it == operation_;
  };
  const auto* const at = std::ranges::find_if(batch_, is_this);
  if (at == batch_.end()) return {};
  return batch_.subspan(static_cast<size_t>(at - batch_.begin()) + 1);
}

bool DeltaBuilder::PopDoneAhead() {
  const bool changed = done_ahead_.back();
  done_ahead_.pop_back();
  return changed;
}

// Nobody can have read what this replica has not minted yet; superseding it
// beforehand would swallow the write that mints it.
absl::Status DeltaBuilder::CheckTokenDots() const {
  if (!operation_->observed) return absl::OkStatus();
  for (const auto& [path, leaf] : operation_->observed->leaves) {
    for (const Dot dot : leaf.dots) {
      if (dot.counter == 0 ||
          (dot.actor == first_.actor && dot.counter >= first_.counter)) {
        return absl::InvalidArgumentError(
            absl::StrCat("token refers to event ", ToString(dot),
                         ", which has not occurred"));
      }
    }
  }
  return absl::OkStatus();
}

std::optional<Delta> DeltaBuilder::Finish() {
  Delta delta;
  delta.events = {first_.actor, first_.counter, next_.counter - first_.counter};
  while (!pending_.empty()) {
    auto node = pending_.extract(pending_.begin());
    delta.leaves.push_back(
        {std::move(node.key().first), std::move(node.key().second),
         std::move(node.mapped().store), std::move(node.mapped().superseded)});
  }
  for (DeltaLeaf& leaf : delta.leaves) {
    std::erase_if(leaf.superseded,
                  [&](Dot dot) { return delta.events.Contains(dot); });
  }
  // What a batch wrote and removed again leaves nothing to say.
  std::erase_if(delta.leaves, [](const DeltaLeaf& leaf) {
    return leaf.store.empty() && leaf.superseded.empty();
  });
  DOVETAIL_MARK_IF("batch: what it wrote it removed again",
                   delta.leaves.empty() && delta.events.count > 0);
  if (delta.leaves.empty()) return std::nullopt;
  return delta;
}

Leaf DeltaBuilder::Working(Leaf leaf, const Pending& pending) {
  const HeldOnly held{leaf.Dots()};
  const WrittenOrSuperseded theirs{pending.store, pending.superseded};
  DOVETAIL_CHECK(Join(leaf, held, pending.store, theirs) == JoinResult::kOk);
  return leaf;
}

absl::Status DeltaBuilder::ExpandFor(const Path& path, const Pending& pending,
                                     Leaf& leaf) {
  const auto is_stored = [this](Dot dot) {
    return IsClient(dot.actor) && (dot.actor != first_.actor || dot < first_);
  };
  if (TotalOf(leaf) == nullptr ||
      (std::ranges::none_of(pending.store.Dots(), is_stored) &&
       std::ranges::none_of(pending.superseded, is_stored))) {
    return absl::OkStatus();
  }
  passed_ += TotalOf(leaf)->count;
  return Expand(state_, operation_->object, path, Entries::kLive, kLeafDotsMax,
                leaf);
}

void DeltaBuilder::Pass(const Leaf& leaf) {
  constexpr size_t kBytesPerDot = 256;
  if (operations_ == 1) return;
  passed_ += leaf.size() + EntriesBytesMax(leaf) / kBytesPerDot;
}

void DeltaBuilder::Pass(const Pending& pending) {
  Pass(pending.store);
  passed_ += pending.superseded.size();
}

absl::StatusOr<Leaf> DeltaBuilder::Read(const Path& path) {
  absl::StatusOr<Leaf> leaf = state_.Get(operation_->object, path);
  if (!leaf.ok()) return leaf;
  Pass(*leaf);
  if (pending_.empty()) return leaf;
  const auto it = pending_.find({operation_->object, path});
  if (it == pending_.end()) return leaf;
  DOVETAIL_MARK("batch: an operation sees the one before it");
  DOVETAIL_RETURN_IF_ERROR(ExpandFor(path, it->second, *leaf));
  *leaf = Working(*std::move(leaf), it->second);
  return leaf;
}

const Leaf* DeltaBuilder::Written(const Path& path) const {
  if (pending_.empty()) return nullptr;
  const auto it = pending_.find({operation_->object, path});
  return it == pending_.end() ? nullptr : &it->second.store;
}

bool DeltaBuilder::HasSuperseded(const Path& path, Dot dot) const {
  if (pending_.empty()) return false;
  const auto it = pending_.find({operation_->object, path});
  return it != pending_.end() &&
         std::ranges::binary_search(it->second.superseded, dot);
}

Leaf DeltaBuilder::WithPending(const ObjectId& object, const Path& path,
                               Leaf leaf) const {
  const auto it = pending_.find({object, path});
  if (it == pending_.end()) return leaf;
  return Working(std::move(leaf), it->second);
}

absl::StatusOr<ObservedLeaf> DeltaBuilder::Observe(const Path& path) {
  if (operation_->observed && !DOVETAIL_MUTANT("token: ignored")) {
    return Observe(path, Leaf());
  }
  DOVETAIL_ASSIGN_OR_RETURN(Leaf leaf, Read(path));
  DOVETAIL_RETURN_IF_ERROR(Expand(state_, operation_->object, path,
                                  Entries::kLive, kLeafDotsMax, leaf));
  return Observe(path, leaf);
}

ObservedLeaf DeltaBuilder::Observe(const Path& path, const Leaf& held) const {
  if (operation_->observed && !DOVETAIL_MUTANT("token: ignored")) {
    const auto it = operation_->observed->leaves.find(path);
    DOVETAIL_MARK_IF("token: says nothing of a leaf",
                     it == operation_->observed->leaves.end());
    return it == operation_->observed->leaves.end() ? ObservedLeaf()
                                                    : it->second;
  }
  return ObserveLeaf(LeafTypeOf(operation_->object.type, path.bytes()), held);
}

absl::Status DeltaBuilder::ObserveAll(
    const Path& prefix, const Path& after,
    absl::FunctionRef<bool(const Path&, const ObservedLeaf&)> visit) {
  const auto in_range = [&](const Path& path) {
    return path.HasPrefix(prefix) &&
           (after.bytes().empty() || !path.HasPrefix(after));
  };
  const Path least = std::max(prefix, after);
  if (operation_->observed && !DOVETAIL_MUTANT("token: ignored")) {
    const auto& leaves = operation_->observed->leaves;
    for (auto it = leaves.lower_bound(least); it != leaves.end(); ++it) {
      if (!it->first.HasPrefix(prefix)) break;
      if (in_range(it->first) && !visit(it->first, it->second)) break;
    }
    return absl::OkStatus();
  }

  const ObjectId& object = operation_->object;
  return ScanResetParts(
      state_, object, after, SIZE_MAX,
      [&](const Path& from, LeafVisitor show) {
        return ScanAll(prefix, from, show);
      },
      [&](const Path& path, const Leaf& leaf,
          const std::optional<Path>& more_after) {
        observed_until_ = more_after;
        const bool go_on = visit(
            path, ObserveLeaf(LeafTypeOf(object.type, path.bytes()), leaf));
        observed_until_.reset();
        return go_on;
      });
}

absl::Status DeltaBuilder::ScanAll(
    const Path& prefix, const Path& after,
    absl::FunctionRef<bool(const Path&, const Leaf&)> visit) {
  const ObjectId& object = operation_->object;
  const auto in_range = [&](const Path& path) {
    return path.HasPrefix(prefix) &&
           (after.bytes().empty() || !path.HasPrefix(after));
  };
  const auto show = [&](const Path& path, const Leaf& leaf) {
    return leaf.empty() || visit(path, leaf);
  };
  // Leaves that only the operations before this one know of come in between.
  // `visit` may add to `pending_`, but only at the path it is shown.
  auto it = pending_.lower_bound({object, std::max(prefix, after)});
  absl::Status expanded;
  bool go_on = true;
  const auto show_pending_before = [&](const Path* bound) {
    for (; go_on && it != pending_.end() && it->first.first == object &&
           it->first.second.HasPrefix(prefix) &&
           (bound == nullptr || it->first.second < *bound);
         ++it) {
      if (!in_range(it->first.second)) continue;
      DOVETAIL_MARK("batch: a leaf that only the batch knows of");
      Pass(it->second);
      go_on = show(it->first.second, Working(Leaf(), it->second));
    }
  };
  DOVETAIL_RETURN_IF_ERROR(state_.Scan(
      object, prefix, after, [&](const Path& path, const Leaf& leaf) {
        Pass(leaf);
        show_pending_before(&path);
        if (!go_on) return false;
        if (it != pending_.end() && it->first == LeafKey(object, path)) {
          const auto mine = it++;
          Leaf held = leaf;
          expanded = ExpandFor(path, mine->second, held);
          go_on = expanded.ok() &&
                  show(path, Working(std::move(held), mine->second));
        } else {
          go_on = show(path, leaf);
        }
        return go_on;
      }));
  show_pending_before(nullptr);
  return expanded;
}

absl::StatusOr<bool> DeltaBuilder::TokenShows(const Path& path,
                                              const ObservedLeaf& leaf) {
  const Type type = LeafTypeOf(operation_->object.type, path.bytes());
  if (type == Type::kExpiry) return false;
  // Of an element of a rwset it does not say whether it was put in or out.
  Leaf held;
  if (type == Type::kRemoveSet) {
    DOVETAIL_ASSIGN_OR_RETURN(held, state_.Get(operation_->object, path));
    Pass(held);
  }
  const auto changed = pending_.find({operation_->object, path});
  bool shown = false;
  for (size_t i = 0; i < leaf.dots.size(); ++i) {
    const Dot dot = leaf.dots[i];
    if (changed != pending_.end() &&
        WrittenOrSuperseded{changed->second.store, changed->second.superseded}
            .Contains(dot)) {
      continue;
    }
    const Payload* here = held.Find(dot);
    if (here != nullptr && *here == Payload(Polarity::kRemoved)) return false;
    if (HasTallies(type) && leaf.tallies[i].fully_reset() &&
        !StandsForText(type, leaf.tallies[i])) {
      continue;
    }
    shown = true;
  }
  return shown;
}

absl::StatusOr<bool> DeltaBuilder::LeavesAnyVisible(uint64_t visible) {
  if (visible > pending_.size()) return true;
  const ObjectId& object = operation_->object;
  uint64_t hidden = 0;
  for (auto it = pending_.lower_bound({object, Path()});
       it != pending_.end() && it->first.first == object; ++it) {
    const Path& path = it->first.second;
    const Type type = LeafTypeOf(object.type, path.bytes());
    DOVETAIL_ASSIGN_OR_RETURN(Leaf leaf, state_.Get(object, path));
    Pass(leaf);
    Pass(it->second);
    hidden += IsVisible(type, leaf) ? 1 : 0;
    DOVETAIL_RETURN_IF_ERROR(ExpandFor(path, it->second, leaf));
    if (IsVisible(type, Working(std::move(leaf), it->second))) return true;
  }
  return visible > hidden;
}

absl::StatusOr<bool> DeltaBuilder::ObservesAnything() {
  const ObjectId& object = operation_->object;
  bool shown = false;
  const auto look = [&](const Path& path, const Leaf& leaf) {
    shown = IsVisible(LeafTypeOf(object.type, path.bytes()), leaf);
    return !shown;
  };
  if (!operation_->observed) {
    DOVETAIL_ASSIGN_OR_RETURN(const std::optional<uint64_t> visible,
                              state_.CountVisible(object));
    if (visible) return LeavesAnyVisible(*visible);
    DOVETAIL_RETURN_IF_ERROR(ScanAll(Path(), Path(), look));
    return shown;
  }
  for (auto it = pending_.lower_bound({object, Path()});
       it != pending_.end() && it->first.first == object; ++it) {
    if (!look(it->first.second, Working(Leaf(), it->second))) return true;
  }
  for (const auto& [path, leaf] : operation_->observed->leaves) {
    DOVETAIL_ASSIGN_OR_RETURN(shown, TokenShows(path, leaf));
    if (shown) return true;
  }
  return false;
}

Dot DeltaBuilder::Mint(uint64_t count) {
  DOVETAIL_CHECK(next_.counter <= std::numeric_limits<uint64_t>::max() - count);
  const Dot dot = next_;
  next_.counter += count;
  return dot;
}

Timestamp DeltaBuilder::Stamp(Timestamp observed) { return stamp_(observed); }

size_t DeltaBuilder::ObjectBytesIfNew(const LeafKey& key) const {
  const auto next = pending_.lower_bound(key);
  if (next != pending_.end() && next->first.first == key.first) return 0;
  if (next != pending_.begin() && std::prev(next)->first.first == key.first) {
    return 0;
  }
  return key.first.bucket.size() + key.first.key.size() + 3 * kVarintBytesMax +
         1;
}

void DeltaBuilder::Emit(const Path& path, Leaf store,
                        std::vector<Dot> superseded) {
  emitted_ = true;
  SortUnique(superseded);
  LeafKey key(operation_->object, path);
  bytes_ += ObjectBytesIfNew(key);
  const auto [it, inserted] = pending_.try_emplace(std::move(key));
  Pending& pending = it->second;
  if (inserted) {  // as below, with nothing to join
    std::erase_if(superseded, [&](Dot dot) { return store.Contains(dot); });
    pending.store = std::move(store);
    pending.superseded = std::move(superseded);
    bytes_ += LeafBytesMax(path, pending.store, pending.superseded);
    return;
  }
  bytes_ -= LeafBytesMax(path, pending.store, pending.superseded);
  Pass(pending);

  // The delta's leaf is the join of what each operation says of it. Whatever
  // one of them wrote and the join has lost stays superseded.
  std::vector<Dot> covered = pending.store.Dots();
  const WrittenOrSuperseded mine{pending.store, pending.superseded};
  const WrittenOrSuperseded theirs{store, superseded};
  Leaf joined = pending.store;
  DOVETAIL_CHECK(Join(joined, mine, store, theirs) == JoinResult::kOk);
  for (const auto& [dot, payload] : store.entries()) covered.push_back(dot);
  covered.insert(covered.end(), pending.superseded.begin(),
                 pending.superseded.end());
  covered.insert(covered.end(), superseded.begin(), superseded.end());
  SortUnique(covered);
  std::erase_if(covered, [&](Dot dot) { return joined.Contains(dot); });
  pending.store = std::move(joined);
  pending.superseded = std::move(covered);
  bytes_ += LeafBytesMax(path, pending.store, pending.superseded);
}

}  // namespace dovetail::crdt
