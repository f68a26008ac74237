#include "replica/store/data_directory.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "absl/strings/string_view.h"
#include "absl/strings/strip.h"
#include "crdt/check.h"
#include "replica/hash.h"
#include "replica/store/rocks_errors.h"
#include "replica/store/rocks_log.h"
#include "rocksdb/env.h"
#include "rocksdb/file_system.h"

namespace dovetail::replica {
namespace {

using rocksdb::FileOptions;
using rocksdb::IOOptions;
using rocksdb::IOStatus;

constexpr absl::string_view kFormatPrefix = "dovetail data directory, layout ";
constexpr uint32_t kLayout = 1;
// RocksDB's pointer to its manifest: there is one exactly where there is a
// database.
constexpr char kRocksCurrentFile[] = "CURRENT";
constexpr char kManifestPrefix[] = "MANIFEST-";
constexpr char kLogSuffix[] = ".log";
constexpr size_t kSmallFileBytesMax = 4096;

absl::Status FileError(const IOStatus& status, absl::string_view action,
                       const std::string& path) {
  return status.ok() ? absl::OkStatus()
                     : ToStartStatus(status, absl::StrCat(action, " ", path));
}

absl::StatusOr<bool> Exists(rocksdb::FileSystem& files,
                            const std::string& path) {
  const IOStatus status = files.FileExists(path, IOOptions(), nullptr);
  if (status.IsNotFound()) return false;
  DOVETAIL_RETURN_IF_ERROR(FileError(status, "check for", path));
  return true;
}

// The file's first `max` bytes, or nullopt if there is no such file.
absl::StatusOr<std::optional<std::string>> ReadFile(rocksdb::FileSystem& files,
                                                    const std::string& path,
                                                    size_t max) {
  DOVETAIL_ASSIGN_OR_RETURN(const bool exists, Exists(files, path));
  if (!exists) return std::optional<std::string>();
  std::unique_ptr<rocksdb::FSSequentialFile> file;
  DOVETAIL_RETURN_IF_ERROR(
      FileError(files.NewSequentialFile(path, FileOptions(), &file, nullptr),
                "open", path));
  std::string contents(max, '\0');
  rocksdb::Slice read;
  DOVETAIL_RETURN_IF_ERROR(FileError(
      file->Read(contents.size(), IOOptions(), &read, contents.data(), nullptr),
      "read", path));
  return std::optional<std::string>(read.ToString());
}

// Leaves `contents` fsynced in a file at `path`.
absl::Status WriteSynced(rocksdb::FileSystem& files, const std::string& path,
                         absl::string_view contents) {
  std::unique_ptr<rocksdb::FSWritableFile> file;
  DOVETAIL_RETURN_IF_ERROR(
      FileError(files.NewWritableFile(path, FileOptions(), &file, nullptr),
                "create", path));
  DOVETAIL_RETURN_IF_ERROR(
      FileError(file->Append(rocksdb::Slice(contents.data(), contents.size()),
                             IOOptions(), nullptr),
                "write", path));
  DOVETAIL_RETURN_IF_ERROR(
      FileError(file->Fsync(IOOptions(), nullptr), "fsync", path));
  return FileError(file->Close(IOOptions(), nullptr), "close", path);
}

absl::Status SyncDirectory(rocksdb::FileSystem& files,
                           const std::string& path) {
  std::unique_ptr<rocksdb::FSDirectory> directory;
  DOVETAIL_RETURN_IF_ERROR(
      FileError(files.NewDirectory(path, IOOptions(), &directory, nullptr),
                "open", path));
  return FileError(directory->Fsync(IOOptions(), nullptr), "fsync", path);
}

absl::Status ReplaceFile(rocksdb::FileSystem& files,
                         const std::string& directory, absl::string_view name,
                         absl::string_view contents) {
  const std::string path = absl::StrCat(directory, "/", name);
  const std::string aside = path + ".new";
  DOVETAIL_RETURN_IF_ERROR(WriteSynced(files, aside, contents));
  DOVETAIL_RETURN_IF_ERROR(FileError(
      files.RenameFile(aside, path, IOOptions(), nullptr), "rename to", path));
  return SyncDirectory(files, directory);
}

// Makes `directory` and those above it that are missing; their names outlive
// a power failure as their contents do.
absl::Status MakeDirectories(rocksdb::FileSystem& files,
                             const std::string& directory) {
  DOVETAIL_ASSIGN_OR_RETURN(const bool exists, Exists(files, directory));
  if (exists) {
    bool is_directory = false;
    DOVETAIL_RETURN_IF_ERROR(FileError(
        files.IsDirectory(directory, IOOptions(), &is_directory, nullptr),
        "stat", directory));
    if (is_directory) return absl::OkStatus();
    return absl::FailedPreconditionError(
        absl::StrCat(directory, " is not a directory"));
  }
  std::filesystem::path parent = std::filesystem::path(directory).parent_path();
  if (parent.empty()) parent = ".";
  DOVETAIL_RETURN_IF_ERROR(MakeDirectories(files, parent));
  DOVETAIL_RETURN_IF_ERROR(
      FileError(files.CreateDirIfMissing(directory, IOOptions(), nullptr),
                "create", directory));
  return SyncDirectory(files, parent);
}

// Releases before 0.4.0 refuse it. They would take write times for corruption.
std::string FormatLine() {
  return absl::StrCat(kFormatPrefix, kLayout, " with write times\n");
}

absl::Status CheckFormat(const std::string& directory,
                         absl::string_view format) {
  if (format == FormatLine() ||
      format == absl::StrCat(kFormatPrefix, kLayout, "\n"))
    return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      directory, " has the layout \"", format.substr(0, format.find('\n')),
      "\"; this version of Dovetail supports only layout ", kLayout));
}

