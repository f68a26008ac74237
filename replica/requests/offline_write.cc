#include "replica/requests/offline_write.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "crdt/json/patch.h"
#include "crdt/siblings.h"
#include "crdt/types/hll.h"
#include "crdt/types/register.h"
#include "replica/edge_events.h"
#include "replica/maybe.h"
#include "replica/partition/default_ttl.h"
#include "replica/requests/bucket_defaults.h"

namespace dovetail::replica {
namespace {

constexpr size_t kLeavesMax = 1000;  // that one check reads

// Corrections write no timestamped value.
crdt::Timestamp SameTimestamp(crdt::Timestamp observed) { return observed; }

bool ReplacesValue(const crdt::Operation& operation) {
  return operation.fields.empty() &&
         operation.object.type != crdt::Type::kHll &&
         (operation.verb == crdt::Verb::kWrite ||
          operation.verb == crdt::Verb::kEnable ||
          operation.verb == crdt::Verb::kDisable);
}

// The entries that no reader sees, because another one wins.
crdt::Leaf LosersOf(crdt::Type type, const crdt::Leaf& leaf) {
  if (type == crdt::Type::kJson) return crdt::LosingRoots(leaf);
  crdt::Leaf losers;
  if (type == crdt::Type::kExpiry) {
    losers = leaf;
    const crdt::Payload latest = crdt::Expiry{crdt::ExpiresMs(leaf)};
    losers.Erase(
        std::ranges::find(leaf.entries(), latest, &crdt::Leaf::Entry::second)
            ->first);
  } else if (type != crdt::Type::kMultiValue) {
    const crdt::Stamped* const winner = crdt::WinnerOf(leaf);
    for (const auto& [dot, payload] : leaf.entries()) {
      const crdt::Stamped* const value = crdt::StampedIn(payload);
      if (value != nullptr && value != winner) losers.Set(dot, payload);
    }
  }
  return losers;
}

// Whether `object` has a value that the device cannot have written since `id`.
// Any other device session might be a later start of the same device.
absl::StatusOr<bool> HasOlderValue(ObjectRows& rows,
                                   const crdt::ObjectId& object,
                                   const crdt::OperationId& id) {
  const auto is_older = [&id](const crdt::Leaf::Entry& entry) {
    const auto& [dot, payload] = entry;
    if (dot == crdt::kTotalDot) return false;
    // A counter entry keeps its dot when the expiry resets it.
    const auto* const tally = std::get_if<crdt::Tally>(&payload);
    if (tally != nullptr &&
        (tally->reset_added > 0 || tally->reset_subtracted > 0))
      return false;
    return dot.actor == id.first.actor
               ? IsEarlierEvent(dot.counter, id.first.counter)
               : crdt::KindOf(dot.actor) != crdt::KindOf(id.first.actor);
  };
  std::vector<crdt::Path> wide;
  bool found = false;
  size_t leaves = 0;
  DOVETAIL_RETURN_IF_ERROR(rows.Scan(
      object, {}, {}, [&](const crdt::Path& path, const crdt::Leaf& leaf) {
        found =
            !path.IsExpiry() && std::ranges::any_of(leaf.entries(), is_older);
        if (crdt::TotalOf(leaf) != nullptr) wide.push_back(path);
        return !found && ++leaves < kLeavesMax;
      }));
  for (size_t i = 0; i < wide.size() && !found; ++i) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const crdt::Leaf own,
        rows.GetExcerpt(object, wide[i],
                        {false, {crdt::DotsOf(id.first.actor)}}));
    found = std::ranges::any_of(own.entries(), is_older);
  }
  return found;
}

// Whether `object` has a value that the session wrote after the event `last`.
absl::StatusOr<bool> HasLaterValue(ObjectRows& rows,
                                   const crdt::ObjectId& object,
                                   crdt::Dot last) {
  const auto is_later = [last](crdt::Dot dot) {
    return dot.actor == last.actor && IsEarlierEvent(last.counter, dot.counter);
  };
  bool found = false;
  size_t leaves = 0;
  DOVETAIL_RETURN_IF_ERROR(rows.Scan(
      object, {}, {}, [&](const crdt::Path& path, const crdt::Leaf& leaf) {
        found = !path.IsExpiry() && std::ranges::any_of(leaf.Dots(), is_later);
        return !found && ++leaves < kLeavesMax;
      }));
  return found;
}

