#include "replica/partition/persisted.h"

#include <cstddef>

#include "crdt/check.h"

namespace dovetail::replica {

absl::Status IgnoreRemovalsOfNever(ObjectRows& rows,
                                   absl::Span<const crdt::Operation> operations,
                                   std::vector<bool>& not_observed) {
  for (size_t i = 0; i < operations.size(); ++i) {
    const crdt::Operation& one = operations[i];
    const bool persists = one.verb == crdt::Verb::kPersist;
    if (not_observed[i] || !RemovesTimes(one)) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring stored,
                              rows.ExpiryOf(one.object));
    bool finds_more =
        !stored.times.is_never() || (!persists && stored.leaves > 1);
    for (size_t j = 0; j < i && !finds_more; ++j) {
      const crdt::Operation& earlier = operations[j];
      finds_more = earlier.object == one.object && !not_observed[j] &&
                   (!persists || crdt::SetsExpiry(earlier.verb));
    }
    not_observed[i] = !finds_more;
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
