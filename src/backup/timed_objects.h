// Lists the objects that have an expiry time in a node's backup, whether or not
// it has passed.
#ifndef DOVETAIL_SRC_BACKUP_TIMED_OBJECTS_H_
#define DOVETAIL_SRC_BACKUP_TIMED_OBJECTS_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "crdt/event_set.h"
#include "crdt/token.h"
#include "replica/store/keys.h"
#include "replica/store/row_store.h"
#include "src/backup/restore_plan.h"

namespace dovetail::backup {

class TimedObjects {
 public:
  // All of one partition; empty at the end.
  struct Page {
    replica::PartitionId partition{};
    std::vector<crdt::ObjectId> objects;
  };

  // Errors: of OpenDatabase.
  static absl::StatusOr<std::unique_ptr<TimedObjects>> Open(
      const Source& source);

  absl::StatusOr<Page> Next(size_t limit);

  // Whether `token`, from a read of another cluster or of a later state, shows
  // a value that this backup has never seen. Errors: of ReadCopies.
  absl::StatusOr<bool> LacksValueOf(replica::PartitionId partition,
                                    const crdt::ObservedToken& token);

 private:
  TimedObjects(const Source& source, std::unique_ptr<replica::Storage> storage);

  const std::string directory_;
  const uint32_t partitions_;
  const std::unique_ptr<replica::Storage> storage_;
  replica::RowStore rows_;
  std::vector<crdt::EventSet> events_;  // by partition; read on first use
  uint32_t partition_ = 0;
  std::string resume_at_;  // within `partition_`
};

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_TIMED_OBJECTS_H_