// After a restore, nobody sends the lost events of nodes again.
crdt::ObservedToken WithoutLostDots(const crdt::ObservedToken& token,
                                    const Coverage& applied) {
  crdt::ObservedToken kept{token.object, {}, {}};
  for (const auto& [path, leaf] : token.leaves) {
    for (size_t i = 0; i < leaf.dots.size(); ++i) {
      const crdt::Dot dot = leaf.dots[i];
      if (crdt::KindOf(dot.actor) == crdt::ActorKind::kNode &&
          !applied.Covers(dot))
        continue;
      crdt::ObservedLeaf& into = kept.leaves[path];
      into.dots.push_back(dot);
      if (!leaf.tallies.empty()) into.tallies.push_back(leaf.tallies[i]);
    }
  }
  return kept;
}

}  // namespace

absl::StatusOr<MutateOutcome> OfflineWrite::Run(
    absl::FunctionRef<crdt::Timestamp(crdt::Timestamp)> stamp, AuthorId author,
    LostEdits lost) {
  author_ = author;
  const auto apply = [&] {
    return partition_.MutateOnce(operations_, id_, stamp, {}, author, lost);
  };
  DOVETAIL_ASSIGN_OR_RETURN(
      crdt::SessionDelta built,
      crdt::BuildSessionDelta(operations_, id_, stamp, crdt::Effort::kLimited));
  FindTargets(built.not_observed);
  if (!built.delta || partition_.applied().Covers(built.delta->events)) {
    DOVETAIL_RETURN_IF_ERROR(FindTooLateAgain());
    return apply();
  }
  delta_ = *std::move(built.delta);
  DOVETAIL_RETURN_IF_ERROR(partition_.state().Allows(Use::kMint));
  DOVETAIL_RETURN_IF_ERROR(CheckSizes());
  DOVETAIL_RETURN_IF_ERROR(CheckOrder());
  DOVETAIL_ASSIGN_OR_RETURN(std::optional<MutateOutcome> part, RemoveExpired());
  if (part) return *std::move(part);
  absl::StatusOr<MutateOutcome> outcome = apply();
  if (absl::IsResourceExhausted(outcome.status())) {
    DOVETAIL_RETURN_IF_ERROR(RemoveLosers());
    outcome = apply();
  }
  if (!outcome.ok()) return outcome;
  if (absl::Status found = FindLostDocuments(outcome->lost_entries);
      !found.ok())
    return MarkMaybe(std::move(found));
  for (const auto& [object, target] : targets_) {
    absl::Status corrected = CorrectExpiry(object, target);
    if (!corrected.ok()) return MarkMaybe(std::move(corrected));
  }
  return outcome;
}

absl::Status OfflineWrite::FindTooLateAgain() {
  for (const Lifetime& one : info_.lifetimes) {
    if (!HasPassed(one.before_ms) || HasPassed(one.final_ms)) continue;
    DOVETAIL_RETURN_IF_ERROR(partition_.state().Allows(Use::kMint));
    const crdt::ObjectId& object = operations_[one.operation].object;
    if (targets_[object].replaces_value) continue;
    DOVETAIL_ASSIGN_OR_RETURN(
        const bool survived,
        HasOlderValue(partition_.rows().objects(), object, id_));
    if (!survived) too_late_.push_back(one.operation);
  }
  return absl::OkStatus();
}

absl::Status OfflineWrite::CheckSizes() const {
  if (!info_.was_refused) return absl::OkStatus();  // the gateway has checked
  std::map<crdt::ObjectId, std::set<crdt::Path>> stored;
  for (const crdt::DeltaLeaf& leaf : delta_.leaves) {
    if (leaf.path.IsExpiry()) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf kept, KeptByJoin(leaf));
    if (!crdt::IsDocument(leaf)) {
      if (!kept.empty()) stored[leaf.object].insert(leaf.path);
      continue;
    }
    for (const crdt::Leaf::Entry& entry : kept.entries()) {
      DOVETAIL_RETURN_IF_ERROR(
          CheckValueSize(*core_.buckets, leaf.object.bucket,
                         crdt::LongestValueIn(crdt::JsonOf(entry))));
    }
  }
  for (crdt::Operation one : operations_) {
    const std::set<crdt::Path>& paths = stored[one.object];
    const crdt::Path place = crdt::Path::OfFields(one.fields);
    const auto next = paths.lower_bound(place);
    if (next == paths.end() || !next->HasPrefix(place)) continue;
    if (one.object.type != crdt::Type::kHll) {
      std::erase_if(one.elements, [&](const std::string& element) {
        return !paths.contains(place.Element(element));
      });
    }
    DOVETAIL_RETURN_IF_ERROR(CheckValueSize(*core_.buckets, one));
  }
  return absl::OkStatus();
}

