#include "replica/store/rocks_space.h"

#include <algorithm>
#include <cstddef>
#include <optional>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/store/rocks_database.h"
#include "replica/store/rocks_errors.h"

namespace dovetail::replica {
namespace {

// A file's I/O priority does not tell: during a write stall, flushes have the
// same.
thread_local bool thread_compacts = false;
// If it compacts the rows.
thread_local std::optional<int> thread_rows_job;

std::string FileNameOf(const std::string& path) {
  return path.substr(path.rfind('/') + 1);
}

class CompactionMarker final : public rocksdb::EventListener {
 public:
  explicit CompactionMarker(CompactionHeadroom& headroom)
      : headroom_(headroom) {}

  void OnSubcompactionBegin(const rocksdb::SubcompactionJobInfo& job) override {
    thread_compacts = true;
    thread_rows_job.reset();
    if (job.cf_name == NameOf(Family::kRows)) thread_rows_job = job.job_id;
  }
  void OnCompactionCompleted(rocksdb::DB*,
                             const rocksdb::CompactionJobInfo& job) override {
    std::vector<std::string> inputs;
    if (job.status.ok()) {
      for (const std::string& path : job.input_files)
        inputs.push_back(FileNameOf(path));
    }
    headroom_.OnEnded(job.job_id, inputs);
  }
  void OnTableFileDeleted(const rocksdb::TableFileDeletionInfo& file) override {
    headroom_.OnDeleted(FileNameOf(file.file_path));
  }
  void OnSubcompactionCompleted(const rocksdb::SubcompactionJobInfo&) override {
    thread_compacts = false;
  }
  // RocksDB can skip the call above when it shuts down.
  void OnFlushBegin(rocksdb::DB*, const rocksdb::FlushJobInfo&) override {
    thread_compacts = false;
  }

 private:
  CompactionHeadroom& headroom_;
};

class SpaceCheckedFile final : public rocksdb::FSWritableFileOwnerWrapper {
 public:
  SpaceCheckedFile(std::unique_ptr<rocksdb::FSWritableFile> file,
                   DiskSpace& space)
      : FSWritableFileOwnerWrapper(std::move(file)), space_(space) {}

  using FSWritableFileOwnerWrapper::Append;
  rocksdb::IOStatus Append(const rocksdb::Slice& data,
                           const rocksdb::IOOptions& options,
                           rocksdb::IODebugContext* debug) override {
    constexpr size_t kCheckEveryBytes = 256 << 10;
    if ((unchecked_ += data.size()) >= kCheckEveryBytes) {
      if (job_) space_.headroom().OnWritten(*job_, unchecked_);
      unchecked_ = 0;
      if (!space_.HasRoomToCompact())
        return rocksdb::IOStatus::NoSpace("the disk reserve is used up");
    }
    return target()->Append(data, options, debug);
  }

 private:
  DiskSpace& space_;
  const std::optional<int> job_ = thread_rows_job;
  size_t unchecked_ = 0;
};

std::string Beyond(uint64_t headroom) {
  if (headroom == 0) return "";
  return absl::StrCat(", on top of ", headroom,
                      " bytes that compaction = \"universal\" needs");
}

}  // namespace

std::shared_ptr<rocksdb::EventListener> DiskSpace::NewListener() {
  return std::make_shared<CompactionMarker>(headroom_);
}

bool DiskSpace::IsPinned(const std::string& file) {
  uint64_t links = 0;
  return NumFileLinks(absl::StrCat(directory_, "/", file), {}, &links, nullptr)
             .ok() &&
         links > 1;
}

absl::StatusOr<uint64_t> DiskSpace::Measure() {
  uint64_t free = 0;
  DOVETAIL_RETURN_IF_ERROR(
      ToStatus(GetFreeSpace(directory_, {}, &free, nullptr),
               absl::StrCat("get the free disk space of ", directory_)));
  const uint64_t headroom = headroom_.bytes();
  const bool full = free - std::min(free, headroom) < reserve_bytes_;
  if (is_full_.exchange(full) != full && log_) {
    log_(full
             ? absl::StrCat(
                   "writes are refused, except for removals: the disk holding ",
                   directory_, " has less than the reserve of ", reserve_bytes_,
                   " bytes free", Beyond(headroom))
             : absl::StrCat("the disk holding ", directory_,
                            " has enough free space again"));
  }
  return free;
}

absl::Status DiskSpace::MeasureAndCheck(SpaceUse use) {
  DOVETAIL_ASSIGN_OR_RETURN(const uint64_t free, Measure());
  const uint64_t required = FreeBytesRequired(use, reserve_bytes_);
  const uint64_t headroom = use == SpaceUse::kRemoval ? 0 : headroom_.bytes();
  if (free - std::min(free, headroom) >= required) return absl::OkStatus();
  // End users may see this, so only the log names the directory.
  return absl::ResourceExhaustedError(
      absl::StrCat("the data directory's disk has ", free,
                   " bytes free, less than the reserve of ", reserve_bytes_,
                   use == SpaceUse::kRemoval
                       ? absl::StrCat("; even removals need ", required)
                       : Beyond(headroom)));
}

bool DiskSpace::HasRoomToCompact() {
  constexpr uint64_t kOneWriteBytes = 1 << 20;
  const uint64_t required =
      kOneWriteBytes + memtable_bytes_ +
      FreeBytesRequired(SpaceUse::kRemoval, reserve_bytes_);
  // A failure to measure also fails commits, which report it.
  return Measure().value_or(UINT64_MAX) >= std::min(required, reserve_bytes_);
}

rocksdb::IOStatus DiskSpace::NewWritableFile(
    const std::string& name, const rocksdb::FileOptions& options,
    std::unique_ptr<rocksdb::FSWritableFile>* file,
    rocksdb::IODebugContext* debug) {
  rocksdb::IOStatus opened =
      target()->NewWritableFile(name, options, file, debug);
  if (opened.ok() && thread_compacts && reserve_bytes_ > 0 &&
      (name.ends_with(".sst") || name.ends_with(".blob")))
    *file = std::make_unique<SpaceCheckedFile>(std::move(*file), *this);
  return opened;
}

}  // namespace dovetail::replica
