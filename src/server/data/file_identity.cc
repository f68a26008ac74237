#include "src/server/data/file_identity.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <cerrno>

#include "absl/strings/str_cat.h"
#include "src/files/files.h"

namespace dovetail::server {

// The change time would not do: Kubernetes changes the owner at every mount.
absl::StatusOr<std::string> IdentityOfFile(const std::string& path) {
  struct statx file{};
  if (::statx(AT_FDCWD, path.c_str(), 0, STATX_INO | STATX_BTIME, &file) != 0)
    return files::FailedTo("examine", path, errno);
  if ((file.stx_mask & STATX_BTIME) == 0) file.stx_btime = {};
  return absl::StrCat("inode ", file.stx_ino, ", created ",
                      file.stx_btime.tv_sec, " s ", file.stx_btime.tv_nsec,
                      " ns\n");
}

}  // namespace dovetail::server
