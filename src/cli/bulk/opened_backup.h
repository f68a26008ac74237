// A backup from which a command reads the objects of one bucket.
#ifndef DOVETAIL_SRC_CLI_BULK_OPENED_BACKUP_H_
#define DOVETAIL_SRC_CLI_BULK_OPENED_BACKUP_H_

#include <cstdint>
#include <memory>
#include <ostream>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "src/backup/backup_reader.h"
#include "src/backup/backup_set.h"
#include "src/client/client.h"

namespace dovetail::cli {

class OpenedBackup {
 public:
  // What to do if it lacks writes to some partitions. kRefused: --partial
  // helps.
  enum class Partial : uint8_t { kAccepted, kRefused, kImpossible };

  // Errors: those of BackupSet; FailedPrecondition if it is partial.
  absl::Status Open(const std::string& directory, const std::string& name,
                    Partial partial);

  // Each lists once, from the start. Objects expire by the time of Open().
  absl::StatusOr<std::unique_ptr<backup::BackupReader>> NewReader() const;
  absl::Status Explain(const absl::Status& error) const {
    return set_.Explain(error);
  }
  const backup::Source& first() const { return set_.sources().front(); }
  bool HasDefaultTtl(const std::string& bucket) const;

  // As in undelete_record.h.
  absl::Status RecordUndelete(Client& client, std::ostream& notes) const;
  // Names the properties, indexes and schemas that the bucket had in the
  // backup, and does not have in the cluster.
  void NoteMissingSettings(Client& client, const std::string& bucket,
                           std::ostream& notes) const;

 private:
  backup::BackupSet set_;
  backup::Coverage coverage_;
  uint64_t opened_ms_ = 0;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_OPENED_BACKUP_H_
