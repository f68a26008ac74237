// Notices that the database was deleted, moved or replaced under a running
// node. RocksDB would go on writing to files that the next start cannot find.
#ifndef DOVETAIL_SRC_SERVER_DATA_REMOVAL_WATCH_H_
#define DOVETAIL_SRC_SERVER_DATA_REMOVAL_WATCH_H_

#include <sys/types.h>

#include <optional>
#include <string>
#include <utility>

namespace dovetail::server {

class RemovalWatch {
 public:
  // Requires: the database in that directory is open.
  explicit RemovalWatch(const std::string& database)
      : lock_file_(database + "/LOCK") {}

  // The first call notes which file it is. An I/O error is not a removal.
  bool WasRemoved();

 private:
  // RocksDB keeps it open, so no other file can get its inode.
  const std::string lock_file_;
  std::optional<std::pair<dev_t, ino_t>> opened_;
};

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_DATA_REMOVAL_WATCH_H_
