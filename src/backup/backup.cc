#include "src/backup/backup.h"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <filesystem>
#include <future>
#include <memory>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "crdt/check.h"
#include "replica/access/rights.h"
#include "replica/cluster/placement_of.h"
#include "replica/ownership/placement.h"
#include "replica/schema/schema_patterns.h"
#include "replica/shard/shard.h"
#include "replica/store/keys.h"
#include "replica/store/rocks_storage.h"
#include "src/backup/manifest.h"
#include "src/files/files.h"

namespace dovetail::backup {
namespace {

namespace fs = std::filesystem;

// Of a small file, as a manifest has it.
absl::StatusOr<std::string> HashOf(const std::string& path) {
  DOVETAIL_ASSIGN_OR_RETURN(const std::string content,
                            files::ReadFile(path, SIZE_MAX));
  return HexOf(replica::HashBytes(content));
}

// The files of a database, by name.
absl::StatusOr<std::vector<File>> FilesOf(const std::string& database) {
  std::vector<File> files;
  std::error_code error;
  for (fs::directory_iterator it(database, error), end; it != end && !error;
       it.increment(error)) {
    File file;
    file.name = it->path().filename().string();
    file.bytes = it->file_size(error);
    if (error) break;
    file.hash = '-';
    if (!IsTable(file.name)) {
      DOVETAIL_ASSIGN_OR_RETURN(file.hash, HashOf(it->path().string()));
    }
    files.push_back(std::move(file));
  }
  if (error) return files::FailedTo("read", database, error.value());
  std::sort(files.begin(), files.end(),
            [](const File& a, const File& b) { return a.name < b.name; });
  return files;
}

// A table as a link where that works, everything else as a copy for its owner
// alone. Durable, but for its name.
absl::Status Copy(const std::string& from, const std::string& to) {
  std::error_code error;
  if (IsTable(from)) {
    const fs::path file = fs::canonical(from, error);  // not a link to it
    if (!error) fs::create_hard_link(file, to, error);
    // Who put the backup there may not have synced it.
    if (!error) return files::SyncFile(to);
  }
  error.clear();
  fs::copy_file(from, to, error);
  if (error) return files::FailedTo("copy", from, error.value());
  fs::permissions(to, fs::perms::owner_read | fs::perms::owner_write, error);
  if (error) return files::FailedTo("restrict access to", to, error.value());
  return files::SyncFile(to);
}

absl::Status CheckFile(const std::string& backup, const File& file) {
  const std::string path = absl::StrCat(backup, "/", kDatabase, "/", file.name);
  std::error_code error;
  const uint64_t bytes = fs::file_size(path, error);
  if (error) {
    return absl::DataLossError(
        absl::StrCat("backup is missing ", path, ": ", error.message()));
  }
  if (bytes != file.bytes) {
    return absl::DataLossError(
        absl::StrCat(path, " has ", bytes, " bytes, expected ", file.bytes));
  }
  if (file.hash == "-") return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const std::string hash, HashOf(path));
  if (hash == file.hash) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat(path, " has changed since the backup: checksum mismatch"));
}

// A shard's advice is meant for a running node.
absl::Status BlameBackup(const absl::Status& error) {
  return {error.code(),
          absl::StrReplaceAll(
              error.message(),
              {{"replace this node's data, as after a disk failure",
                "the backup is corrupt, so use another or make a new one"}})};
}

// Every block in `range`, with its checksum.
absl::Status ReadAll(replica::Storage& storage, replica::Family family,
                     const replica::KeyRange& range) {
  return storage.View(replica::ReadMode::kBackground)
      ->Scan(family, range.begin, range.end,
             [](absl::string_view, absl::string_view) { return true; });
}

