// The part of Cluster that enables features, and tells the shards of them.
#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "replica/cluster/cluster.h"

namespace dovetail::replica {

absl::Status Cluster::Enable(FeatureSet features, absl::Duration now) {
  if (features.Without(EnabledFeatures(config_)).empty()) {
    return absl::OkStatus();
  }
  DOVETAIL_RETURN_IF_ERROR(CheckSupported(features));
  if (features.Has(Feature::kOrigin) && !config_.origin) CreateOrigin(0);
  EnableFeatures(config_, features);
  OnChanged(/*new_ring=*/false, std::nullopt, now);
  EnableAutomaticFeatures(now);
  return absl::OkStatus();
}

void Cluster::EnableAutomaticFeatures(absl::Duration now) {
  const FeatureSet pending = kAutomaticFeatures.Without(told_features_);
  if (pending.empty() || !kDefaultFeatures.Without(told_features_).empty() ||
      !CheckSupported(pending).ok())
    return;
  EnableFeatures(config_, pending);
  OnChanged(/*new_ring=*/false, std::nullopt, now);
}

absl::Status Cluster::CheckSupported(FeatureSet features) const {
  std::map<NodeId, std::string> nodes;
  for (const NodeId node : reachable_) nodes[node] = NameOf(node);
  for (const RingMember& member : ring_->spec().members) {
    nodes[member.id] = NameOf(member.id);
  }
  // Previous owners still have data to transfer.
  if (!settled_) {
    const std::vector<NodeId>& gone = config_.ring->before()->gone;
    for (const RingMember& member : ring_before_->spec().members) {
      if (std::binary_search(gone.begin(), gone.end(), member.id)) continue;
      nodes[member.id] = crdt::Word(member.name);
    }
  }
  return announced_.CheckSupported(features.Without(told_features_), nodes);
}

FeatureSet Cluster::MissingAt(NodeId node) const {
  return announced_.MissingAt(node, told_features_);
}

absl::Status Cluster::CheckCompatible(NodeId node,
                                      const std::string& name) const {
  const FeatureSet missing = MissingAt(node);
  if (missing.empty()) return absl::OkStatus();
  return absl::FailedPreconditionError(UnsupportedBy(name, missing));
}

bool Cluster::PresumesWriteTimes() const {
  // Undated data is from an earlier release. Its cluster stays provisional if a
  // member never started, and must remain able to downgrade.
  return provisional() && !announced_.Of(process_.node)->has_undated_data &&
         announced_.AllHave(Feature::kWriteTimes);
}

void Cluster::TellFeatures() {
  const FeatureSet enabled = EnabledFeatures(config_);
  const bool presumes = PresumesWriteTimes();
  if (enabled == told_features_ && presumes == told_presumption_) return;
  told_presumption_ = presumes;
  events_.push_back(ClusterEvent::NewFeatures{enabled, presumes});
  if (std::exchange(told_features_, enabled) == enabled) return;
  Log(absl::StrCat("cluster features enabled: ", ToString(enabled)));
  for (const NodeId node : linked_) UpdateReach(node);
}

}  // namespace dovetail::replica
