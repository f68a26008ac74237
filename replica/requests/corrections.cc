#include "replica/requests/corrections.h"

#include <utility>

#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/shard/request_owner.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {
namespace {

// Corrections write no timestamped value.
crdt::Timestamp SameTimestamp(crdt::Timestamp observed) { return observed; }

}  // namespace

absl::Status AppliedCorrections::ApplyAs(
    AuthorId author, absl::Span<const crdt::Operation> operations) {
  MutateOutcome outcome;
  do {
    DOVETAIL_ASSIGN_OR_RETURN(
        outcome,
        partition_.Mutate(operations, outcome.resume_after, SameTimestamp,
                          {.times_ahead = true, .schemas = schemas_}, author));
    if (outcome.minted) Add(*std::move(outcome.minted));
  } while (outcome.more);
  return absl::OkStatus();
}

absl::Status Corrections::Remove(crdt::ObservedToken token, AuthorId author) {
  crdt::Operation removal;
  removal.object = token.object;
  removal.verb = crdt::Verb::kDelete;
  removal.observed = std::move(token);
  return ApplyAs(author, {&removal, 1});
}

absl::StatusOr<std::optional<MutateOutcome>> AppliedCorrections::RemoveExpired(
    absl::Span<const crdt::Operation> operations, ExpiryClock clock) {
  clock.only_expired = true;
  DOVETAIL_ASSIGN_OR_RETURN(
      MutateOutcome removed,
      partition_.Mutate(operations, {}, SameTimestamp, clock));
  if (removed.more) return removed;
  if (removed.minted) Add(*std::move(removed.minted));
  return std::nullopt;
}

void AppliedCorrections::Add(MutateOutcome::Minted minted) {
  DOVETAIL_TELL("write: ran",
                static_cast<uint64_t>(RequestOf(RequestOwner::kReaper, 0)),
                Index(partition_.id()), crdt::ActorBits(minted.events.actor),
                minted.events.first, minted.events.count, 0);
  deltas_.push_back(std::move(minted.delta));
}

}  // namespace dovetail::replica
