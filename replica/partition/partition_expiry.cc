// Partition: writes that find their object expired and not yet removed. What
// they add must not bring back what nobody is shown any more, so they remove it
// first: an ordinary delete of what is observed here. But this replica may have
// missed an extension, so that needs a majority (requests/expiry_check.h).
#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "replica/hash.h"
#include "replica/partition/default_ttl.h"
#include "replica/partition/partition.h"
#include "replica/partition/write_times.h"

namespace dovetail::replica {

namespace {

bool WritesValue(const crdt::Operation& operation) {
  using Effect = crdt::VerbTraits::Effect;
  const Effect effect = crdt::TraitsOf(operation.verb).effect;
  return effect == Effect::kAdds || effect == Effect::kReplaces;
}

bool HasProvisionalNever(const crdt::Leaf& settings) {
  const std::vector<crdt::Dot> provisional = crdt::ProvisionalDots(settings);
  return std::ranges::any_of(settings.entries(), [&](const auto& entry) {
    return std::get<crdt::Expiry>(entry.second).at_ms == crdt::kExpiresMsMax &&
           std::ranges::binary_search(provisional, entry.first);
  });
}

absl::Status NotConfirmed(const crdt::ObjectId& object, absl::string_view why) {
  return absl::UnavailableError(absl::StrCat(crdt::ToString(object),
                                             " has expired on this node, but ",
                                             why, "; nothing was written"));
}

}  // namespace

absl::StatusOr<bool> Partition::AwaitsRestore(const crdt::ObjectId& object,
                                              const ExpiryClock& clock) {
  if (!restoring_ ||
      DOVETAIL_MUTANT("restore: what has expired so far is deleted"))
    return false;
  ObjectRows& rows = rows_.objects();
  DOVETAIL_ASSIGN_OR_RETURN(crdt::Leaf times,
                            rows.Get(object, crdt::Path::OfExpiry()));
  if (times.empty()) {  // a string has it in its text
    DOVETAIL_ASSIGN_OR_RETURN(times, rows.Get(object, crdt::Path()));
  }
  // A running owner still has every time that it has set, so no backup has
  // brought it.
  const auto is_running_owner = [&](crdt::ActorId setter) {
    return setter == actor_ ||
           std::ranges::any_of(clock.owners, [&](NodeId owner) {
             const auto peer = clock.peers->find(owner);
             return peer != clock.peers->end() && peer->second == setter;
           });
  };
  return std::ranges::any_of(
      times.entries(), [&](const crdt::Leaf::Entry& entry) {
        return (std::holds_alternative<crdt::Expiry>(entry.second) ||
                std::holds_alternative<crdt::Text>(entry.second)) &&
               !is_running_owner(entry.first.actor);
      });
}

absl::StatusOr<IfExpired> Partition::Judge(const crdt::Operation& first,
                                           const ExpiryClock& clock) {
  // Nothing is lost that the write would not remove in any case.
  if (clock.sure && !clock.only_expired && ReplacesObject(first))
    return IfExpired::kDelete;
  const IfExpired verdict = clock.in_doubt;
  absl::string_view why = "a majority of its replicas has not confirmed that";
  if (clock.confirmed) {
    DOVETAIL_ASSIGN_OR_RETURN(const bool awaits,
                              AwaitsRestore(first.object, clock));
    if (clock.sure && !awaits) return IfExpired::kDelete;
    DOVETAIL_MARK_IF("expiry: a write by a clock that nobody confirms",
                     !clock.sure);
    why = awaits ? "the backup that is being restored may still extend its TTL"
                 : "too few owners have confirmed this node's clock";
  }
  if (verdict == IfExpired::kIgnore ||
      (verdict == IfExpired::kRevive && WritesValue(first)))
    return verdict;
  return NotConfirmed(first.object, why);
}

absl::StatusOr<Partition::Expired> Partition::ExpiredIn(
    absl::Span<const crdt::Operation> operations, const ExpiryClock& clock) {
  Expired expired;
  if (clock.now_ms == 0) return expired;
  if (!clock.only_expired &&
      DOVETAIL_MUTANT("expiry: a write brings back what has expired")) {
    return expired;
  }
  std::set<crdt::ObjectId> seen;
  for (const crdt::Operation& operation : operations) {
    // Each look decodes the row, which may be large.
    if (operations.size() > 1 && !seen.insert(operation.object).second) {
      continue;
    }
    const absl::StatusOr<ObjectRows::Expiring> here =
        rows_.objects().ExpiryOf(operation.object);
    if (!here.ok()) {
      state_.Note(here.status());
      return here.status();
    }
    if (!here->HasExpired(clock.now_ms)) continue;
    if (here->is_abandoned()) {
      DOVETAIL_ASSIGN_OR_RETURN(
          const crdt::Leaf settings,
          rows_.objects().Get(operation.object, crdt::Path::OfExpiry()));
      // An edge has only announced its persist, and may refill it first.
      if (HasProvisionalNever(settings)) continue;
    }
    const absl::StatusOr<IfExpired> verdict = Judge(operation, clock);
    // It has no values that could return.
    if (here->is_abandoned() &&
        verdict.value_or(IfExpired::kRefuse) != IfExpired::kDelete)
      continue;
    DOVETAIL_RETURN_IF_ERROR(verdict.status());
    if (*verdict == IfExpired::kIgnore) continue;
    expired.ended.push_back(operation.object);
    if (*verdict == IfExpired::kRevive) {
      DOVETAIL_MARK("expiry: a write cannot confirm it");
      continue;  // its write time cancels the time
    }
    crdt::Operation gone;
    gone.object = operation.object;
    if (here->is_abandoned() &&
        !DOVETAIL_MUTANT("ttl: an emptied object is deleted")) {
      // The rest has not expired: tombstones, and values that are only hidden.
      gone.verb = crdt::Verb::kPersist;
      expired.small.push_back(std::move(gone));
      continue;
    }
    DOVETAIL_MARK("expiry: a write removes what has expired");
    gone.verb = crdt::Verb::kDelete;
    if (!here->large) {
      expired.small.push_back(std::move(gone));
    } else if (!expired.large) {
      expired.large = std::move(gone);
    }
  }
  return expired;
}

absl::StatusOr<std::vector<crdt::Operation>> Partition::TimesByBucket(
    absl::Span<const crdt::Operation> operations,
    const std::vector<bool>& not_observed, const Expired& expired,
    const ExpiryClock& clock) {
  std::vector<crdt::Operation> times;
  const auto has_default = [&clock](const crdt::Operation& one) {
    return DefaultTtlOf(*clock.buckets, one.object) > 0;
  };
  if (clock.buckets == nullptr || clock.buckets->empty() || clock.now_ms == 0 ||
      std::ranges::none_of(operations, has_default)) {
    return times;
  }
  const std::set<crdt::ObjectId> recreated = RecreatedIn(operations);
  for (const size_t i : DefaultTtlCandidates(operations, not_observed)) {
    const crdt::ObjectId& object = operations[i].object;
    const uint64_t ttl_ms = DefaultTtlOf(*clock.buckets, object);
    if (ttl_ms == 0) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring expiring,
                              rows_.objects().ExpiryOf(object));
    const bool exists =
        expiring.exists() || ReplacesUnseenValue(operations, object, applied());
    const bool begins_anew = ReplacesTime(operations[i]) ||
                             recreated.contains(object) ||
                             std::ranges::count(expired.ended, object) > 0;
    if (exists && !begins_anew) continue;
    DOVETAIL_MARK("expiry: by what the bucket says");
    crdt::Operation time;
    time.object = object;
    time.verb = crdt::Verb::kExpireAt;
    time.amount = static_cast<int64_t>(
        std::min(clock.now_ms + ttl_ms, crdt::kExpiresMsMax));
    times.push_back(std::move(time));
    // Later writes, and EXPIRE NX, must tell a default from what a client set.
    times.push_back(crdt::SetProvisionalExpiry(object, 0).back());
  }
  return times;
}

