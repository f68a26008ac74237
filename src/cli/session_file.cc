#include "src/cli/session_file.h"

#include <fcntl.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/cli/input.h"

namespace dovetail::cli {
namespace {

// A token for each of as many partitions as there may be.
constexpr BytesLimit kSessionFileLimit{"kSessionFileLimit", size_t{1} << 30};

// Of one command at a time that puts a session file into this directory: while
// it lives, the lock is held.
class DirectoryLock {
 public:
  explicit DirectoryLock(const std::string& directory)
      : fd_(open(directory.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)) {
    while (fd_ >= 0 && flock(fd_, LOCK_EX) != 0 && errno == EINTR) {
    }
  }
  ~DirectoryLock() {
    if (fd_ >= 0) close(fd_);
  }
  DirectoryLock(const DirectoryLock&) = delete;
  DirectoryLock& operator=(const DirectoryLock&) = delete;
  bool held() const { return fd_ >= 0; }

 private:
  const int fd_;
};

absl::Status Failed(const std::string& file) {
  return absl::UnavailableError(absl::StrCat("cannot write the session to ",
                                             file, ": ", strerror(errno)));
}

}  // namespace

absl::StatusOr<std::string> ReadSessionFile(const std::string& file) {
  std::error_code error;
  if (!std::filesystem::exists(file, error) && !error) return std::string();
  DOVETAIL_ASSIGN_OR_RETURN(const auto in, OpenInput(file));
  return ReadToEnd(*in, file, kSessionFileLimit);
}

absl::Status NoSessionFile(const std::string& file, const absl::Status& why) {
  return absl::InvalidArgumentError(
      absl::StrCat(file, " is not a session file: ", why.message()));
}

absl::Status UpdateSessionFile(
    const std::string& file,
    absl::FunctionRef<absl::StatusOr<std::string>(const std::string&)> add) {
  const std::string directory =
      std::filesystem::absolute(file).parent_path().string();
  const DirectoryLock lock(directory);
  if (!lock.held()) return Failed(file);
  absl::StatusOr<std::string> saved = ReadSessionFile(file);
  if (saved.ok()) saved = add(*saved);
  if (!saved.ok()) return absl::UnavailableError(saved.status().message());
  const std::string& bytes = *saved;
  const std::string aside = absl::StrCat(file, ".", getpid(), ".new");
  const int fd =
      open(aside.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
  if (fd < 0) return Failed(file);
  size_t done = 0;
  while (done < bytes.size()) {
    const ssize_t n = write(fd, bytes.data() + done, bytes.size() - done);
    if (n < 0 && errno == EINTR) continue;
    if (n < 0) break;
    done += static_cast<size_t>(n);
  }
  const bool written = done == bytes.size() && fsync(fd) == 0;
  const bool closed = close(fd) == 0;
  if (written && closed && rename(aside.c_str(), file.c_str()) == 0) return {};
  const absl::Status failed = Failed(file);
  unlink(aside.c_str());
  return failed;
}

}  // namespace dovetail::cli