// The real file system, whose modes are built in: so it finds made what it is
// asked to make.
class OwnersFileSystem final : public rocksdb::FileSystemWrapper {
 public:
  OwnersFileSystem() : FileSystemWrapper(FileSystem::Default()) {}

  const char* Name() const override { return "dovetail.owners"; }
  IOStatus NewWritableFile(const std::string& path, const FileOptions& options,
                           std::unique_ptr<rocksdb::FSWritableFile>* file,
                           rocksdb::IODebugContext* debug) override {
    MakeFile(path);
    return target()->NewWritableFile(path, options, file, debug);
  }
  IOStatus LockFile(const std::string& path, const IOOptions& options,
                    rocksdb::FileLock** lock,
                    rocksdb::IODebugContext* debug) override {
    MakeFile(path);
    return target()->LockFile(path, options, lock, debug);
  }
  IOStatus CreateDir(const std::string& path, const IOOptions& options,
                     rocksdb::IODebugContext* debug) override {
    if (::mkdir(path.c_str(), S_IRWXU) == 0) return IOStatus::OK();
    return target()->CreateDir(path, options, debug);
  }
  IOStatus CreateDirIfMissing(const std::string& path, const IOOptions& options,
                              rocksdb::IODebugContext* debug) override {
    if (::mkdir(path.c_str(), S_IRWXU) == 0) return IOStatus::OK();
    return target()->CreateDirIfMissing(path, options, debug);
  }
  // For root, RocksDB counts the reserved blocks too. `df` and the health
  // report do not, and the root of a user namespace cannot use them.
  IOStatus GetFreeSpace(const std::string& path, const IOOptions&,
                        uint64_t* free, rocksdb::IODebugContext*) override {
    std::error_code error;
    *free = std::filesystem::space(path, error).available;
    return error ? IOStatus::IOError(path, error.message()) : IOStatus::OK();
  }

 private:
  // What fails here fails there again, and is told. One that exists must not
  // even be opened: to close it would take the lock off it that this process
  // has.
  static void MakeFile(const std::string& path) {
    const int file =
        ::open(path.c_str(), O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC,
               S_IRUSR | S_IWUSR);
    if (file >= 0) ::close(file);
  }
};

std::string FloorCheck(absl::string_view fields) {
  return absl::StrCat(absl::Hex(HashBytes(fields).high, absl::kZeroPad16));
}

}  // namespace

uint64_t ManifestNumber(absl::string_view name) {
  absl::ConsumePrefix(&name, "/");
  uint64_t number = 0;
  const bool is_manifest = absl::ConsumePrefix(&name, kManifestPrefix) &&
                           absl::SimpleAtoi(name, &number);
  return is_manifest ? number : 0;
}

absl::Status PrepareDataDirectory(rocksdb::FileSystem& files,
                                  const std::string& directory) {
  DOVETAIL_RETURN_IF_ERROR(MakeDirectories(files, directory));
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::optional<std::string> format,
      ReadFile(files, absl::StrCat(directory, "/", kFormatFile),
               kSmallFileBytesMax));
  const std::string current = absl::StrCat(directory, "/", kRocksCurrentFile);
  DOVETAIL_ASSIGN_OR_RETURN(const bool has_database, Exists(files, current));
  if (format.has_value()) {
    DOVETAIL_RETURN_IF_ERROR(CheckFormat(directory, *format));
    if (has_database) return absl::OkStatus();
    // RocksDB refuses this too, but only after it has written an empty
    // manifest, by which the next try would delete all tables
    // (DBImpl::Recover).
    DOVETAIL_ASSIGN_OR_RETURN(const LogNumbers logs,
                              FindLogs(files, directory, 0));
    if (logs.newest == 0) return absl::OkStatus();
    return absl::DataLossError(
        absl::StrCat(current,
                     " is missing. The database cannot be used: replace this "
                     "node's data"));
  }
  if (has_database) {
    return absl::FailedPreconditionError(absl::StrCat(
        directory, " holds a database but no ", kFormatFile,
        " file: it is not a Dovetail data directory, or it is incomplete"));
  }
  return WriteFormat(files, directory);
}