std::vector<crdt::Operation> Partition::NeversFor(
    absl::Span<const crdt::Operation> operations, const ExpiryClock& clock,
    AuthorId author) const {
  // The node's own persists only remove times, and have no clock.
  if (clock.now_ms == 0 || author == AuthorId::kCommands) return {};
  return crdt::NeverAfterPersists(operations);
}

absl::Status Partition::StampWrites(
    absl::Span<const crdt::Operation> operations, crdt::Delta& delta,
    const ExpiryClock& clock, bool is_retry) {
  if (DOVETAIL_BUGGIFY("rows: as before release 0.4.0"))
    return absl::OkStatus();
  const auto was_untimed = [&](const crdt::ObjectId& object) {
    const auto knew_time = [&](const Lifetime& one) {
      return one.known_ms() != 0 && operations[one.operation].object == object;
    };
    return ReplacesUnseenValue(operations, object, applied()) &&
           std::ranges::none_of(clock.lifetimes, knew_time) &&
           !DOVETAIL_MUTANT("ttl: a concurrent default covers an overwrite");
  };
  absl::Status status =
      is_retry ? AddStoredWriteTimes(rows_.objects(), delta)
               : AddWriteTimes(rows_.objects(), clock, was_untimed, delta);
  state_.Note(status);
  return status;
}

