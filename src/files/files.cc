#include "src/files/files.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <filesystem>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::files {
namespace {

namespace fs = std::filesystem;

std::string ParentOf(const std::string& path) {
  // With a slash at its end, a path would be its own parent.
  const size_t last = path.find_last_not_of('/');
  if (last == path.npos) return path.empty() ? "." : "/";
  const fs::path parent = fs::path(path.substr(0, last + 1)).parent_path();
  return parent.empty() ? "." : parent.string();
}

absl::Status Sync(const std::string& path, int flags) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC | flags);
  if (fd < 0) return FailedTo("open", path, errno);
  const absl::Cleanup close = [fd] { ::close(fd); };
  if (::fsync(fd) != 0) return FailedTo("sync", path, errno);
  return absl::OkStatus();
}

}  // namespace

absl::Status FailedTo(absl::string_view what, const std::string& path,
                      int error) {
  const std::string text =
      absl::StrCat("cannot ", what, " ", path, ": ", std::strerror(error));
  switch (error) {
    case ENOSPC:
    case EDQUOT:
    case EMFILE:
    case ENFILE:
      return absl::ResourceExhaustedError(text);
    case EIO:
      return absl::DataLossError(text);
    default:
      return absl::FailedPreconditionError(text);
  }
}

absl::Status CheckNotUrl(absl::string_view path) {
  const size_t slash = path.find('/');
  if (slash == path.npos || slash < 2 || path.substr(slash - 1, 3) != "://")
    return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      path, " is a URL, but a directory on this machine is required"));
}

absl::Status CheckBackupPlace(const std::string& directory) {
  if (const absl::Status local = CheckNotUrl(directory); !local.ok()) {
    return absl::InvalidArgumentError(absl::StrCat(
        local.message(), "; for object storage, see docs/backups.md"));
  }
  const std::string parent = ParentOf(directory);
  std::error_code error;
  // Whoever uses it reports any other error.
  if (fs::exists(parent, error) || error) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "cannot create ", directory, ": ", parent,
      " does not exist. Mount its disk, or create that directory first"));
}

absl::Status MakeDirectory(const std::string& directory) {
  DOVETAIL_RETURN_IF_ERROR(CheckNotUrl(directory));
  const std::string parent = ParentOf(directory);
  std::error_code error;
  if (!fs::exists(parent, error)) {
    const absl::Status made = MakeDirectory(parent);
    // Somebody else may have been faster.
    if (!made.ok() && !fs::is_directory(parent, error)) return made;
  }
  if (::mkdir(directory.c_str(), S_IRWXU) != 0) {
    return FailedTo("create", directory, errno);
  }
  return SyncDirectory(parent);
}

absl::Status WriteFile(const std::string& path, absl::string_view content) {
  return WriteFileInParts(path, [&]() -> absl::StatusOr<absl::string_view> {
    return std::exchange(content, {});
  });
}

absl::Status WriteFileInParts(
    const std::string& path,
    absl::FunctionRef<absl::StatusOr<absl::string_view>()> next) {
  const std::string aside = path + ".new";
  const int fd = ::open(aside.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC,
                        S_IRUSR | S_IWUSR);
  if (fd < 0) return FailedTo("create", aside, errno);
  const absl::Cleanup close = [fd] { ::close(fd); };
  for (absl::string_view content;;) {
    if (content.empty()) {
      const absl::StatusOr<absl::string_view> part = next();
      if (!part.ok()) return part.status();
      if (part->empty()) break;
      content = *part;
    }
    const ssize_t written = ::write(fd, content.data(), content.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return FailedTo("write", aside, errno);
    content.remove_prefix(static_cast<size_t>(written));
  }
  if (::fsync(fd) != 0) return FailedTo("sync", aside, errno);
  if (::rename(aside.c_str(), path.c_str()) != 0) {
    return FailedTo("create", path, errno);
  }
  return SyncDirectory(ParentOf(path));
}

absl::Status SyncFile(const std::string& path) { return Sync(path, 0); }

absl::Status SyncDirectory(const std::string& directory) {
  return Sync(directory, O_DIRECTORY);
}

absl::StatusOr<std::string> ReadFile(const std::string& path,
                                     size_t bytes_max) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return FailedTo("open", path, errno);
  const absl::Cleanup close = [fd] { ::close(fd); };
  std::string content;
  std::array<char, 65536> piece;
  while (true) {
    const ssize_t read = ::read(fd, piece.data(), piece.size());
    if (read == 0) return content;
    if (read < 0 && errno == EINTR) continue;
    if (read < 0) return FailedTo("read", path, errno);
    if (content.size() + static_cast<size_t>(read) > bytes_max) {
      return absl::FailedPreconditionError(absl::StrCat(
          "cannot read ", path, ": it is larger than ", bytes_max, " bytes"));
    }
    content.append(piece.data(), static_cast<size_t>(read));
  }
}

absl::StatusOr<std::optional<std::string>> ReadFileIfAny(
    const std::string& path) {
  std::error_code error;
  if (fs::status(path, error).type() == fs::file_type::not_found) {
    return std::optional<std::string>();
  }
  DOVETAIL_ASSIGN_OR_RETURN(std::string content, ReadFile(path));
  return std::optional<std::string>(std::move(content));
}

absl::StatusOr<std::string> ReadPart(const std::string& path, uint64_t offset,
                                     size_t bytes) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) return FailedTo("open", path, errno);
  const absl::Cleanup close = [fd] { ::close(fd); };
  std::string part(bytes, '\0');
  for (size_t done = 0; done < part.size();) {
    const ssize_t got = ::pread(fd, &part[done], part.size() - done,
                                static_cast<off_t>(offset + done));
    if (got < 0 && errno == EINTR) continue;
    if (got < 0) return FailedTo("read", path, errno);
    if (got == 0) part.resize(done);
    done += static_cast<size_t>(got);
  }
  return part;
}

absl::StatusOr<std::vector<std::string>> ListDirectory(
    const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (fs::directory_iterator it(directory, error), end; !error && it != end;
       it.increment(error))
    names.push_back(it->path().filename().string());
  if (error) return FailedTo("list", directory, error.value());
  std::ranges::sort(names);
  return names;
}

absl::Status RemoveAll(const std::string& path) {
  std::error_code error;
  fs::remove_all(path, error);
  return error ? FailedTo("remove", path, error.value()) : absl::OkStatus();
}

}  // namespace dovetail::files
