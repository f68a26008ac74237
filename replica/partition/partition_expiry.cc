// Partition: writes that find their object expired and not yet removed. What
// they add must not bring back what nobody is shown any more, so they remove it
// first: an ordinary delete of what is observed here.
#include <algorithm>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/expiry.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "replica/hash.h"
#include "replica/partition/default_ttl.h"
#include "replica/partition/partition.h"

namespace dovetail::replica {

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
    if (!crdt::HasExpired(here->expires_ms, clock.now_ms)) continue;
    if (!clock.sure) {
      DOVETAIL_MARK("expiry: a write by a clock that nobody confirms");
      return absl::UnavailableError(absl::StrCat(
          crdt::ToString(operation.object),
          " has expired according to this node's clock, which too few owners "
          "have confirmed; nothing was written, write to another node"));
    }
    DOVETAIL_MARK("expiry: a write removes what has expired");
    crdt::Operation gone;
    gone.object = operation.object;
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
  if (clock.buckets == nullptr || clock.buckets->empty() || clock.now_ms == 0) {
    return times;
  }
  for (const size_t i : DefaultTtlCandidates(operations, not_observed)) {
    const crdt::ObjectId& object = operations[i].object;
    const auto bucket = clock.buckets->find(object.bucket);
    if (bucket == clock.buckets->end() || bucket->second.ttl_ms == 0) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring expiring,
                              rows_.objects().ExpiryOf(object));
    const bool here = expiring.exists();
    const bool begins_anew =
        ReplacesTime(operations[i]) ||
        std::any_of(expired.small.begin(), expired.small.end(),
                    [&](const auto& gone) { return gone.object == object; });
    if (here && !begins_anew) continue;
    DOVETAIL_MARK("expiry: by what the bucket says");
    crdt::Operation time;
    time.object = object;
    time.verb = crdt::Verb::kExpireAt;
    time.amount = static_cast<int64_t>(
        std::min(clock.now_ms + bucket->second.ttl_ms, crdt::kExpiresMsMax));
    times.push_back(std::move(time));
    // EXPIRE NX must tell a default from what the client has set.
    if (IsRedisBucket(object.bucket))
      times.push_back(crdt::SetProvisionalExpiry(object, 0).back());
  }
  return times;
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
  const std::optional<crdt::Delta> delta = builder.Finish();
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
  return ApplyMinted({&gone, 1}, delta, std::move(outcome));
}

}  // namespace dovetail::replica
