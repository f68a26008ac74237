#include "replica/cluster/cluster_events.h"

#include <utility>

namespace dovetail::replica {

void SettingsNotifier::Notify(const ClusterConfig& config,
                              std::vector<ClusterEvent::Any>& events) {
  BucketDefaults buckets;
  for (const auto& [bucket, info] : config.buckets.All())
    buckets.emplace(bucket, PropertiesOf(info.settings));
  if (buckets != *buckets_) {
    buckets_ = std::make_shared<const BucketDefaults>(std::move(buckets));
    events.emplace_back(ClusterEvent::NewBuckets{buckets_});
  }
  if (auto indexes = config.indexes.All();
      !config.indexes.unused() && indexes != indexes_) {
    indexes_ = indexes;
    events.emplace_back(ClusterEvent::NewIndexes{std::move(indexes)});
  }
  if (auto rights = config.rights.Rules(); rights != rights_) {
    rights_ = rights;
    events.emplace_back(ClusterEvent::NewRights{std::move(rights)});
  }
  if (config.transfers.paused != paused_) {
    paused_ = config.transfers.paused;
    events.emplace_back(ClusterEvent::PauseTransfers{paused_});
    events.emplace_back(
        ClusterEvent::LogLine{paused_ ? "partition transfers are paused"
                                      : "partition transfers have resumed"});
  }
  if (config.restores.Unfinished().empty() == restoring_) {
    restoring_ = !restoring_;
    events.emplace_back(ClusterEvent::Restoring{restoring_});
    events.emplace_back(ClusterEvent::LogLine{
        restoring_
            ? "a restore has begun; expired objects are kept until it has "
              "finished"
            : "the restore has ended; expired objects are deleted again"});
  }
}

}  // namespace dovetail::replica
