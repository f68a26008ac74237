#include "replica/store/rocks_patience.h"

#include <utility>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "replica/store/rocks_errors.h"
#include "rocksdb/system_clock.h"

namespace dovetail::replica {
namespace {

using rocksdb::FileOptions;
using rocksdb::IODebugContext;
using rocksdb::IOStatus;

constexpr int kPauseMicros = 100'000;

}  // namespace

PatientFiles::PatientFiles(const std::shared_ptr<rocksdb::Env>& env,
                           std::function<void(absl::string_view)> log)
    : FileSystemWrapper(env->GetFileSystem()),
      clock_(env->GetSystemClock()),
      log_(std::move(log)) {}

IOStatus PatientFiles::Retry(const std::string& path,
                             absl::FunctionRef<IOStatus()> open) const {
  IOStatus status = open();
  if (!patient_ || !IsPassing(status)) return status;
  if (log_) {
    log_(absl::StrCat(
        "writes are stalled, waiting for a free file descriptor or memory: ",
        status.ToString()));
  }
  while (patient_ && IsPassing(status)) {
    clock_->SleepForMicroseconds(kPauseMicros);
    status = open();
  }
  if (log_ && status.ok()) log_(absl::StrCat("writes resumed with ", path));
  return status;
}

IOStatus PatientFiles::NewWritableFile(
    const std::string& path, const FileOptions& options,
    std::unique_ptr<rocksdb::FSWritableFile>* file, IODebugContext* debug) {
  if (absl::EndsWith(path, ".sst")) {
    const absl::MutexLock lock(&mutex_);
    unread_.insert(path);
  }
  return Retry(path, [&] {
    return target()->NewWritableFile(path, options, file, debug);
  });
}

IOStatus PatientFiles::NewRandomAccessFile(
    const std::string& path, const FileOptions& options,
    std::unique_ptr<rocksdb::FSRandomAccessFile>* file, IODebugContext* debug) {
  const auto open = [&] {
    return target()->NewRandomAccessFile(path, options, file, debug);
  };
  bool is_new = false;
  {
    const absl::MutexLock lock(&mutex_);
    is_new = unread_.erase(path) > 0;
  }
  return is_new ? Retry(path, open) : open();
}

}  // namespace dovetail::replica
