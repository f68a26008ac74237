#include "replica/edge/undeleted_increments.h"

#include <optional>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/origin/undelete_marks.h"

namespace dovetail::replica {

absl::Status CheckIncrementsNotUndeleted(const KnownCluster& known,
                                         const ClusterOrigin& cluster,
                                         PendingLog& log) {
  const OriginIds& history =
      known.origin.empty() ? known.former_origin : known.origin;
  if (Overlap(history, cluster.ids) || !HasUndeleted(cluster, history))
    return absl::OkStatus();
  // Pending increments count too: a reply may have been lost, and each carries
  // its writer's running total.
  std::optional<crdt::ObjectId> incremented;
  const auto look = [&](LoggedWrite&& logged) {
    for (const crdt::Operation& one : logged.write.operations) {
      if (one.verb == crdt::Verb::kAdd && crdt::HasTallies(one.target_type()))
        incremented = one.object;
    }
    return !incremented.has_value();
  };
  DOVETAIL_RETURN_IF_ERROR(log.Scan(0, look));
  if (!incremented) DOVETAIL_RETURN_IF_ERROR(log.ScanSaved(0, look));
  if (!incremented) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "`backup undelete` has copied increments from this edge's cluster to "
      "that one, so a sync could count the edge's twice, as in ",
      crdt::ToString(*incremented),
      "; nothing was exchanged. Sync with a cluster that was filled by `backup "
      "restore`, or export this edge and give the device a new one"));
}

}  // namespace dovetail::replica
