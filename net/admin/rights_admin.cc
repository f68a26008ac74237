#include "net/admin/rights_admin.h"

#include <set>
#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/admin/cluster_view.h"
#include "net/io/repeated_log.h"
#include "net/peer/peer_link.h"

namespace dovetail::net {
namespace {

// Nodes of an earlier release refuse a configuration with rules in it, and
// close the link: the first rule has to wait until there are none.
absl::Status CheckAllKnowRights(ClusterDriver& driver) {
  const replica::Cluster& cluster = driver.cluster();
  if (!cluster.config().rights.unused()) return absl::OkStatus();
  return CheckAllKnow(
      cluster, driver.now(), "rights",
      [&](replica::NodeId node) { return driver.links().knows_rights(node); });
}

}  // namespace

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
          who, " cannot be denied: nobody would be left to take it back"));
    }
    DOVETAIL_RETURN_IF_ERROR(CheckAllKnowRights(cluster));
    DOVETAIL_RETURN_IF_ERROR(
        cluster.Do([&](replica::Cluster& its, absl::Duration now) {
          return its.ChangeRights(*change, wall_ms, now);
        }));
  }
  return rules_->rules;
}

}  // namespace dovetail::net
