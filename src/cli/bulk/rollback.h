// `dovetail backup rollback`: gives a bucket or prefix the objects that it has
// in a backup, by new writes.
//
// A register or document is overwritten, so readers never miss it. Any other
// object that differs is deleted and then undeleted (undelete.h), because its
// writes would merge with what is there. It keeps no state: after an
// interruption the next run finds what still differs.
#ifndef DOVETAIL_SRC_CLI_BULK_ROLLBACK_H_
#define DOVETAIL_SRC_CLI_BULK_ROLLBACK_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <ostream>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "src/cli/bulk/export.h"
#include "src/cli/bulk/opened_backup.h"
#include "src/cli/bulk/range_diff.h"
#include "src/cli/bulk/undelete.h"

namespace dovetail::cli {

struct RollbackCounts {
  uint64_t unchanged = 0;
  uint64_t replaced = 0;
  uint64_t restored = 0;
  uint64_t deleted = 0;
  uint64_t skipped = 0;  // could not be replaced or restored

  uint64_t changes() const { return replaced + restored + deleted; }
};

class Rollback {
 public:
  // The references must outlive it.
  Rollback(Client& client, const OpenedBackup& backup, ExportOptions range,
           std::ostream& notes);

  // Changes nothing. `show` gets each object that differs.
  absl::StatusOr<RollbackCounts> Preview(
      const std::function<void(const ObjectId&, Difference)>& show);
  // Compares again, since the cluster may have changed. At most once.
  absl::Status Apply(bool writers_stopped, RollbackCounts& counts);

 private:
  using Step =
      std::function<absl::Status(Caller& backup, const ObjectId&, Difference)>;

  absl::Status Compare(RollbackCounts& counts, const Step& step);
  absl::Status Change(Caller& backup, const ObjectId& object,
                      Difference difference);
  absl::Status Overwrite(const ObjectId& object, const std::string& line);
  absl::Status Flush();

  Client& client_;
  const OpenedBackup& backup_;
  const ExportOptions range_;
  std::ostream& notes_;
  ReplacedObjects replaced_{client_, range_.call};
  Undeleter undeleter_;
  bool has_default_ttl_ = false;
  std::vector<ObjectId> deletes_;
  std::vector<Operation> overwrites_;
  size_t overwrite_bytes_ = 0;
  std::deque<ObjectId> last_missing_;  // that the undeleter may still skip
  uint64_t not_restored_ = 0;
  uint64_t not_replaced_ = 0;
};

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_ROLLBACK_H_