// The partitions whose number is `part` modulo `parts`, and a share of the
// rest.
absl::StatusOr<Contents> ExaminePart(replica::Storage& storage,
                                     const replica::Placement& alone,
                                     uint32_t part, uint32_t parts) {
  for (size_t i = part; i < replica::kFamilyCount; i += parts) {
    const auto family = static_cast<replica::Family>(i);
    if (family == replica::Family::kRows) continue;
    DOVETAIL_RETURN_IF_ERROR(ReadAll(storage, family, {}));
  }
  const replica::ShardOptions options;
  // It only reads, so that it needs no actor of its own.
  replica::Shard shard(options, alone, {.shard = part, .shards = parts},
                       storage);
  DOVETAIL_RETURN_IF_ERROR(shard.Open({}));
  DOVETAIL_RETURN_IF_ERROR(shard.VerifyDigests());
  Contents contents;
  for (const replica::PartitionDigest& digest : shard.Digests()) {
    contents.partitions_used += digest.events > 0 ? 1 : 0;
    contents.events += digest.events;
    contents.values += digest.row_entries;
    if (digest.events > 0) continue;
    // A partition that was being dropped has rows, but no digest.
    DOVETAIL_RETURN_IF_ERROR(ReadAll(
        storage, replica::Family::kRows,
        replica::RowsOfPartition(digest.partition, alone.partitions())));
  }
  return contents;
}

absl::StatusOr<Contents> Examine(const std::string& database,
                                 const Manifest& manifest,
                                 const VerifyProgress& progress) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::unique_ptr<replica::RocksStorage> storage,
      replica::RocksStorage::OpenForReading(database, {}));
  const replica::Placement alone(1, manifest.origin.partitions);
  const uint32_t parts = std::min(alone.partitions(), 128u);
  std::vector<absl::StatusOr<Contents>> found(parts, Contents());
  std::atomic<uint32_t> next = 0;
  std::atomic<uint32_t> done = 0;
  std::vector<std::future<void>> workers(
      std::clamp(std::thread::hardware_concurrency(), 2u, 16u));
  for (auto& worker : workers) {
    worker = std::async(std::launch::async, [&] {
      for (uint32_t part = next++; part < parts; part = next++, ++done) {
        found[part] = ExaminePart(*storage, alone, part, parts);
        if (!found[part].ok()) next = parts;
      }
    });
  }
  for (auto& worker : workers) {
    while (worker.wait_for(std::chrono::seconds(10)) !=
           std::future_status::ready) {
      if (progress) progress(100 * done / parts);
    }
    worker.get();
  }
  Contents contents{manifest};
  for (const absl::StatusOr<Contents>& part : found) {
    DOVETAIL_RETURN_IF_ERROR(BlameBackup(part.status()));
    contents.partitions_used += part->partitions_used;
    contents.events += part->events;
    contents.values += part->values;
  }
  return contents;
}

// By the first object of `bucket` for which it makes a difference.
absl::Status FindPlacement(replica::Storage& storage, const std::string& bucket,
                           uint32_t partitions, Settings& settings) {
  std::optional<std::string> row_by_hash;
  const replica::KeyRange range = replica::IndexRange(bucket, "");
  DOVETAIL_RETURN_IF_ERROR(storage.Scan(
      replica::Family::kIndex, range.begin, range.end,
      [&](absl::string_view key, absl::string_view) {
        const auto object = replica::ParseIndexKey(key);
        if (object.ok() &&
            replica::PartitionOf(bucket, object->key, partitions) !=
                replica::PartitionOf(bucket, object->key, partitions, true)) {
          row_by_hash = replica::MakeObjectKey(*object).HeaderKey();
        }
        return !row_by_hash && partitions > 1;
      }));
  if (!row_by_hash) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const auto row,
                            storage.Get(replica::Family::kRows, *row_by_hash));
  if (row) {
    settings.bucket_placed_by_hash = bucket;
  } else {
    settings.config.redis = true;
  }
  return absl::OkStatus();
}

// Programs of 0.4.0 refuse a backup with a feature that they do not know, and
// scheduled backups must outlast the upgrade of the nodes.
replica::ClusterConfig WithFeaturesInUse(replica::ClusterConfig config) {
  const auto is_new_rule = [](const replica::RightsRule& rule) {
    return replica::EndOfDenial(rule.place) != 0;
  };
  const auto is_new_schema = [](const replica::SchemaDefinition& schema) {
    return !replica::CheckNewSchema(schema.text, true).ok() &&
           replica::CheckNewSchema(schema.text, false).ok();
  };
  if (std::ranges::none_of(config.rights.Rules(), is_new_rule) &&
      std::ranges::none_of(config.schemas.All(), is_new_schema))
    config.features = config.features.Without({replica::Feature::kProtocol5});
  return config;
}

