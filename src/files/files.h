// Small files and directories of a node and of its backups: made for their
// owner alone, on stable storage when a call says OK.
//
// Errors of all: ResourceExhausted where space ran out, DataLoss where the disk
// fails (EIO), else FailedPrecondition; with the path and what the system said.
#ifndef DOVETAIL_SRC_FILES_FILES_H_
#define DOVETAIL_SRC_FILES_FILES_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace dovetail::files {

// `error` as in errno.h.
absl::Status FailedTo(absl::string_view what, const std::string& path,
                      int error);

// InvalidArgument for s3://bucket and the like, which would otherwise become a
// local directory named `s3:`.
absl::Status CheckNotUrl(absl::string_view path);
// For where backups go. It also refuses a path whose parent is missing, because
// that usually means that a disk is not mounted.
absl::Status CheckBackupPlace(const std::string& directory);

// Makes `directory`, which must not exist (FailedPrecondition), and those above
// it that are missing.
absl::Status MakeDirectory(const std::string& directory);

// A file at `path`, in place of one that may be there: written aside, so that a
// crash leaves what was there or all of `content`.
absl::Status WriteFile(const std::string& path, absl::string_view content);
// The same for content that `next` returns in parts, until one is empty.
absl::Status WriteFileInParts(
    const std::string& path,
    absl::FunctionRef<absl::StatusOr<absl::string_view>()> next);

// What it contains, or which names, is durable.
absl::Status SyncFile(const std::string& path);
absl::Status SyncDirectory(const std::string& directory);

// Far above a cluster's configuration, and the manifest of a large backup.
inline constexpr size_t kSmallFileBytesMax = 64 << 20;
// Reads it into memory as a whole.
absl::StatusOr<std::string> ReadFile(const std::string& path,
                                     size_t bytes_max = kSmallFileBytesMax);
// Nullopt if there is none.
absl::StatusOr<std::optional<std::string>> ReadFileIfAny(
    const std::string& path);

// Returns fewer bytes only at the end of the file.
absl::StatusOr<std::string> ReadPart(const std::string& path, uint64_t offset,
                                     size_t bytes);

// The names in it, sorted.
absl::StatusOr<std::vector<std::string>> ListDirectory(
    const std::string& directory);
// A file or a directory tree, if it exists. Not durable by itself.
absl::Status RemoveAll(const std::string& path);

}  // namespace dovetail::files

#endif  // DOVETAIL_SRC_FILES_FILES_H_
