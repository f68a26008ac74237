#include "net/admin/rights_admin.h"

#include <set>
#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::net {

void RightsAdmin::OnRules(const std::vector<replica::RightsRule>& rules) {
  rules_->rules = rules;
  ++rules_->version;
  if (trust_ != nullptr) trust_->SetDenied(replica::DeniedBy(rules));
}

absl::StatusOr<RightsRules> RightsAdmin::Run(const RightsRequest& request,
                                             ClusterDriver& cluster,
                                             uint64_t wall_ms) {
  if (const auto* change = std::get_if<replica::RightsChange>(&request)) {
    const std::string& who = change->place.who;
    if (!change->give && change->place.bucket.empty() &&
        (who == "admin/*" || who == "node/*")) {
      return absl::InvalidArgumentError(absl::StrCat(
          who, " cannot be denied: nobody would be able to undo it"));
    }
    DOVETAIL_RETURN_IF_ERROR(
        cluster.cluster().CheckSupported({replica::Feature::kPermissions}));
    DOVETAIL_RETURN_IF_ERROR(
        cluster.Do([&](replica::Cluster& its, absl::Duration now) {
          return its.ChangeRights(*change, wall_ms, now);
        }));
  }
  return rules_->rules;
}

}  // namespace dovetail::net
