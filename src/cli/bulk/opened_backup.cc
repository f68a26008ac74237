#include "src/cli/bulk/opened_backup.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "net/io/steady_now.h"
#include "src/cli/bucket_text.h"
#include "src/cli/bulk/schema_scan.h"
#include "src/cli/bulk/undelete_record.h"

namespace dovetail::cli {
namespace {

BucketSettings SavedProperties(const replica::ClusterConfig& saved,
                               const std::string& bucket) {
  const auto buckets = saved.buckets.All();
  const auto found = buckets.find(bucket);
  return found == buckets.end() ? BucketSettings() : found->second.settings;
}

absl::StatusOr<std::vector<std::string>> MissingSettings(
    Client& client, const replica::ClusterConfig& saved,
    const std::string& bucket) {
  std::vector<std::string> missing;
  BucketSettings properties = SavedProperties(saved, bucket);
  DOVETAIL_ASSIGN_OR_RETURN(const BucketPage now,
                            client.Buckets(net::DescribeBucket{bucket}));
  for (const BucketView& view : now.buckets) {
    std::erase_if(properties, [&](const auto& it) {
      return std::ranges::count(view.settings, it) > 0;
    });
  }
  if (!properties.empty())
    missing.push_back(absl::StrCat(
        "the properties ", PropertiesText(properties),
        " (see `dovetail bucket ",
        now.buckets.empty() || !now.buckets.front().configured ? "create"
                                                               : "update",
        "`)"));
  for (const replica::IndexDefinition& index : saved.indexes.All()) {
    if (index.bucket != bucket) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const BucketPage page,
                              client.Buckets(replica::IndexRequest{
                                  replica::IndexChange::kNone, index}));
    if (std::ranges::count(page.indexes, index) == 0)
      missing.push_back(
          absl::StrCat(ToString(index), " (see `dovetail index create`)"));
  }
  for (const replica::SchemaDefinition& schema : saved.schemas.All()) {
    if (schema.bucket != bucket) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const auto schemas, FetchSchemas(client, bucket));
    if (std::ranges::count(schemas, schema) == 0)
      missing.push_back(absl::StrCat(
          "this schema for the prefix ", crdt::QuoteJson(schema.prefix),
          " (see `dovetail schema set`): ", schema.text));
  }
  return missing;
}

}  // namespace

absl::Status OpenedBackup::Open(const std::string& directory,
                                const std::string& name, Partial partial) {
  opened_ms_ = net::WallMs();
  DOVETAIL_RETURN_IF_ERROR(set_.Add(directory, name));
  DOVETAIL_ASSIGN_OR_RETURN(coverage_, CoverageOf(set_.sources()));
  if (partial == Partial::kAccepted) return absl::OkStatus();
  const bool has_flag = partial == Partial::kRefused;
  if (!coverage_.missing.empty())
    return absl::FailedPreconditionError(
        absl::StrCat(directory, " has no complete copy of ",
                     PartitionsText(coverage_.missing),
                     "; add the backups of the other nodes",
                     has_flag ? ", or pass --partial" : ""));
  if (!coverage_.divergent.empty())
    return absl::FailedPreconditionError(absl::StrCat(
        "no single backup in ", directory, " has all writes to ",
        PartitionsText(coverage_.divergent), "; ",
        has_flag ? "pass --partial to use the best copy of each, or " : "",
        "merge them with `backup restore` into a new cluster"));
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<backup::BackupReader>> OpenedBackup::NewReader()
    const {
  return backup::BackupReader::Open(set_.sources(), coverage_, opened_ms_);
}

bool OpenedBackup::HasDefaultTtl(const std::string& bucket) const {
  return replica::PropertiesOf(SavedProperties(first().settings.config, bucket))
             .ttl_ms > 0;
}

absl::Status OpenedBackup::RecordUndelete(Client& client,
                                          std::ostream& notes) const {
  return cli::RecordUndelete(client, set_.sources(), coverage_, notes);
}

void OpenedBackup::NoteMissingSettings(Client& client,
                                       const std::string& bucket,
                                       std::ostream& notes) const {
  const auto missing = MissingSettings(client, first().settings.config, bucket);
  if (!missing.ok()) {
    notes << "dovetail: note: cannot compare the bucket's settings with the "
             "backup's: "
          << missing.status().message() << "\n";
    return;
  }
  if (missing->empty()) return;
  notes
      << "dovetail: warning: only objects are restored. In the backup, bucket "
      << crdt::Word(bucket) << " also had:\n";
  for (const std::string& setting : *missing) notes << "  " << setting << "\n";
}

}  // namespace dovetail::cli
