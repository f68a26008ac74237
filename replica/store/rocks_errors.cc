#include "replica/store/rocks_errors.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <initializer_list>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"

namespace dovetail::replica {
namespace {

bool EndsInOneOf(const rocksdb::Status& status,
                 std::initializer_list<int> errors) {
  const std::string text = status.ToString();
  return std::any_of(errors.begin(), errors.end(), [&text](int error) {
    return absl::EndsWith(text, std::strerror(error));
  });
}

// A checkpoint that cannot clear its staging directory is "aborted", and keeps
// only the text of its cause (CheckpointImpl::CreateCheckpoint in RocksDB 11).
bool IsIoError(const rocksdb::Status& status) {
  return status.IsIOError() ||
         (status.IsAborted() &&
          absl::StrContains(status.ToString(), "IO error: "));
}

// A failure to write the OPTIONS file keeps only the text of its cause.
bool IsFull(const rocksdb::Status& status) {
  return status.IsNoSpace() ||
         (IsIoError(status) && EndsInOneOf(status, {EDQUOT, ENOSPC}));
}

bool IsForbidden(const rocksdb::Status& status) {
  return IsIoError(status) &&
         EndsInOneOf(status, {EACCES, EPERM, EROFS, ENOTDIR});
}

}  // namespace

bool IsDamage(const rocksdb::Status& status) {
  if (status.IsCorruption()) return true;
  // EUCLEAN and EBADMSG: what the file system has noted of the file is damaged.
  // ENOENT: it has lost the name.
  return status.IsIOError() &&
         EndsInOneOf(status, {EIO, EUCLEAN, EBADMSG, ENOENT});
}

bool IsPassing(const rocksdb::Status& status) {
  return IsIoError(status) && EndsInOneOf(status, {EMFILE, ENFILE, ENOMEM});
}

bool IsLockTaken(const rocksdb::Status& status) {
  const std::string text = status.ToString();
  return status.IsIOError() &&
         (absl::StrContains(text, "While lock file") ||
          absl::StrContains(text, "lock hold by current process"));
}

absl::Status ToStatus(const rocksdb::Status& status, absl::string_view action) {
  if (status.ok()) return absl::OkStatus();
  std::string message =
      absl::StrCat("cannot ", action, ": ", status.ToString());
  // A commit may hear of a failed fsync before the thread that asked for it.
  if (absl::StrContains(message, "Writer has previous error") ||
      absl::StrContains(message, "Seen error. Skip writing buffer")) {
    absl::StrAppend(&message,
                    " (a write or fsync of the write-ahead log failed)");
  }
  if (IsFull(status)) return absl::ResourceExhaustedError(message);
  if (IsPassing(status)) return absl::UnavailableError(message);
  if (status.IsCorruption() || IsIoError(status)) {
    return absl::DataLossError(message);
  }
  return absl::UnavailableError(message);
}

absl::Status ToStartStatus(const rocksdb::Status& status,
                           absl::string_view action) {
  const absl::Status heard = ToStatus(status, action);
  if (IsForbidden(status)) {
    return absl::FailedPreconditionError(
        absl::StrCat(heard.message(),
                     "; allow the user that runs this process to read and "
                     "write these files"));
  }
  if (IsPassing(status)) {
    return absl::UnavailableError(
        absl::StrCat(heard.message(),
                     "; the process has run out of file descriptors or memory, "
                     "and the disk is fine: raise the limit (ulimit -Hn) or "
                     "stop other processes, then start again"));
  }
  return heard;
}

}  // namespace dovetail::replica