// Also checks the files against the manifest.
absl::StatusOr<replica::ClusterConfig> ReadConfig(const std::string& directory,
                                                  const Manifest& manifest) {
  replica::ClusterConfig config;
  for (const File& file : manifest.files) {
    DOVETAIL_RETURN_IF_ERROR(CheckFile(directory, file));
    if (file.name != kSettingsFile) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const std::string bytes,
                              files::ReadFile(absl::StrCat(
                                  directory, "/", kDatabase, "/", file.name)));
    DOVETAIL_ASSIGN_OR_RETURN(config, replica::DecodeClusterConfig(bytes));
  }
  return config;
}

}  // namespace

bool IsTable(absl::string_view name) {
  return absl::EndsWith(name, ".sst") || absl::EndsWith(name, ".blob");
}

absl::StatusOr<std::unique_ptr<replica::Storage>> OpenDatabase(
    const std::string& directory) {
  replica::RocksOptions options;
  options.block_cache_bytes = 16 << 20;
  options.open_files_max = 32;
  return replica::RocksStorage::OpenForReading(
      absl::StrCat(directory, "/", kDatabase), options);
}

absl::StatusOr<Copies> ReadCopies(const std::string& directory) {
  DOVETAIL_ASSIGN_OR_RETURN(const Manifest manifest, ReadManifest(directory));
  DOVETAIL_ASSIGN_OR_RETURN(const replica::ClusterConfig config,
                            ReadConfig(directory, manifest));
  DOVETAIL_ASSIGN_OR_RETURN(const auto storage, OpenDatabase(directory));
  const Origin& origin = manifest.origin;
  auto copies =
      CopiesIn(*storage, config, replica::NodeIdOf(origin.cluster, origin.node),
               origin.partitions);
  DOVETAIL_RETURN_IF_ERROR(BlameBackup(copies.status()));
  return copies;
}

absl::StatusOr<Copies> CopiesIn(replica::Storage& storage,
                                const replica::ClusterConfig& config,
                                replica::NodeId node, uint32_t partitions) {
  constexpr uint32_t kPartitionsAtOnce = 64;  // bounds the memory for digests
  replica::Placement placement(1, partitions);
  replica::Shard::Identity identity;
  if (config.ring) {
    DOVETAIL_ASSIGN_OR_RETURN(placement, replica::PlacementOf(*config.ring));
    identity.self = node;
  }
  Copies copies{{}, std::vector<crdt::EventSet>(placement.partitions())};
  const replica::ShardOptions options;
  identity.shards = std::max(1u, placement.partitions() / kPartitionsAtOnce);
  for (; identity.shard < identity.shards; ++identity.shard) {
    replica::Shard shard(options, placement, identity, storage);
    DOVETAIL_RETURN_IF_ERROR(shard.Open({}));
    AddShardCopies(shard.Copies(), copies.states);
    for (const replica::PartitionId partition : shard.Partitions()) {
      const crdt::EventSet& events = copies.events[Index(partition)] =
          shard.ContextOf(partition).applied;
      // A ring that came during the backup may have taken the partition away.
      DOVETAIL_ASSIGN_OR_RETURN(
          const auto tenure,
          storage.Get(replica::Family::kMeta, replica::TenureKey(partition)));
      if (config.ring && !tenure && events.empty())
        copies.states[Index(partition)] = replica::CopyState::kNone;
    }
  }
  return copies;
}

