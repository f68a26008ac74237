// The part of SimCluster that tells shards of flags and buckets, and how to
// store rows.
#include <cstdint>
#include <memory>
#include <utility>

#include "replica/hash.h"
#include "tests/sim/workloads/schemas.h"
#include "tests/sim/world/sim_cluster.h"

namespace dovetail::sim {

// The workloads start before the founders have met, so the plan decides.
void SimCluster::UpdateFlags(Lane& lane) {
  const PlanOptions& options = plan_.options;
  replica::ClusterFlags flags{true, options.redis != 0};
  if (options.votes != 0) flags.features = lane.flags.features;
  if (options.protocol5 != 0) flags.features = replica::FeatureSet::All();
  lane.shard->HandleFlags(flags);
}

void SimCluster::UpdateRowFormat() {
  const PlanOptions& options = plan_.options;
  if (options.old_rows_until_us == 0) return;
  const bool is_old = now_us() < options.old_rows_until_us;
  constexpr int64_t kNoLimit = int64_t{1} << 30;
  shard_options_.narrow_entries_max =
      static_cast<size_t>(is_old ? kNoLimit : options.narrow_entries_max);
  shard_options_.fold_writers_min =
      static_cast<size_t>(is_old ? kNoLimit : options.fold_writers_min);
  if (hooks_ != nullptr) hooks_->SetOldRows(is_old);
}

void SimCluster::UpdateBuckets(Lane& lane,
                               replica::BucketDefaults buckets) const {
  const auto its = buckets.find("b");
  lane.bucket =
      its == buckets.end() ? replica::BucketProperties() : its->second;
  if (plan_.options.schemas != 0) AddWorkloadSchema(buckets);
  if (!has_strict_redis())
    buckets[replica::RedisBucket(0)].quorums = replica::Quorums::kSloppy;
  lane.shard->HandleBuckets(
      std::make_shared<const replica::BucketDefaults>(std::move(buckets)));
}

}  // namespace dovetail::sim