absl::StatusOr<crdt::Leaf> OfflineWrite::KeptByJoin(
    const crdt::DeltaLeaf& leaf) const {
  const std::string row =
      partition_.rows().KeyOf(leaf.object).LeafKey(leaf.path);
  const auto is_superseded = [&](crdt::Dot dot) {
    return partition_.context().superseded().Contains(row, dot);
  };
  crdt::Leaf kept;
  for (const auto& [dot, payload] : leaf.store.entries()) {
    if (delta_.events.Contains(dot) && !is_superseded(dot))
      kept.Append(dot, payload);
  }
  if (!crdt::IsDocument(leaf)) return kept;
  // Later writes may also have removed a parent that an earlier write made.
  DOVETAIL_ASSIGN_OR_RETURN(
      const crdt::Leaf held,
      partition_.rows().objects().Get(leaf.object, leaf.path));
  DOVETAIL_RETURN_IF_ERROR(crdt::CollectGarbage(kept, [&](crdt::Dot dot) {
    return delta_.events.Contains(dot) || is_superseded(dot) ||
           (partition_.applied().Covers(dot) && !held.Contains(dot));
  }));
  return kept;
}

absl::Status OfflineWrite::CheckOrder() const {
  if (std::ranges::all_of(info_.predecessors, [this](crdt::Dot dot) {
        return partition_.applied().Covers(dot);
      }))
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      core_.placement.NameOf(core_.identity.self),
      " has not yet received an earlier write of this edge to ",
      crdt::ToString(operations_.front().object), "; nothing was written"));
}

void OfflineWrite::FindTargets(const std::vector<bool>& not_observed) {
  std::vector<bool> ignored = not_observed;
  for (const Lifetime& one : info_.lifetimes) {
    targets_[operations_[one.operation].object].lifetime = one;
    if (one.is_default) ignored[one.operation] = true;
  }
  for (size_t i = 0; i < operations_.size(); ++i) {
    const crdt::Operation& one = operations_[i];
    Target& target = targets_[one.object];
    if (ignored[i] && one.verb != crdt::Verb::kPersist) continue;
    target.replaces_time |= ReplacesTime(one);
    target.replaces_value |= ReplacesValue(one);
    target.changes_expiry |=
        crdt::SetsExpiry(one.verb) || ReplacesTime(one) || RemovesObject(one);
  }
  for (const size_t i : DefaultTtlCandidates(operations_, ignored)) {
    targets_[operations_[i].object].may_get_default = true;
  }
}

absl::StatusOr<std::optional<MutateOutcome>> OfflineWrite::RemoveExpired() {
  ExpiryClock clock = clock_;
  clock.only_expired = true;
  DOVETAIL_ASSIGN_OR_RETURN(
      MutateOutcome removed,
      partition_.Mutate(operations_, {}, SameTimestamp, clock));
  if (removed.more) return removed;
  if (removed.minted) AddCorrection(*std::move(removed.minted));
  for (auto& [object, target] : targets_) {
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring here,
                              partition_.rows().objects().ExpiryOf(object));
    target.existed = here.exists();
    target.expires_ms = here.expires_ms;
    if (clock_.sure || !target.lifetime) continue;
    if ((!target.existed && HasPassed(target.lifetime->before_ms)) ||
        (info_.resent && HasPassed(target.lifetime->final_ms))) {
      return absl::UnavailableError(
          absl::StrCat(crdt::ToString(object),
                       " has expired according to this node's clock, which too "
                       "few owners have confirmed; nothing was written"));
    }
  }
  return std::nullopt;
}

absl::Status OfflineWrite::RemoveLosers() {
  for (const crdt::DeltaLeaf& change : delta_.leaves) {
    const crdt::Type type =
        crdt::LeafTypeOf(change.object.type, change.path.bytes());
    if (!crdt::AddsSibling(type, change) && !crdt::IsDocument(change)) continue;
    DOVETAIL_ASSIGN_OR_RETURN(
        const crdt::Leaf held,
        partition_.rows().objects().Get(change.object, change.path));
    if (held.size() < 2 ||
        ((crdt::IsDocument(change) ||
          crdt::CheckSiblings(type, held, change.superseded).ok()) &&
         crdt::CheckLeafRoom(held, change).ok())) {
      continue;
    }
    if (type == crdt::Type::kHll) {
      // Without a token it replaces all sketches of the part by their union.
      crdt::Operation unite;
      unite.object = change.object;
      unite.verb = crdt::Verb::kWrite;
      unite.value = std::get<crdt::Value>(held.entries().front().second).bytes;
      DOVETAIL_RETURN_IF_ERROR(Correct({unite}));
      continue;
    }
    crdt::ObservedToken losers{change.object, {}, {}};
    losers.Observe(change.path, type, LosersOf(type, held));
    DOVETAIL_RETURN_IF_ERROR(Remove(std::move(losers)));
  }
  return absl::OkStatus();
}