absl::StatusOr<Settings> ReadSettings(const std::string& directory) {
  DOVETAIL_ASSIGN_OR_RETURN(const Manifest manifest, ReadManifest(directory));
  Settings settings;
  DOVETAIL_ASSIGN_OR_RETURN(settings.config, ReadConfig(directory, manifest));
  if (settings.config.redis) return settings;
  DOVETAIL_ASSIGN_OR_RETURN(const auto storage, OpenDatabase(directory));
  for (int i = 0; i < replica::kRedisDatabases; ++i) {
    DOVETAIL_RETURN_IF_ERROR(FindPlacement(*storage, replica::RedisBucket(i),
                                           manifest.origin.partitions,
                                           settings));
  }
  return settings;
}

absl::StatusOr<Manifest> Create(replica::Storage& storage,
                                const std::string& directory,
                                const Origin& origin,
                                const replica::ClusterConfig* settings) {
  std::error_code error;
  if (fs::exists(directory, error)) {
    const bool is_complete =
        fs::exists(fs::path(directory) / kBackupFile, error);
    return absl::FailedPreconditionError(absl::StrCat(
        "backup: ",
        is_complete
            ? absl::StrCat("a backup already exists at ", directory,
                           "; use another name")
            : absl::StrCat(
                  directory,
                  " already exists but is not a complete backup: it has no ",
                  kBackupFile,
                  " file. If the node stopped during the backup, remove the "
                  "directory; otherwise use another name")));
  }
  DOVETAIL_RETURN_IF_ERROR(files::MakeDirectory(directory));
  absl::Cleanup remove = [&] { fs::remove_all(directory, error); };
  const std::string database = absl::StrCat(directory, "/", kDatabase);
  DOVETAIL_RETURN_IF_ERROR(storage.Checkpoint(database));
  if (settings != nullptr) {
    DOVETAIL_RETURN_IF_ERROR(files::WriteFile(
        absl::StrCat(database, "/", kSettingsFile),
        replica::EncodeClusterConfig(WithFeaturesInUse(*settings))));
  }
  Manifest manifest;
  manifest.origin = origin;
  DOVETAIL_ASSIGN_OR_RETURN(manifest.files, FilesOf(database));
  DOVETAIL_RETURN_IF_ERROR(files::SyncDirectory(database));
  DOVETAIL_RETURN_IF_ERROR(WriteManifest(directory, manifest));
  std::move(remove).Cancel();
  return manifest;
}

absl::Status CopyDatabase(const std::string& backup,
                          const std::string& target) {
  DOVETAIL_ASSIGN_OR_RETURN(const Manifest manifest, ReadManifest(backup));
  std::error_code error;
  if (fs::exists(target, error)) {
    return absl::FailedPreconditionError(
        absl::StrCat("backup: ", target, " already exists"));
  }
  // Under its name it is complete, also after a power failure.
  const std::string aside = target + ".copying";
  fs::remove_all(aside, error);
  if (error) return files::FailedTo("remove", aside, error.value());
  DOVETAIL_RETURN_IF_ERROR(files::MakeDirectory(aside));
  absl::Cleanup remove = [&] { fs::remove_all(aside, error); };
  for (const File& file : manifest.files) {
    DOVETAIL_RETURN_IF_ERROR(CheckFile(backup, file));
    if (file.name == kSettingsFile) continue;
    DOVETAIL_RETURN_IF_ERROR(
        Copy(absl::StrCat(backup, "/", kDatabase, "/", file.name),
             absl::StrCat(aside, "/", file.name)));
  }
  DOVETAIL_RETURN_IF_ERROR(files::SyncDirectory(aside));
  fs::rename(aside, target, error);
  if (error) return files::FailedTo("create", target, error.value());
  std::move(remove).Cancel();
  return files::SyncDirectory(fs::absolute(target).parent_path().string());
}

absl::StatusOr<Contents> Verify(const std::string& directory,
                                const VerifyProgress& progress) {
  DOVETAIL_ASSIGN_OR_RETURN(const Manifest manifest, ReadManifest(directory));
  for (const File& file : manifest.files) {
    DOVETAIL_RETURN_IF_ERROR(CheckFile(directory, file));
  }
  return Examine(absl::StrCat(directory, "/", kDatabase), manifest, progress);
}

}  // namespace dovetail::backup
