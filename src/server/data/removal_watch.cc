#include "src/server/data/removal_watch.h"

#include <sys/stat.h>

#include <cerrno>

namespace dovetail::server {

bool RemovalWatch::WasRemoved() {
  struct stat file{};
  if (::stat(lock_file_.c_str(), &file) != 0)
    return errno == ENOENT || errno == ENOTDIR;
  const std::pair found(file.st_dev, file.st_ino);
  if (!opened_) opened_ = found;
  return found != *opened_;
}

}  // namespace dovetail::server