absl::Status OfflineWrite::FindLostDocuments(
    const std::vector<uint32_t>& lost) {
  if (lost.empty()) return absl::OkStatus();
  for (const crdt::DeltaLeaf& change : delta_.leaves) {
    if (!crdt::IsDocument(change) || crdt::MissingParents(change.store).empty())
      continue;
    DOVETAIL_ASSIGN_OR_RETURN(
        const crdt::Leaf held,
        partition_.rows().objects().Get(change.object, change.path));
    targets_[change.object].is_lost = std::ranges::none_of(
        change.store.Dots(),
        [&held](crdt::Dot dot) { return held.Contains(dot); });
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> OfflineWrite::UndoEarlierExpiry(
    const crdt::ObjectId& object, const Target& target) {
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring here,
                            partition_.rows().objects().ExpiryOf(object));
  if (here.expires_ms == 0 ||
      (target.expires_ms != 0 && target.expires_ms <= here.expires_ms))
    return false;
  crdt::Operation undo;
  undo.object = object;
  undo.verb =
      target.expires_ms == 0 ? crdt::Verb::kPersist : crdt::Verb::kExpireAt;
  undo.amount = static_cast<int64_t>(target.expires_ms);
  undo.observed = Written(object, crdt::Path::OfExpiry());
  DOVETAIL_RETURN_IF_ERROR(Correct({undo}));
  return true;
}

absl::Status OfflineWrite::CorrectExpiry(const crdt::ObjectId& object,
                                         const Target& target) {
  ObjectRows& rows = partition_.rows().objects();
  const Lifetime lifetime = target.lifetime.value_or(Lifetime());
  if (!target.existed && HasPassed(lifetime.before_ms)) {
    const bool is_over = HasPassed(lifetime.final_ms);
    if (!is_over && !target.replaces_value)
      too_late_.push_back(lifetime.operation);
    DOVETAIL_ASSIGN_OR_RETURN(const bool visible, rows.IsListed(object));
    if (is_over || !visible) return Remove(Written(object, {}));
  }
  if (target.is_lost) {
    DOVETAIL_ASSIGN_OR_RETURN(const bool undone,
                              UndoEarlierExpiry(object, target));
    if (undone) return absl::OkStatus();
  }
  bool overrules = false;
  if (target.changes_expiry) {
    DOVETAIL_ASSIGN_OR_RETURN(const uint64_t removed_ms,
                              RemoveProvisional(object));
    // Without a lifetime, kNever is the guard of an earlier persist.
    overrules =
        removed_ms != 0 && (removed_ms != Lifetime::kNever || !target.lifetime);
  }
  DOVETAIL_RETURN_IF_ERROR(CorrectDefault(object, target));
  // Other owners may have later values even if this one has none.
  if ((target.existed || info_.resent) &&
      (target.changes_expiry || lifetime.is_default) &&
      HasPassed(lifetime.final_ms)) {
    DOVETAIL_ASSIGN_OR_RETURN(const bool harms, ExpiresLaterValues(object));
    if (harms) return RemoveKnownValues(object);
  }
  const bool is_extended = lifetime.final_ms > lifetime.after_ms;
  if (!is_extended && !overrules) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring here,
                            rows.ExpiryOf(object));
  // Across a network partition, another node may have coordinated the earlier
  // write too. Its provisional time must not delete what the edge persisted.
  const bool guards = overrules && here.visible > 0 && here.expires_ms == 0 &&
                      lifetime.final_ms == Lifetime::kNever;
  const bool extends = is_extended && here.expires_ms != 0 &&
                       here.expires_ms < lifetime.final_ms;
  if (!guards && !extends) return absl::OkStatus();
  return Correct(crdt::SetProvisionalExpiry(object, lifetime.final_ms));
}

