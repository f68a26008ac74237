#include "replica/cluster/backup_features.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "replica/features.h"

namespace dovetail::replica {

absl::Status CheckBackupFeatures(const ClusterConfig& backup,
                                 const std::vector<std::string>& enabled) {
  struct Use {
    bool is_used;
    Feature feature;
    const char* settings;
  };
  const auto& indexes = backup.indexes.All();
  const Use uses[] = {
      {backup.rights.HasUsers(), Feature::kUsers, "rules for end users"},
      {backup.rights.HasSharing(), Feature::kSharing, "rules with $*"},
      {backup.rights.GrantsBackups(), Feature::kBackupPermission,
       "rules with `backup`"},
      {backup.buckets.Mentions(BucketProperty::kAudit), Feature::kAudit,
       "audited buckets"},
      {!indexes.empty(), Feature::kQueries, "indexes"},
      {std::ranges::any_of(indexes, &IndexDefinition::has_wildcard),
       Feature::kIndexWildcards, "indexes with ~*"},
      {!backup.schemas.All().empty(), Feature::kSchemas, "schemas"},
  };
  for (const Use& use : uses) {
    const std::string name = ToString(FeatureSet{use.feature});
    if (use.is_used && std::ranges::count(enabled, name) == 0) {
      return NotEnabledYet(
          absl::StrCat("the backup has ", use.settings, ", which"));
    }
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