absl::Status CheckDataDirectory(rocksdb::FileSystem& files,
                                const std::string& directory) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::optional<std::string> format,
      ReadFile(files, absl::StrCat(directory, "/", kFormatFile),
               kSmallFileBytesMax));
  if (format.has_value()) return CheckFormat(directory, *format);
  return absl::FailedPreconditionError(
      absl::StrCat(directory, " is not a Dovetail data directory: it has no ",
                   kFormatFile, " file"));
}

std::shared_ptr<rocksdb::Env> OwnersEnv() {
  return rocksdb::NewCompositeEnv(std::make_shared<OwnersFileSystem>());
}

absl::Status WriteFormat(rocksdb::FileSystem& files,
                         const std::string& directory) {
  return ReplaceFile(files, directory, kFormatFile, FormatLine());
}

absl::Status UpgradeFormat(rocksdb::FileSystem& files,
                           const std::string& directory) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::optional<std::string> format,
      ReadFile(files, absl::StrCat(directory, "/", kFormatFile),
               kSmallFileBytesMax));
  return format == FormatLine() ? absl::OkStatus()
                                : WriteFormat(files, directory);
}

absl::StatusOr<Floor> ReadFloor(rocksdb::FileSystem& files,
                                const std::string& directory) {
  const std::string path = absl::StrCat(directory, "/", kFloorFile);
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> contents,
                            ReadFile(files, path, kSmallFileBytesMax));
  if (!contents.has_value()) return Floor();
  const absl::string_view text = *contents;
  const size_t end = std::min(text.rfind(' '), text.size());
  std::vector<uint64_t> fields;
  bool decodes = text.substr(end) ==
                 absl::StrCat(" ", FloorCheck(text.substr(0, end)), "\n");
  for (const absl::string_view field :
       absl::StrSplit(text.substr(0, end), ' ')) {
    decodes &= absl::SimpleAtoi(field, &fields.emplace_back());
  }
  decodes &= fields.size() == 1 || fields.size() == 4;
  if (!decodes) return absl::DataLossError(path + " is corrupt");
  fields.resize(4);
  return Floor{fields[0], fields[1], fields[2], fields[3]};
}

absl::Status WriteFloor(rocksdb::FileSystem& files,
                        const std::string& directory, const Floor& floor) {
  const std::string fields =
      absl::StrCat(floor.sequence, " ", floor.manifest, " ",
                   floor.manifest_bytes, " ", floor.log);
  return ReplaceFile(files, directory, kFloorFile,
                     absl::StrCat(fields, " ", FloorCheck(fields), "\n"));
}

absl::StatusOr<LogNumbers> FindLogs(rocksdb::FileSystem& files,
                                    const std::string& directory,
                                    uint64_t least) {
  std::vector<std::string> names;
  DOVETAIL_RETURN_IF_ERROR(
      FileError(files.GetChildren(directory, IOOptions(), &names, nullptr),
                "list", directory));
  LogNumbers logs;
  for (const absl::string_view name : names) {
    uint64_t number = 0;
    if (!absl::EndsWith(name, kLogSuffix) ||
        !absl::SimpleAtoi(absl::StripSuffix(name, kLogSuffix), &number)) {
      continue;
    }
    if (number < least) continue;
    if (logs.oldest == 0 || number < logs.oldest) logs.oldest = number;
    logs.newest = std::max(logs.newest, number);
  }
  return logs;
}

absl::StatusOr<uint64_t> CheckFloorFiles(rocksdb::FileSystem& files,
                                         const std::string& directory,
                                         const Floor& floor) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::optional<std::string> current,
      ReadFile(files, absl::StrCat(directory, "/", kRocksCurrentFile),
               kSmallFileBytesMax));
  // No database at all is empty, which the sequence tells. One that makes no
  // sense is for RocksDB to refuse.
  if (!current.has_value() || floor.manifest == 0) return 0;
  const absl::string_view name = absl::StripSuffix(*current, "\n");
  const uint64_t manifest = ManifestNumber(name);
  if (manifest == 0 || manifest > floor.manifest) return 0;

  const std::string path = absl::StrCat(directory, "/", name);
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                            ReadFile(files, path, floor.manifest_bytes + 1));
  const size_t length = bytes.has_value() ? bytes->size() : 0;
  if (manifest < floor.manifest || length < floor.manifest_bytes ||
      !HasWholeRecords(
          absl::string_view(*bytes).substr(0, floor.manifest_bytes))) {
    return absl::DataLossError(absl::StrCat(
        path, " is corrupt, or older than the last recorded manifest (",
        kManifestPrefix, floor.manifest, ", ", floor.manifest_bytes,
        " bytes). The database cannot be used: replace this node's data"));
  }
  // A longer manifest may need the log no more.
  return length > floor.manifest_bytes ? 0 : floor.log;
}

}  // namespace dovetail::replica
