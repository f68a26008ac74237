#include "replica/features.h"

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"

namespace dovetail::replica {

std::vector<std::string> FeatureSet::Names() const {
  std::vector<std::string> names;
  for (const FeatureRow& row : kFeatureTable) {
    if (Has(row.feature)) names.emplace_back(row.name);
  }
  return names;
}

std::string ToString(FeatureSet features) {
  return features.empty() ? "none" : absl::StrJoin(features.Names(), ", ");
}

absl::Status NotEnabledYet(absl::string_view things) {
  return absl::FailedPreconditionError(absl::StrCat(
      things,
      " are not enabled in this cluster yet. In a new cluster, start all first "
      "members; after an upgrade, run `dovetail cluster upgrade finish`"));
}

std::string UnsupportedBy(const std::string& node, FeatureSet missing) {
  return absl::StrCat("node ", node,
                      " runs an earlier release (missing features: ",
                      ToString(missing), "); upgrade it");
}

}  // namespace dovetail::replica
