// The part of SimCluster that tells shards of features and buckets, and so
// imitates an upgrade and a new disk.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/delta.h"
#include "tests/sim/workloads/schemas.h"
#include "tests/sim/world/shard_options.h"
#include "tests/sim/world/sim_cluster.h"

namespace dovetail::sim {
namespace {

bool IsDated(const std::string& delta) {
  return crdt::WithoutWriteTimes(delta).size() < delta.size();
}

bool HasWriteTimes(const replica::Envelope& envelope) {
  const auto& body = envelope.message.body;
  if (const auto* const write = std::get_if<replica::Replicate>(&body))
    return IsDated(write->delta);
  const auto* const chunk = std::get_if<replica::SyncDeltas>(&body);
  return chunk != nullptr && std::ranges::any_of(chunk->deltas, IsDated);
}

}  // namespace

// Without votes the plan alone decides, so that it can imitate an upgrade.
void SimCluster::UpdateFeatures(uint32_t node, Lane& lane) {
  replica::FeatureSet features = FeaturesAt(plan_.options, node, now_us());
  if (plan_.options.votes != 0) features.Add(lane.features);
  features.Add({replica::Feature::kRegionalGaps});  // for leases at a distance
  features.Add({replica::Feature::kJson});
  const bool presumes = lane.presumes_write_times;
  if (presumes) features = features.Without({replica::Feature::kWriteTimes});
  lane.has_write_times =
      presumes || features.Has(replica::Feature::kWriteTimes);
  lane.shard->HandleFeatures(features, presumes);
}

void SimCluster::UpdateBuckets(Lane& lane,
                               replica::BucketDefaults buckets) const {
  const auto its = buckets.find("b");
  lane.bucket =
      its == buckets.end() ? replica::BucketProperties() : its->second;
  if (plan_.options.schemas != 0) AddWorkloadSchema(buckets);
  lane.shard->HandleBuckets(
      std::make_shared<const replica::BucketDefaults>(std::move(buckets)));
}

void SimCluster::EndPresumption(uint32_t node, Lane& lane) {
  if (std::exchange(lane.presumes_write_times, false))
    UpdateFeatures(node, lane);
}

void SimCluster::CheckFormatsSent(uint32_t node,
                                  const replica::Output& output) {
  // Until the first node has finished the upgrade, any may be downgraded.
  if (now_us() >= plan_.options.upgrade_us) return;
  if (std::ranges::any_of(output.messages, HasWriteTimes)) {
    observer_.OnViolation(absl::StrCat(
        "node ", node, " sends write times before the upgrade is finished"));
  }
}

}  // namespace dovetail::sim
