#include "replica/cluster/enabled_features.h"

namespace dovetail::replica {

FeatureSet EnabledFeatures(const ClusterConfig& config) {
  FeatureSet features = config.features;
  if (!config.rights.unused()) features.Add({Feature::kPermissions});
  if (config.origin) features.Add({Feature::kOrigin});
  if (config.redis) features.Add({Feature::kRedis});
  if (config.additions >= Additions::kLists) features.Add({Feature::kLists});
  if (config.additions >= Additions::kHll) features.Add({Feature::kHll});
  return features;
}

void EnableFeatures(ClusterConfig& config, FeatureSet features) {
  if (kRedisFeatures.Without(features).empty()) {
    config.redis = true;
    config.additions = Additions::kAll;
    features = features.Without(kRedisFeatures);
  }
  config.features.Add(features.Without({Feature::kOrigin}));
}

}  // namespace dovetail::replica
