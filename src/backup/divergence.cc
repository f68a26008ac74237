#include "src/backup/divergence.h"

#include <algorithm>
#include <cstdint>

#include "absl/strings/str_cat.h"
#include "replica/origin/fork_id.h"
#include "replica/origin/origin.h"

namespace dovetail::backup {
namespace {

bool AnyIdPair(const replica::OriginIds& first,
               const replica::OriginIds& second,
               bool (*matches)(uint64_t, uint64_t)) {
  return std::ranges::find_first_of(first, second, matches) != first.end();
}

// Null if the source has not diverged.
const char* HowDiverged(const replica::ClusterOrigin& source,
                        const replica::ClusterOrigin& target) {
  if (replica::Overlap(source.ids, target.ids)) return nullptr;
  if (replica::Overlap(source.restored, target.ids) ||
      AnyIdPair(source.restored, target.ids, replica::IsForkOf))
    return "was restored from this one";
  const replica::OriginIds history = target.History();
  const bool is_ancestor = replica::Overlap(source.ids, target.restored) ||
                           (!replica::IsKnownFork(source.ids) &&
                            AnyIdPair(history, source.ids, replica::IsForkOf));
  if (is_ancestor ||
      !AnyIdPair(source.History(), history, replica::AreRelatedIds))
    return nullptr;
  return "was copied or restored from the same original as this one";
}

}  // namespace

absl::Status CheckNotDiverged(const std::vector<Source>& sources,
                              const net::ClusterView& cluster) {
  for (const Source& source : sources) {
    const auto& origin = source.settings.config.origin;
    if (!origin || !cluster.origin) continue;
    const char* const how = HowDiverged(*origin, *cluster.origin);
    if (how == nullptr) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot restore ", source.label, ": its cluster ", how,
        ", so its deletes and overwrites would apply here. Pass --failback if "
        "you intend that; to add objects only, use `dovetail backup "
        "undelete`"));
  }
  return absl::OkStatus();
}

}  // namespace dovetail::backup
