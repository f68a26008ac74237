#include "replica/cluster/cluster_events.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/text.h"
#include "replica/schema/schema_patterns.h"
#include "replica/schema/schemas.h"

namespace dovetail::replica {

void SettingsNotifier::SetSchemas(std::vector<SchemaDefinition> all,
                                  std::vector<ClusterEvent::Any>& events) {
  auto known = std::exchange(compiled_, {});
  SchemasByBucket by_bucket;
  std::string fault;
  for (const SchemaDefinition& one : all) {
    compiled_.insert(known.extract(one.text));
    if (!compiled_.contains(one.text))
      compiled_.emplace(one.text, CompileSchema(one.text, CompileWithRe2));
    const crdt::JsonSchema& schema = compiled_.at(one.text);
    by_bucket[one.bucket].Add(one, schema);
    if (schema.fault().ok() || !fault.empty()) continue;
    fault = absl::StrCat("bucket ", crdt::Word(one.bucket), ", prefix ",
                         crdt::QuoteJson(one.prefix), ": ",
                         schema.fault().message());
  }
  if (!fault.empty() && fault != schema_fault_) {
    events.emplace_back(ClusterEvent::LogLine{
        "this node refuses the writes that a schema covers: " + fault});
  }
  schema_fault_ = std::move(fault);
  schemas_.clear();
  for (auto& [bucket, schemas] : by_bucket)
    schemas_[bucket] = std::make_shared<BucketSchemas>(std::move(schemas));
  schema_definitions_ = std::move(all);
}

void SettingsNotifier::Notify(const ClusterConfig& config,
                              std::vector<ClusterEvent::Any>& events) {
  BucketDefaults buckets;
  for (const auto& [bucket, info] : config.buckets.All())
    buckets.emplace(bucket, PropertiesOf(info.settings));
  if (auto all = config.schemas.All(); all != schema_definitions_)
    SetSchemas(std::move(all), events);
  for (const auto& [bucket, schemas] : schemas_)
    buckets[bucket].schemas = schemas;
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
