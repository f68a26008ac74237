#include "src/backup/repository.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <optional>
#include <random>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "src/files/files.h"

namespace dovetail::backup {
namespace {

constexpr char kRepositoryMarker[] = "REPOSITORY";
constexpr char kCorruptMarker[] = "/CORRUPT";
constexpr absl::string_view kRepositoryLayout =
    "dovetail backup repository, layout 1\nid ";
// About 15 million files.
constexpr size_t kClusterManifestBytesMax = 1 << 30;

absl::Status EnsureDirectory(const std::string& path) {
  std::error_code error;
  return std::filesystem::is_directory(path, error)
             ? absl::OkStatus()
             : files::MakeDirectory(path);
}

absl::StatusOr<std::set<std::string>> ReadDistrusted(
    const std::string& directory) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto text,
                            files::ReadFileIfAny(directory + kCorruptMarker));
  std::set<std::string> ids =
      absl::StrSplit(text.value_or(""), '\n', absl::SkipEmpty());
  return ids;
}

absl::Status WriteDistrusted(const std::string& directory,
                             const std::set<std::string>& ids) {
  const std::string path = directory + kCorruptMarker;
  return ids.empty() ? files::RemoveAll(path)
                     : files::WriteFile(path, absl::StrJoin(ids, "\n"));
}

std::set<std::string> FileIdsOf(const ClusterManifest& manifest) {
  std::set<std::string> ids;
  for (const Manifest& node : manifest.nodes) {
    for (const File& file : node.files) ids.insert(file.hash);
  }
  return ids;
}

absl::Status PrepareNewRepository(const std::string& directory) {
  DOVETAIL_RETURN_IF_ERROR(files::CheckBackupPlace(directory));
  DOVETAIL_RETURN_IF_ERROR(EnsureDirectory(directory));
  DOVETAIL_ASSIGN_OR_RETURN(const auto names, files::ListDirectory(directory));
  for (const std::string& name : names) {
    if (name == "lost+found" || name == kRepositoryMarker ||
        name.starts_with('.'))
      continue;
    return absl::FailedPreconditionError(absl::StrCat(
        directory, " is neither empty nor a backup repository; it contains ",
        name));
  }
  return absl::OkStatus();
}

}  // namespace

bool Repository::IsAt(const std::string& directory) {
  std::error_code error;
  return std::filesystem::exists(
      absl::StrCat(directory, "/", kRepositoryMarker), error);
}

absl::StatusOr<std::unique_ptr<Repository>> Repository::Open(
    const std::string& directory, Access access) {
  if (access == Access::kAdd && !IsAt(directory))
    DOVETAIL_RETURN_IF_ERROR(PrepareNewRepository(directory));
  DOVETAIL_RETURN_IF_ERROR(files::CheckNotUrl(directory));
  const std::string marker = absl::StrCat(directory, "/", kRepositoryMarker);
  const int flags = O_CLOEXEC | (access == Access::kRead ? O_RDONLY : O_RDWR) |
                    (access == Access::kAdd ? O_CREAT : 0);
  const int fd = ::open(marker.c_str(), flags, S_IRUSR | S_IWUSR);
  if (fd < 0 && errno == ENOENT)
    return absl::FailedPreconditionError(
        absl::StrCat(directory,
                     " is not a backup repository; `dovetail backup create "
                     "NAME --to DIR` makes one"));
  if (fd < 0) return files::FailedTo("open", marker, errno);
  std::unique_ptr<Repository> repository(new Repository(directory, fd));
  DOVETAIL_RETURN_IF_ERROR(repository->Lock(access));
  DOVETAIL_RETURN_IF_ERROR(repository->ReadMarker(access));
  DOVETAIL_ASSIGN_OR_RETURN(repository->distrusted_, ReadDistrusted(directory));
  return repository;
}

Repository::~Repository() { ::close(marker_); }

