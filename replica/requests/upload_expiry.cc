#include "replica/requests/upload_expiry.h"

#include <algorithm>
#include <cstddef>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/json/collect.h"
#include "replica/causality/edge_events.h"
#include "replica/partition/default_ttl.h"
#include "replica/partition/write_times.h"

namespace dovetail::replica {
namespace {

constexpr size_t kLeavesMax = 1000;  // that one check reads

bool ReplacesValue(const crdt::Operation& operation) {
  return operation.fields.empty() &&
         operation.object.type != crdt::Type::kHll &&
         (operation.verb == crdt::Verb::kWrite ||
          operation.verb == crdt::Verb::kEnable ||
          operation.verb == crdt::Verb::kDisable);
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

// The time that the edge knew for an object that is absent here; 0: none.
uint64_t KnownTimeOf(const std::optional<Lifetime>& lifetime) {
  return lifetime ? lifetime->known_ms() : 0;
}

}  // namespace

bool NeedsCorrections(Partition& partition, const BucketDefaults& buckets,
                      absl::Span<const crdt::Operation> operations) {
  const auto is_cancelled = [&partition](const crdt::Operation& one) {
    if (one.verb != crdt::Verb::kExpireAt || !partition.state().May(Use::kMint))
      return false;
    // The write itself meets an error again, and reports it.
    const auto written = partition.rows().objects().WriteTimeOf(one.object);
    return written.ok() && std::cmp_greater(written->at_ms, one.amount);
  };
  return RestartsDefaultTtl(operations, buckets) ||
         std::ranges::any_of(operations, is_cancelled);
}

UploadExpiry::UploadExpiry(Partition& partition, const ExpiryClock& clock,
                           const Upload& upload,
                           const crdt::SessionDelta& built,
                           Corrections& corrections)
    : partition_(partition),
      clock_(clock),
      upload_(upload),
      delta_(built.delta),
      corrections_(corrections) {
  const absl::Span<const crdt::Operation> operations = upload.operations;
  std::vector<bool> ignored = built.not_observed;
  for (const Lifetime& one : upload.info.lifetimes) {
    targets_[operations[one.operation].object].lifetime = one;
    if (one.is_default) ignored[one.operation] = true;
  }
  for (size_t i = 0; i < operations.size(); ++i) {
    const crdt::Operation& one = operations[i];
    Target& target = targets_[one.object];
    if (ignored[i] && one.verb != crdt::Verb::kPersist) continue;
    target.replaces_time |= ReplacesTime(one);
    target.replaces_value |= ReplacesValue(one);
    if (!crdt::SetsExpiry(one.verb) && !ReplacesTime(one) &&
        !crdt::RemovesObject(one))
      continue;
    target.changes_expiry = true;
    target.sets_ms = one.verb == crdt::Verb::kExpireAt
                         ? static_cast<uint64_t>(one.amount)
                         : 0;
  }
  for (const size_t i : DefaultTtlCandidates(operations, ignored))
    targets_[operations[i].object].may_get_default = true;
  for (const crdt::ObjectId& object : RecreatedIn(operations))
    targets_[object].replaces_time = true;
  for (auto& [object, target] : targets_) {
    const bool restarts = target.replaces_time ||
                          (target.lifetime && target.lifetime->is_default);
    if (!restarts && DefaultTtlOf(object, target) > 0 &&
        ReplacesUnseenValue(operations, object, partition.applied()))
      target.may_get_default = false;
  }
}

absl::Status UploadExpiry::FindTooLateAgain() {
  for (const Lifetime& one : upload_.info.lifetimes) {
    if (!HasPassed(one.before_ms) || HasPassed(one.final_ms)) continue;
    DOVETAIL_RETURN_IF_ERROR(partition_.state().Allows(Use::kMint));
    const crdt::ObjectId& object = upload_.operations[one.operation].object;
    if (targets_[object].replaces_value) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const bool survived,
                              HasOlderValue(rows(), object, upload_.id));
    if (!survived) too_late_.push_back(one.operation);
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<MutateOutcome>> UploadExpiry::Prepare() {
  for (auto& [object, target] : targets_) {
    target.may_delete =
        clock_.confirmed && clock_.sure && !partition_.restoring();
    if (!target.lifetime || !target.lifetime->HasPassed(clock_.now_ms))
      continue;
    // The edge sends it again.
    if (partition_.restoring()) {
      return absl::UnavailableError(absl::StrCat(
          crdt::ToString(object),
          " has a TTL that ran out before this write arrived, which has to "
          "wait until the restore has finished; nothing was written"));
    }
  }
  DOVETAIL_ASSIGN_OR_RETURN(
      std::optional<MutateOutcome> part,
      corrections_.RemoveExpired(upload_.operations, clock_));
  if (part) return part;
  for (auto& [object, target] : targets_) {
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring here,
                              rows().ExpiryOf(object));
    target.existed = here.exists();
    target.expires_ms = here.expires_ms();
  }
  // A restore does not suspend a time that a running node sets. But the backup
  // may hold this very write, and an extension after it.
  if (partition_.restoring() && !upload_.is_online) {
    if (const ExpiryClock clock = ClockOfDelta(); !clock.timed.empty()) {
      return absl::UnavailableError(absl::StrCat(
          crdt::ToString(clock.timed.front()),
          " would get a TTL, which has to wait until the restore has "
          "finished; nothing was written"));
    }
  }
  return std::nullopt;
}

ExpiryClock UploadExpiry::ClockOfDelta() const {
  ExpiryClock clock;
  clock.schemas = clock_.schemas;
  clock.written_ms = written_ms();
  clock.lifetimes = upload_.info.lifetimes;
  for (const auto& [object, target] : targets_) {
    if (DefaultTtlOf(object, target) > 0 ||
        (!target.existed && !target.changes_expiry &&
         KnownTimeOf(target.lifetime) > 0))
      clock.timed.push_back(object);
  }
  return clock;
}

absl::Status UploadExpiry::Correct(const std::vector<uint32_t>& lost) {
  if (!lost.empty()) DOVETAIL_RETURN_IF_ERROR(FindLostDocuments());
  for (const auto& [object, target] : targets_)
    DOVETAIL_RETURN_IF_ERROR(CorrectObject(object, target));
  return absl::OkStatus();
}

absl::Status UploadExpiry::FindLostDocuments() {
  for (const crdt::DeltaLeaf& change : delta_->leaves) {
    if (!crdt::IsDocument(change) || crdt::MissingParents(change.store).empty())
      continue;
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf held,
                              rows().Get(change.object, change.path));
    targets_[change.object].is_lost = std::ranges::none_of(
        change.store.Dots(),
        [&held](crdt::Dot dot) { return held.Contains(dot); });
  }
  return absl::OkStatus();
}

absl::Status UploadExpiry::CorrectObject(const crdt::ObjectId& object,
                                         const Target& target) {
  if (!target.existed && KnownTimeOf(target.lifetime) > 0) {
    DOVETAIL_ASSIGN_OR_RETURN(const bool is_gone,
                              CorrectAbsent(object, target));
    if (is_gone) return absl::OkStatus();
  }
  if (target.is_lost) {
    DOVETAIL_ASSIGN_OR_RETURN(const bool undone,
                              UndoEarlierExpiry(object, target));
    if (undone) return absl::OkStatus();
  }
  crdt::Leaf replaced;
  if (target.changes_expiry) {
    DOVETAIL_ASSIGN_OR_RETURN(replaced,
                              rows().Get(object, crdt::Path::OfExpiry()));
  }
  // A new default comes first: values that are left without a time, even for a
  // moment, would cancel it.
  DOVETAIL_RETURN_IF_ERROR(CorrectDefault(object, target));
  DOVETAIL_RETURN_IF_ERROR(RemoveProvisional(object, replaced));
  DOVETAIL_RETURN_IF_ERROR(AnnounceExtension(object, target));
  return CorrectCancelled(object, target);
}

absl::StatusOr<bool> UploadExpiry::CorrectAbsent(const crdt::ObjectId& object,
                                                 const Target& target) {
  const Lifetime& lifetime = *target.lifetime;
  DOVETAIL_ASSIGN_OR_RETURN(const bool visible, rows().IsListed(object));
  if (HasPassed(lifetime.before_ms) && target.may_delete) {
    const bool is_over = HasPassed(lifetime.final_ms);
    if (!is_over && !target.replaces_value)
      too_late_.push_back(lifetime.operation);
    if (is_over || !visible) {
      DOVETAIL_RETURN_IF_ERROR(corrections_.Remove(Written(object, {})));
      return true;
    }
  }
  // This node may only have missed the object, and an extension with it.
  if (visible && !target.changes_expiry &&
      !DOVETAIL_MUTANT("ttl: an upload forgets the time that its edge knew")) {
    DOVETAIL_RETURN_IF_ERROR(corrections_.Apply(
        crdt::SetProvisionalExpiry(object, lifetime.before_ms)));
  }
  return false;
}

absl::StatusOr<bool> UploadExpiry::UndoEarlierExpiry(
    const crdt::ObjectId& object, const Target& target) {
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring here,
                            rows().ExpiryOf(object));
  const uint64_t latest_ms = here.times.latest_ms;
  if (latest_ms == 0 || here.times.is_never() ||
      (target.expires_ms != 0 && target.expires_ms <= latest_ms))
    return false;
  crdt::Operation undo;
  undo.object = object;
  undo.verb =
      target.expires_ms == 0 ? crdt::Verb::kPersist : crdt::Verb::kExpireAt;
  undo.amount = static_cast<int64_t>(target.expires_ms);
  undo.observed = Written(object, crdt::Path::OfExpiry());
  DOVETAIL_RETURN_IF_ERROR(corrections_.Apply({undo}));
  return true;
}

