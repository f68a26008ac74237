// A node's work on its database as a whole: backups, snapshots and compaction.
#ifndef DOVETAIL_SRC_SERVER_SERVICES_STORAGE_SERVICE_H_
#define DOVETAIL_SRC_SERVER_SERVICES_STORAGE_SERVICE_H_

#include <atomic>
#include <cstdint>
#include <mutex>
#include <string>

#include "absl/status/statusor.h"
#include "net/client_types.h"
#include "replica/store/rocks_storage.h"
#include "src/backup/snapshots.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

class StorageService {
 public:
  // Both must outlive it.
  StorageService(const Config& config, replica::RocksStorage& storage);

  // The hooks of net::Node with the same names, on their threads.
  absl::StatusOr<net::BackupMade> Backup(const std::string& name);
  absl::StatusOr<net::MaintenanceReply> Maintain(
      const net::MaintenanceRequest& request);
  void Housekeeping();
  uint64_t last_backup_ms() const { return last_backup_ms_; }

 private:
  std::string DirectoryFor(const std::string& name) const;
  absl::StatusOr<replica::ClusterConfig> StoredConfig() const;
  absl::StatusOr<backup::Manifest> Checkpoint(const std::string& directory);
  void NoteBackup(uint64_t time_ms);

  const Config& config_;
  replica::RocksStorage& storage_;
  backup::Snapshots snapshots_;
  // Kept beside the database, because backups are usually moved away.
  const std::string last_backup_file_;
  std::mutex last_backup_mutex_;
  std::atomic<uint64_t> last_backup_ms_ = 0;
};

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SERVICES_STORAGE_SERVICE_H_
