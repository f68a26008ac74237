#include "replica/conditions/member_guard.h"

#include <algorithm>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/query.h"
#include "replica/access/user_rules.h"
#include "replica/requests/event_search.h"

namespace dovetail::replica {
namespace {

absl::StatusOr<bool> IsInAnySet(crdt::StateView& state,
                                const MemberGuard& guard,
                                const std::string& subject, uint64_t now_ms) {
  for (const crdt::ObjectId& set : guard) {
    crdt::ReadSpec spec;
    spec.object = set;
    spec.element = subject;
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::ReadResult read,
                              crdt::Query(state, spec, now_ms));
    if (read.view.flag) return true;
  }
  return false;
}

absl::Status NoMemberError(const WriteRequest& write) {
  return absl::PermissionDeniedError(
      absl::StrCat(kUserPrefix, write.subject,
                   " may not write here without being a member; nothing was "
                   "written"));
}

}  // namespace

absl::Status FitGuards(FeatureSet features, WriteRequest& write) {
  if (features.Has(Feature::kProtocol5)) return absl::OkStatus();
  if (std::ranges::any_of(write.guards, &MemberGuard::empty))
    return NoMemberError(write);
  write.guards.clear();
  return absl::OkStatus();
}

absl::Status CheckGuards(crdt::StateView& state, const WriteRequest& write,
                         uint64_t now_ms) {
  for (const MemberGuard& guard : write.guards) {
    DOVETAIL_ASSIGN_OR_RETURN(const bool is_member,
                              IsInAnySet(state, guard, write.subject, now_ms));
    if (is_member || DOVETAIL_MUTANT("conditions: a guard admits everybody"))
      continue;
    return NoMemberError(write);
  }
  return absl::OkStatus();
}

absl::Status CheckGuardedTokens(const WriteRequest& write,
                                absl::Span<const crdt::Operation> operations,
                                absl::FunctionRef<bool(crdt::Dot)> is_known) {
  for (const crdt::Operation& operation : operations) {
    if (std::ranges::all_of(DotsToGuard(write, operation), is_known) ||
        DOVETAIL_MUTANT("conditions: a guarded token may name any event"))
      continue;
    const std::string set = crdt::ToString(operation.object);
    if (write.search == EventSearch::kAskedAllOwners) {
      return absl::InvalidArgumentError(absl::StrCat(
          "this write to ", set,
          " builds on one that no replica has; discard it, and read the set "
          "again"));
    }
    return absl::UnavailableError(absl::StrCat(
        "this write to ", set,
        " builds on one that has not reached the partition's leaseholder; "
        "nothing was written. Try again"));
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
