// Lists and reads the objects in backups without a cluster, each partition from
// its best copy.
#ifndef DOVETAIL_SRC_BACKUP_BACKUP_READER_H_
#define DOVETAIL_SRC_BACKUP_BACKUP_READER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/query.h"
#include "replica/store/keys.h"
#include "src/backup/restore_plan.h"

namespace dovetail::backup {

class BackupReader {
 public:
  // Objects that have expired by `now_ms` are absent. Errors: of OpenDatabase.
  static absl::StatusOr<std::unique_ptr<BackupReader>> Open(
      const std::vector<Source>& sources, const Coverage& coverage,
      uint64_t now_ms);
  ~BackupReader();

  // Starts a listing of that range of the key index; {} is all buckets.
  void Seek(const replica::KeyRange& range);
  // In order of bucket, key and type; nullopt at the end.
  absl::StatusOr<std::optional<crdt::ObjectId>> Next();
  // How many objects the listings have left out so far.
  uint64_t expired() const { return expired_; }

  absl::StatusOr<crdt::ReadResult> Read(const crdt::ReadSpec& spec);

 private:
  struct Node;
  BackupReader();

  replica::PartitionId PartitionOf(const crdt::ObjectId& object) const;
  absl::Status Refill(Node& node);

  std::map<size_t, std::unique_ptr<Node>> nodes_;  // by source
  std::vector<Node*> by_partition_;
  bool by_slot_ = false;
  uint64_t now_ms_ = 0;
  uint64_t expired_ = 0;
};

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_BACKUP_READER_H_