absl::Status UploadExpiry::RemoveProvisional(const crdt::ObjectId& object,
                                             const crdt::Leaf& settings) {
  std::vector<crdt::Dot> dots = crdt::ProvisionalDots(settings);
  if (dots.empty()) return absl::OkStatus();
  return corrections_.Remove(
      {object, {}, {{crdt::Path::OfExpiry(), {std::move(dots), {}}}}});
}

uint64_t UploadExpiry::DefaultTtlOf(const crdt::ObjectId& object,
                                    const Target& target) const {
  if (!target.may_get_default || (target.existed && !target.replaces_time))
    return 0;
  return replica::DefaultTtlOf(*clock_.buckets, object);
}

absl::Status UploadExpiry::CorrectDefault(const crdt::ObjectId& object,
                                          const Target& target) {
  const uint64_t ttl_ms = DefaultTtlOf(object, target);
  const auto counted_from = [ttl_ms](uint64_t ms) {
    return std::min(ms + ttl_ms, crdt::kExpiresMsMax);
  };
  const bool assumed = target.lifetime && target.lifetime->is_default;
  const uint64_t stamp_ms = upload_.id.stamp.wall_ms;
  const bool assumed_rightly =
      assumed && ttl_ms > 0 &&
      stamp_ms <= clock_.now_ms + crdt::HybridClock::kDriftMaxMs &&
      std::cmp_equal(upload_.operations[target.lifetime->operation].amount,
                     counted_from(stamp_ms));
  if (assumed_rightly &&
      DOVETAIL_MUTANT("ttl: the default of an edge is not provisional"))
    return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const bool visible, rows().IsListed(object));
  // In this order, or its values would be left without a time for a moment.
  if (ttl_ms > 0 && clock_.now_ms != 0 && visible) {
    DOVETAIL_RETURN_IF_ERROR(corrections_.Apply(crdt::SetProvisionalExpiry(
        object, counted_from(assumed_rightly ? stamp_ms : clock_.now_ms))));
  }
  return assumed ? corrections_.Remove(Written(object, crdt::Path::OfExpiry()))
                 : absl::OkStatus();
}

