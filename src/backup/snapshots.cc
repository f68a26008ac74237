#include "src/backup/snapshots.h"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <system_error>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/backup/manifest.h"
#include "src/files/files.h"

namespace dovetail::backup {
namespace {

constexpr absl::Duration kSnapshotKeptUnread = absl::Minutes(5);
constexpr size_t kSnapshotsMax = 8;

// Hashing the content would read the whole database for each backup. The name
// and size are not enough: a wiped or rolled-back volume uses file numbers
// again.
absl::StatusOr<std::string> IdOfTable(const std::string& path, const File& file,
                                      const Origin& origin) {
  constexpr size_t kTailBytes = 4096;
  std::error_code error;
  const auto written = std::filesystem::last_write_time(path, error);
  if (error) return files::FailedTo("examine", path, error.value());
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::string tail,
      files::ReadPart(path, file.bytes - std::min(file.bytes, kTailBytes),
                      kTailBytes));
  return HexOf(replica::HashBytes(absl::StrCat(
      origin.cluster, " ", origin.node, " ", file.name, " ", file.bytes, " ",
      written.time_since_epoch().count(), " ", tail)));
}

}  // namespace

std::string Snapshots::PathOf(const std::string& id,
                              const std::string& file) const {
  return absl::StrCat(root_, "/", id, "/", kDatabase, "/", file);
}

absl::Status Snapshots::Take(const std::string& id, absl::Duration now) {
  DOVETAIL_RETURN_IF_ERROR(Expire(now));
  DOVETAIL_RETURN_IF_ERROR(Release(id));
  if (last_used_.size() >= kSnapshotsMax)
    return absl::ResourceExhaustedError(
        absl::StrCat(kSnapshotsMax,
                     " backups are being fetched from this node already; "
                     "abandoned ones expire within ",
                     absl::FormatDuration(kSnapshotKeptUnread)));
  last_used_[id] = -absl::InfiniteDuration();  // until it is whole
  DOVETAIL_ASSIGN_OR_RETURN(Manifest manifest,
                            make_(absl::StrCat(root_, "/", id)));
  for (File& file : manifest.files) {
    if (!IsTable(file.name)) continue;
    DOVETAIL_ASSIGN_OR_RETURN(
        file.hash, IdOfTable(PathOf(id, file.name), file, manifest.origin));
  }
  DOVETAIL_RETURN_IF_ERROR(
      files::WriteFile(PathOf(id, kSnapshotListing), Encode(manifest)));
  // Taking it may have been slow, so its time starts at the next Expire.
  last_used_[id] = absl::InfiniteDuration();
  return absl::OkStatus();
}

absl::StatusOr<std::string> Snapshots::Read(const net::ReadSnapshot& request,
                                            absl::Duration now) {
  const auto snapshot = last_used_.find(request.id);
  if (snapshot == last_used_.end())
    return absl::FailedPreconditionError(
        "the snapshot has expired, or the node has restarted");
  if (!CheckName(request.file).ok())
    return absl::InvalidArgumentError("invalid file name");
  snapshot->second = now;
  return files::ReadPart(PathOf(request.id, request.file), request.offset,
                         net::kSnapshotChunkBytes);
}

absl::Status Snapshots::Release(const std::string& id) {
  DOVETAIL_RETURN_IF_ERROR(CheckName(id));
  last_used_.erase(id);
  return files::RemoveAll(absl::StrCat(root_, "/", id));
}

absl::Status Snapshots::Expire(absl::Duration now) {
  if (!std::exchange(swept_, true)) return files::RemoveAll(root_);
  std::vector<std::string> unread;
  for (auto& [id, used] : last_used_) {
    used = std::min(used, now);
    if (now - used > kSnapshotKeptUnread) unread.push_back(id);
  }
  for (const std::string& id : unread) DOVETAIL_RETURN_IF_ERROR(Release(id));
  return absl::OkStatus();
}

}  // namespace dovetail::backup
