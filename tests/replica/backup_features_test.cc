#include "replica/cluster/backup_features.h"

#include <doctest/doctest.h>

#include <functional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "replica/features.h"

namespace dovetail::replica {
namespace {

TEST_CASE("A backup needs the features that its settings use, and no others") {
  using Change = std::function<absl::Status(ClusterConfig&)>;
  static constexpr NodeId kNode{1};
  const auto rule = [](const RightsPlace& place, const char* rights) -> Change {
    return [place, rights](ClusterConfig& config) {
      return config.rights.Change(kNode, 1, {place, *ParseRights(rights)});
    };
  };
  const auto index = [](const char* field) -> Change {
    return [field](ClusterConfig& config) {
      return config.indexes.Create(kNode, 1, {"b", field});
    };
  };
  const Change audit = [](ClusterConfig& config) {
    return config.buckets.Create(kNode, 1, "b", {{BucketProperty::kAudit, 1}});
  };
  const Change schema = [](ClusterConfig& config) {
    return config.schemas.Set(kNode, 1, {"b", "", "{}"});
  };
  const std::vector<std::pair<Feature, Change>> cases = {
      {Feature::kUsers, rule({"user/ann", "b", ""}, "read")},
      {Feature::kSharing, rule({"user/*", "b", "{l:$*}$?viewers"}, "read")},
      {Feature::kBackupPermission, rule({"client/job", "*", ""}, "backup")},
      {Feature::kAudit, audit},
      {Feature::kQueries, index("/a")},
      {Feature::kIndexWildcards, index("/a/~*")},
      {Feature::kSchemas, schema},
  };
  CHECK(CheckBackupFeatures({}, {}).ok());
  for (const auto& [feature, change] : cases) {
    const std::string name = ToString(FeatureSet{feature});
    CAPTURE(name);
    ClusterConfig backup;
    REQUIRE(change(backup) == absl::OkStatus());
    CHECK(CheckBackupFeatures(backup, kDefaultFeatures.Names()).ok());
    const absl::Status refused = CheckBackupFeatures(
        backup, kDefaultFeatures.Without({feature}).Names());
    CHECK(absl::IsFailedPrecondition(refused));
    CHECK(absl::StrContains(refused.message(), "cluster upgrade finish"));
  }
}

}  // namespace
}  // namespace dovetail::replica