// Byte 0 is for writers, and byte 1 for readers. A lock ends with its process.
absl::Status Repository::Lock(Access access) const {
  struct flock lock{};
  lock.l_type = access == Access::kRead ? F_RDLCK : F_WRLCK;
  lock.l_whence = SEEK_SET;
  lock.l_start = access == Access::kRead ? 1 : 0;
  lock.l_len = access == Access::kPrune ? 2 : 1;
  if (::fcntl(marker_, F_OFD_SETLK, &lock) == 0) return absl::OkStatus();
  if (errno != EAGAIN && errno != EACCES)
    return files::FailedTo("lock", directory_, errno);
  return absl::FailedPreconditionError(
      absl::StrCat(directory_,
                   " is locked by another `dovetail backup` command; try again "
                   "when that has ended"));
}

absl::Status Repository::ReadMarker(Access access) {
  const std::string marker = absl::StrCat(directory_, "/", kRepositoryMarker);
  DOVETAIL_ASSIGN_OR_RETURN(std::string text, files::ReadFile(marker));
  if (text.empty()) {  // it is being created
    DOVETAIL_RETURN_IF_ERROR(EnsureDirectory(directory_ + "/files"));
    DOVETAIL_RETURN_IF_ERROR(EnsureDirectory(directory_ + "/backups"));
    if (access != Access::kAdd) return absl::OkStatus();
    std::random_device random;
    text = absl::StrCat(kRepositoryLayout, absl::Hex(random(), absl::kZeroPad8),
                        absl::Hex(random(), absl::kZeroPad8), "\n");
    if (::write(marker_, text.data(), text.size()) != std::ssize(text) ||
        ::fsync(marker_) != 0)
      return files::FailedTo("write", marker, errno);
  }
  if (absl::StartsWith(text, kRepositoryLayout))
    id_ = text.substr(kRepositoryLayout.size(), 16);
  if (CheckName(id_).ok()) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat(marker, " is corrupt or was written by a newer version"));
}

absl::StatusOr<std::vector<Repository::Entry>> Repository::List() const {
  DOVETAIL_ASSIGN_OR_RETURN(const auto names,
                            files::ListDirectory(directory_ + "/backups"));
  std::vector<Entry> entries;
  for (const std::string& name : names) {
    if (name.starts_with('.')) continue;
    const absl::StatusOr<ClusterManifest> manifest = Read(name);
    Entry& entry = entries.emplace_back(Entry{name, manifest.status()});
    if (!manifest.ok()) continue;
    entry = {name,
             {},
             manifest->sequence,
             manifest->time_ms,
             manifest->bytes(),
             manifest->nodes.front().origin.cluster,
             manifest->origin};
    for (const Manifest& node : manifest->nodes)
      entry.nodes.push_back(node.origin.node);
  }
  std::ranges::stable_sort(entries, {}, &Entry::sequence);
  return entries;
}

absl::StatusOr<ClusterManifest> Repository::Read(
    const std::string& name) const {
  const std::string path = absl::StrCat(directory_, "/backups/", name);
  DOVETAIL_ASSIGN_OR_RETURN(const std::string text,
                            files::ReadFile(path, kClusterManifestBytesMax));
  std::optional<ClusterManifest> manifest = DecodeClusterManifest(text);
  if (manifest) return *std::move(manifest);
  return absl::DataLossError(
      absl::StrCat(path, " is corrupt or was written by a newer version"));
}

std::string Repository::PathOf(const File& file) const {
  DOVETAIL_CHECK(IsFileId(file.hash));
  return absl::StrCat(directory_, "/files/", file.hash);
}

bool Repository::Has(const File& file) const {
  std::error_code error;
  if (std::filesystem::file_size(PathOf(file), error) != file.bytes)
    return false;
  if (IsTable(file.name)) return !distrusted_.contains(file.hash);
  const auto content = files::ReadFile(PathOf(file), SIZE_MAX);
  return content.ok() && HexOf(replica::HashBytes(*content)) == file.hash;
}