absl::StatusOr<uint64_t> OfflineWrite::RemoveProvisional(
    const crdt::ObjectId& object) {
  const crdt::Path path = crdt::Path::OfExpiry();
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf settings,
                            partition_.rows().objects().Get(object, path));
  std::vector<crdt::Dot> dots = crdt::ProvisionalDots(settings);
  if (dots.empty()) return 0;
  DOVETAIL_RETURN_IF_ERROR(
      Remove({object, {}, {{path, {std::move(dots), {}}}}}));
  return crdt::ExpiresMs(settings);
}

absl::Status OfflineWrite::RemoveKnownValues(const crdt::ObjectId& object) {
  DOVETAIL_RETURN_IF_ERROR(Remove(Written(object, {})));
  if (!info_.resent) return absl::OkStatus();
  const auto token = info_.resent->tokens.find(object);
  if (token == info_.resent->tokens.end()) return absl::OkStatus();
  return Remove(WithoutLostDots(token->second, partition_.applied()), author_);
}

absl::StatusOr<bool> OfflineWrite::ExpiresLaterValues(
    const crdt::ObjectId& object) {
  ObjectRows& rows = partition_.rows().objects();
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring here,
                            rows.ExpiryOf(object));
  if (!HasPassed(here.expires_ms)) return false;
  if (info_.resent) return true;
  return HasLaterValue(rows, object, {id_.first.actor, delta_.events.last()});
}

absl::Status OfflineWrite::CorrectDefault(const crdt::ObjectId& object,
                                          const Target& target) {
  const auto bucket = core_.buckets->find(object.bucket);
  const uint64_t ttl_ms =
      bucket == core_.buckets->end() ? 0 : bucket->second.ttl_ms;
  const auto counted_from = [ttl_ms](uint64_t ms) {
    return std::min(ms + ttl_ms, crdt::kExpiresMsMax);
  };
  const bool applies = ttl_ms > 0 && target.may_get_default &&
                       (!target.existed || target.replaces_time);
  if (target.lifetime && target.lifetime->is_default) {
    const uint64_t written_ms = id_.stamp.wall_ms;
    if (applies &&
        written_ms <= clock_.now_ms + crdt::HybridClock::kDriftMaxMs &&
        std::cmp_equal(operations_[target.lifetime->operation].amount,
                       counted_from(written_ms))) {
      return absl::OkStatus();
    }
    DOVETAIL_RETURN_IF_ERROR(Remove(Written(object, crdt::Path::OfExpiry())));
  }
  if (!applies || clock_.now_ms == 0) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const bool visible,
                            partition_.rows().objects().IsListed(object));
  if (!visible) return absl::OkStatus();
  return Correct(
      crdt::SetProvisionalExpiry(object, counted_from(clock_.now_ms)));
}

crdt::ObservedToken OfflineWrite::Written(const crdt::ObjectId& object,
                                          const crdt::Path& path) const {
  crdt::ObservedToken token{object, {}, {}};
  auto next = std::ranges::lower_bound(delta_.leaves, object, {},
                                       &crdt::DeltaLeaf::object);
  while (next != delta_.leaves.end() && next->object == object) {
    const crdt::DeltaLeaf& leaf = *next++;
    if (!leaf.path.HasPrefix(path)) continue;
    token.Observe(leaf.path, crdt::LeafTypeOf(object.type, leaf.path.bytes()),
                  leaf.store);
  }
  return token;
}

absl::Status OfflineWrite::Remove(crdt::ObservedToken token, AuthorId author) {
  crdt::Operation removal;
  removal.object = token.object;
  removal.verb = crdt::Verb::kDelete;
  removal.observed = std::move(token);
  return Correct({&removal, 1}, author);
}

absl::Status OfflineWrite::Correct(absl::Span<const crdt::Operation> operations,
                                   AuthorId author) {
  MutateOutcome outcome;
  do {
    DOVETAIL_ASSIGN_OR_RETURN(
        outcome,
        partition_.Mutate(operations, outcome.resume_after, SameTimestamp,
                          {.times_ahead = true}, author));
    if (outcome.minted) AddCorrection(*std::move(outcome.minted));
  } while (outcome.more);
  return absl::OkStatus();
}

void OfflineWrite::AddCorrection(MutateOutcome::Minted minted) {
  DOVETAIL_TELL("write: ran", ShardCore::kOwnRequests, Index(partition_.id()),
                crdt::ActorBits(minted.events.actor), minted.events.first,
                minted.events.count, 0);
  corrections_.push_back(std::move(minted.delta));
}

bool OfflineWrite::HasPassed(uint64_t at_ms) const {
  return crdt::HasExpired(at_ms, clock_.now_ms);
}

}  // namespace dovetail::replica