absl::Status UploadExpiry::AnnounceExtension(const crdt::ObjectId& object,
                                             const Target& target) {
  if (!target.lifetime ||
      target.lifetime->final_ms <= target.lifetime->after_ms)
    return absl::OkStatus();
  const uint64_t final_ms = target.lifetime->final_ms;
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring here,
                            rows().ExpiryOf(object));
  if (here.times.latest_ms == 0 || here.times.latest_ms >= final_ms)
    return absl::OkStatus();
  return corrections_.Apply(crdt::SetProvisionalExpiry(object, final_ms));
}

absl::Status UploadExpiry::CorrectCancelled(const crdt::ObjectId& object,
                                            const Target& target) {
  DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring here,
                            rows().ExpiryOf(object));
  const uint64_t latest_ms = here.times.latest_ms;
  const uint64_t last_write_ms = here.written().at_ms;
  if (latest_ms == 0 || last_write_ms <= latest_ms) return absl::OkStatus();
  // A time covers all that was written before it was set.
  if (target.sets_ms != 0 &&
      (upload_.is_online || last_write_ms <= written_ms())) {
    return corrections_.Apply(crdt::SetProvisionalExpiry(
        object, upload_.is_online ? last_write_ms : written_ms()));
  }
  const bool is_confirmed =
      target.may_delete ||
      DOVETAIL_MUTANT("ttl: an upload is removed without a majority");
  if (!is_confirmed || !HasPassed(latest_ms) || written_ms() >= latest_ms)
    return absl::OkStatus();
  DOVETAIL_MARK("expiry: an upload has expired before later values");
  return RemoveKnownValues(object);
}

absl::Status UploadExpiry::RemoveKnownValues(const crdt::ObjectId& object) {
  crdt::ObservedToken own = Written(object, {});
  // The cancelled time stays for the edge's next writes, until the reaper
  // comes.
  own.leaves.erase(crdt::Path::OfExpiry());
  DOVETAIL_RETURN_IF_ERROR(corrections_.Remove(std::move(own)));
  if (!upload_.info.resent) return absl::OkStatus();
  const auto token = upload_.info.resent->tokens.find(object);
  if (token == upload_.info.resent->tokens.end()) return absl::OkStatus();
  return corrections_.Remove(
      WithoutLostDots(token->second, partition_.applied()), upload_.author);
}

crdt::ObservedToken UploadExpiry::Written(const crdt::ObjectId& object,
                                          const crdt::Path& path) const {
  crdt::ObservedToken token{object, {}, {}};
  auto next = std::ranges::lower_bound(delta_->leaves, object, {},
                                       &crdt::DeltaLeaf::object);
  while (next != delta_->leaves.end() && next->object == object) {
    const crdt::DeltaLeaf& leaf = *next++;
    if (!leaf.path.HasPrefix(path)) continue;
    token.Observe(leaf.path, crdt::LeafTypeOf(object.type, leaf.path.bytes()),
                  leaf.store);
  }
  return token;
}

uint64_t UploadExpiry::written_ms() const {
  if (upload_.is_online ||
      DOVETAIL_MUTANT("ttl: an upload counts from its arrival"))
    return clock_.now_ms;
  return std::min(upload_.id.stamp.wall_ms, clock_.now_ms);
}

bool UploadExpiry::HasPassed(uint64_t at_ms) const {
  return crdt::HasExpired(at_ms, clock_.now_ms);
}

}  // namespace dovetail::replica