bool Repository::LooksIntact(const std::string& name) const {
  const absl::StatusOr<ClusterManifest> manifest = Read(name);
  return manifest.ok() &&
         std::ranges::all_of(manifest->nodes, [&](const Manifest& node) {
           return std::ranges::all_of(
               node.files, [&](const File& file) { return Has(file); });
         });
}

absl::Status Repository::Distrust(const ClusterManifest& manifest) {
  DOVETAIL_ASSIGN_OR_RETURN(auto ids, ReadDistrusted(directory_));
  ids.merge(FileIdsOf(manifest));
  return WriteDistrusted(directory_, ids);
}

absl::Status Repository::Add(const std::string& name,
                             const ClusterManifest& manifest) {
  DOVETAIL_RETURN_IF_ERROR(CheckName(name));
  // A run that was killed may have left a name that is not durable.
  DOVETAIL_RETURN_IF_ERROR(files::SyncDirectory(directory_ + "/files"));
  // WriteFile's own temporary name would be that of another backup.
  const std::string hidden = directory_ + "/backups/.manifest";
  const std::string path = absl::StrCat(directory_, "/backups/", name);
  DOVETAIL_RETURN_IF_ERROR(files::WriteFile(hidden, Encode(manifest)));
  if (::rename(hidden.c_str(), path.c_str()) != 0)
    return files::FailedTo("create", path, errno);
  DOVETAIL_RETURN_IF_ERROR(files::SyncDirectory(directory_ + "/backups"));
  if (distrusted_.empty()) return absl::OkStatus();
  // A verification may have added more meanwhile.
  DOVETAIL_ASSIGN_OR_RETURN(auto ids, ReadDistrusted(directory_));
  for (const std::string& id : FileIdsOf(manifest)) {
    if (distrusted_.contains(id)) ids.erase(id);
  }
  return WriteDistrusted(directory_, ids);
}

absl::StatusOr<uint64_t> Repository::Prune(const std::set<std::string>& names) {
  const std::string backups = directory_ + "/backups/";
  DOVETAIL_ASSIGN_OR_RETURN(const auto all, files::ListDirectory(backups));
  for (const std::string& name : names) {
    if (std::ranges::binary_search(all, name)) continue;
    return absl::FailedPreconditionError(
        absl::StrCat(directory_, " has no backup named ", crdt::Word(name),
                     "; nothing was removed"));
  }
  std::set<std::string> needed;
  for (const std::string& name : all) {
    if (names.contains(name) || name.starts_with('.')) continue;
    const absl::StatusOr<ClusterManifest> kept = Read(name);
    if (!kept.ok())
      return absl::FailedPreconditionError(
          absl::StrCat(kept.status().message(),
                       ", so its files are unknown and nothing was removed; to "
                       "give it up, add --name ",
                       crdt::Word(name)));
    needed.merge(FileIdsOf(*kept));
  }
  for (const std::string& name : names)
    DOVETAIL_RETURN_IF_ERROR(files::RemoveAll(backups + name));
  DOVETAIL_RETURN_IF_ERROR(files::SyncDirectory(backups));
  DOVETAIL_ASSIGN_OR_RETURN(const auto stored,
                            files::ListDirectory(directory_ + "/files"));
  uint64_t freed = 0;
  for (const std::string& id : stored) {
    if (needed.contains(id) || !IsFileId(id.substr(0, id.rfind(".new"))))
      continue;
    const std::string path = absl::StrCat(directory_, "/files/", id);
    std::error_code error;
    const uint64_t bytes = std::filesystem::file_size(path, error);
    DOVETAIL_RETURN_IF_ERROR(files::RemoveAll(path));
    freed += error ? 0 : bytes;
  }
  if (std::erase_if(distrusted_, [&](const std::string& id) {
        return !needed.contains(id);
      }) > 0)
    DOVETAIL_RETURN_IF_ERROR(WriteDistrusted(directory_, distrusted_));
  return freed;
}

}  // namespace dovetail::backup
