#include "src/server/services/storage_service.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <functional>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/steady_now.h"
#include "replica/hash.h"
#include "src/files/files.h"
#include "src/server/data/cluster_file.h"
#include "src/server/data/node_file.h"

namespace dovetail::server {
namespace {

bool HasAllItOwns(const replica::CopyStates& copies, const replica::Ring& ring,
                  replica::NodeId node) {
  for (size_t p = 0; p < copies.size(); ++p) {
    if (ring.Owns(node, static_cast<replica::PartitionId>(p)) &&
        copies[p] != replica::CopyState::kComplete)
      return false;
  }
  return ring.Find(node) != nullptr;
}

}  // namespace

StorageService::StorageService(const Config& config,
                               replica::RocksStorage& storage)
    : config_(config),
      storage_(storage),
      snapshots_(std::filesystem::absolute(config.data_dir) / "snapshots.tmp",
                 std::bind_front(&StorageService::Checkpoint, this)),
      last_backup_file_(absl::StrCat(config.data_dir, "/", kDatabaseDirectory,
                                     "/LAST_BACKUP")) {
  const auto text = files::ReadFile(last_backup_file_);
  uint64_t time_ms = 0;
  if (text.ok() && absl::SimpleAtoi(*text, &time_ms)) last_backup_ms_ = time_ms;
}

std::string StorageService::DirectoryFor(const std::string& name) const {
  const std::string directory = std::filesystem::absolute(
      absl::StrCat(config_.backup_dir.empty() ? config_.data_dir + "/backups"
                                              : config_.backup_dir,
                   "/", name));
  const auto first = backup::ReadManifest(directory);
  const bool shared = first.ok() && first->origin.cluster == config_.cluster &&
                      first->origin.node != config_.node;
  return shared ? absl::StrCat(directory, "/", backup::kOtherNodes, "/",
                               config_.node)
                : directory;
}

// From the file, because this is not the thread that changes it.
absl::StatusOr<replica::ClusterConfig> StorageService::StoredConfig() const {
  DOVETAIL_ASSIGN_OR_RETURN(const auto state,
                            LoadClusterState(config_.data_dir));
  if (state) return state->config;
  return absl::FailedPreconditionError(absl::StrCat(
      "backup: ", config_.data_dir, " has no file ", kClusterFile));
}

absl::StatusOr<backup::Manifest> StorageService::Checkpoint(
    const std::string& directory) {
  DOVETAIL_ASSIGN_OR_RETURN(const replica::ClusterConfig cluster,
                            StoredConfig());
  // A checkpoint flushes, and a flush that finds no room would end the process.
  std::error_code unknown;
  const uint64_t free =
      std::filesystem::space(
          absl::StrCat(config_.data_dir, "/", kDatabaseDirectory), unknown)
          .available;
  if (const uint64_t needed = storage_.stats().memtable_bytes + (1 << 20);
      free < needed)
    return absl::ResourceExhaustedError(absl::StrCat(
        "a backup needs up to ", needed,
        " bytes on the data's disk to flush, but ", free, " are free"));
  return backup::Create(
      storage_, directory,
      {config_.cluster, config_.node, config_.partitions, net::WallMs()},
      &cluster);
}

absl::StatusOr<net::BackupMade> StorageService::Backup(
    const std::string& name) {
  DOVETAIL_RETURN_IF_ERROR(backup::CheckName(name));
  DOVETAIL_RETURN_IF_ERROR(files::CheckNotUrl(config_.backup_dir));
  // Released configurations rely on getting its parents created.
  if (!files::CheckBackupPlace(config_.backup_dir).ok()) {
    spdlog::warn(
        "backup_dir: creating {} and its missing parents; is its disk mounted?",
        config_.backup_dir);
  }
  const std::string directory = DirectoryFor(name);
  DOVETAIL_ASSIGN_OR_RETURN(const backup::Manifest made, Checkpoint(directory));
  spdlog::info("backup {}: {} files, {} bytes", directory, made.files.size(),
               made.bytes());
  DOVETAIL_ASSIGN_OR_RETURN(const backup::Copies copies,
                            backup::ReadCopies(directory));
  DOVETAIL_ASSIGN_OR_RETURN(const replica::ClusterConfig cluster,
                            StoredConfig());
  // Clients of 0.4.0 send no NoteBackup.
  if (HasAllItOwns(copies.states, *replica::ComputeShared(cluster.ring->ring()),
                   replica::NodeIdOf(config_.cluster, config_.node)))
    NoteBackup(made.origin.time_ms);
  return net::BackupMade{directory, made.files.size(), made.bytes(),
                         EncodeCopyStates(copies.states)};
}

void StorageService::NoteBackup(uint64_t time_ms) {
  const std::lock_guard lock(last_backup_mutex_);
  last_backup_ms_ = time_ms;
  const absl::Status noted =
      files::WriteFile(last_backup_file_, absl::StrCat(time_ms, "\n"));
  if (!noted.ok())
    spdlog::warn("after a restart, the metrics will not show this backup: {}",
                 std::string(noted.message()));
}

absl::StatusOr<net::MaintenanceReply> StorageService::Maintain(
    const net::MaintenanceRequest& request) {
  net::MaintenanceReply reply;
  if (const auto* take = std::get_if<net::TakeSnapshot>(&request)) {
    // Its flush would wait for the backlog, and hold up housekeeping and
    // shutdown.
    if (storage_.WritePressure() > 0.8)
      return absl::UnavailableError("its compactions are too far behind");
    DOVETAIL_RETURN_IF_ERROR(snapshots_.Take(take->id, net::SteadyNow()));
  } else if (const auto* read = std::get_if<net::ReadSnapshot>(&request)) {
    DOVETAIL_ASSIGN_OR_RETURN(reply.data,
                              snapshots_.Read(*read, net::SteadyNow()));
  } else if (const auto* release =
                 std::get_if<net::ReleaseSnapshot>(&request)) {
    DOVETAIL_RETURN_IF_ERROR(snapshots_.Release(release->id));
  } else if (const auto* note = std::get_if<net::NoteBackup>(&request)) {
    const uint64_t now_ms = net::WallMs();
    NoteBackup(now_ms - std::min(now_ms, note->began_ms_ago));
  } else if (const auto* compact = std::get_if<net::Compact>(&request)) {
    if (compact->start) storage_.RequestCompaction();
    reply.compaction = storage_.compaction();
  } else {
    return absl::InvalidArgumentError("this request is not for the storage");
  }
  return reply;
}

void StorageService::Housekeeping() {
  storage_.ReclaimSpace();
  const absl::Status expired = snapshots_.Expire(net::SteadyNow());
  if (!expired.ok()) spdlog::warn("{}", std::string(expired.message()));
}

}  // namespace dovetail::server