absl::StatusOr<MutateOutcome> Partition::MutateFirst(
    absl::Span<const crdt::Operation> operations,
    absl::FunctionRef<crdt::Timestamp(crdt::Timestamp)> stamp) {
  ExpiryClock clock;
  clock.times_ahead = true;
  DOVETAIL_ASSIGN_OR_RETURN(MutateOutcome outcome,
                            Mutate(operations, crdt::Path(), stamp, clock));
  // The operation itself has not begun.
  outcome.not_observed.clear();
  outcome.more = true;
  outcome.resume_after = crdt::Path();
  return outcome;
}

// Each part begins where the one before ended: from the beginning it would pass
// over all that these have removed, and a thousand parts over half a million
// rows each. But what others wrote before its time may arrive behind that
// point, and the object's time must not go before it does, or it would live for
// ever. So the last part has to remove all that there is; else it begins anew.
absl::StatusOr<MutateOutcome> Partition::RemovePart(
    const crdt::Operation& gone, const crdt::Path& after,
    absl::FunctionRef<crdt::Timestamp(crdt::Timestamp)> stamp) {
  DOVETAIL_RETURN_IF_ERROR(state_.Allows(Use::kMint));
  const auto is_over = [this](crdt::Dot entry) { return IsOver(entry); };
  crdt::DeltaBuilder builder(rows_.objects(), {actor_, next_counter_}, stamp,
                             {entries_.own_from, is_over});
  absl::StatusOr<crdt::MutationOutcome> removed = builder.Add(gone, after);
  if (!removed.ok()) {
    state_.Note(removed.status());
    return removed.status();
  }
  std::optional<crdt::Delta> delta = builder.Finish();
  if (!after.bytes().empty() && !removed->more) {
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring here,
                              rows_.objects().ExpiryOf(gone.object));
    const bool all = delta && delta->leaves.size() == here.leaves;
    if (!all && !DOVETAIL_MUTANT("expiry: what comes behind a removal stays")) {
      DOVETAIL_MARK("expiry: a removal in parts begins anew");
      return RemovePart(gone, crdt::Path(), stamp);
    }
  }
  MutateOutcome outcome;
  // The operation itself has not begun.
  outcome.more = true;
  outcome.expired_after = std::move(removed->resume_after);
  return ApplyMinted({&gone, 1}, std::move(delta), std::move(outcome));
}

}  // namespace dovetail::replica
