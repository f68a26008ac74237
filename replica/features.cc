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

std::string UnsupportedBy(const std::string& node, FeatureSet missing) {
  return absl::StrCat("node ", node,
                      " runs an earlier release (missing features: ",
                      absl::StrJoin(missing.Names(), ", "), "); upgrade it");
}

}  // namespace dovetail::replica
