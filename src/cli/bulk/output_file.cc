#include "src/cli/bulk/output_file.h"

#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <system_error>
#include <utility>

#include "absl/memory/memory.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/files/files.h"

namespace dovetail::cli {
namespace {

namespace fs = std::filesystem;

absl::Status CannotWrite(const std::string& path, int error) {
  return absl::InvalidArgumentError(
      absl::StrCat("cannot write ", path, ": ", strerror(error)));
}

}  // namespace

absl::StatusOr<std::unique_ptr<OutputFile>> OutputFile::Open(
    const std::string& path) {
  std::error_code error;
  const fs::file_status found = fs::status(path, error);
  if (fs::is_directory(found)) return CannotWrite(path, EISDIR);
  const bool direct = fs::exists(found) && !fs::is_regular_file(found);
  // Through a link, which then leads to the new file.
  std::string target = path;
  if (fs::is_regular_file(found)) target = fs::canonical(path, error).string();
  if (error && fs::exists(found)) return CannotWrite(path, error.value());
  auto file = absl::WrapUnique(new OutputFile(
      target, direct ? target : absl::StrCat(target, ".", getpid(), ".new")));
  if (!file->stream_.is_open()) return CannotWrite(path, errno);
  if (fs::is_regular_file(found)) {  // who may read it stays as it was
    fs::permissions(file->aside_, found.permissions(), error);
    if (error) return CannotWrite(path, error.value());
  }
  return file;
}

OutputFile::OutputFile(std::string path, std::string aside)
    : path_(std::move(path)),
      aside_(std::move(aside)),
      stream_(aside_, std::ios::binary | std::ios::trunc) {}

OutputFile::~OutputFile() {
  if (!committed_ && aside_ != path_) std::remove(aside_.c_str());
}

absl::Status OutputFile::Commit() {
  errno = 0;
  stream_.close();
  if (stream_.fail() || lines_.fail())
    return files::FailedTo("write", path_, errno);
  committed_ = true;
  if (aside_ == path_) return absl::OkStatus();
  committed_ = false;
  DOVETAIL_RETURN_IF_ERROR(files::SyncFile(aside_));
  if (std::rename(aside_.c_str(), path_.c_str()) != 0) {
    return files::FailedTo("create", path_, errno);
  }
  committed_ = true;
  return files::SyncDirectory(fs::absolute(path_).parent_path().string());
}

}  // namespace dovetail::cli
