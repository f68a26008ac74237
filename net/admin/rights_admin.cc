#include "net/admin/rights_admin.h"

#include <algorithm>
#include <set>
#include <string>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/steady_now.h"

namespace dovetail::net {

void RightsAdmin::OnRules(std::vector<replica::RightsRule> rules) {
  std::erase_if(rules, [now = WallMs()](const replica::RightsRule& rule) {
    return HasEnded(rule.place, now);
  });
  if (rules != rules_->rules) {
    if (trust_ != nullptr) trust_->SetDenied(replica::DeniedBy(rules));
    rules_->rules = std::move(rules);
    ++rules_->version;
  }
  WatchDenials();
}

void RightsAdmin::WatchDenials() {
  if (watch_ != nullptr ||
      std::ranges::none_of(rules_->rules, replica::EndOfDenial,
                           &replica::RightsRule::place))
    return;
  watch_ = std::make_shared<char>();
  loop_.After(absl::Seconds(1), [this, alive = std::weak_ptr(watch_)] {
    if (alive.expired()) return;
    watch_.reset();
    OnRules(rules_->rules);
  });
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
    if (!change->give && change->place.bucket.empty() && trust_ != nullptr &&
        who == ToString(trust_->context()->name())) {
      return absl::InvalidArgumentError(absl::StrCat(
          who, " would cut itself off; send this to another node"));
    }
    DOVETAIL_RETURN_IF_ERROR(
        cluster.Do([&](replica::Cluster& its, absl::Duration now) {
          return its.ChangeRights(*change, wall_ms, now);
        }));
  }
  return rules_->rules;
}

}  // namespace dovetail::net
