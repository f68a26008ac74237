#include "replica/store/rocks_reclaimer.h"

#include <algorithm>
#include <cstddef>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/store/rocks_errors.h"
#include "replica/store/rocks_tombstones.h"
#include "rocksdb/table_properties.h"

namespace dovetail::replica {
namespace {

constexpr uint64_t kTicksPerCheck = 10;
constexpr uint64_t kBackoffTicksMax = 3600;
// Garbage of less than this many times the recent writes is left to RocksDB's
// own compactions.
constexpr uint64_t kGarbagePerWrittenByte = 4;
// The log comes first, because it is mostly garbage and so needs the least
// room.
constexpr Family kReclaimOrder[] = {Family::kLog, Family::kRows, Family::kIndex,
                                    Family::kMeta};

absl::Status PinnedByBackups() {
  return absl::FailedPreconditionError(
      "backups on the same disk link to its files, so rewriting them would "
      "take more space; move the backups away");
}

rocksdb::ColumnFamilyMetaData FilesOfFamily(const RocksDatabase& database,
                                            Family family) {
  rocksdb::ColumnFamilyMetaData files;
  database.db.GetColumnFamilyMetaData(database.handle(family), &files);
  return files;
}

// The last keys of the files of the last level, except for the last file.
std::vector<std::string> StepEnds(const rocksdb::ColumnFamilyMetaData& files) {
  std::vector<std::string> ends;
  for (const rocksdb::SstFileMetaData& file : files.levels.back().files)
    ends.push_back(file.largestkey);
  if (!ends.empty()) ends.pop_back();
  return ends;
}

// RocksDB takes the blob files to rewrite as a share of all, oldest first.
double AgeCutoff(const rocksdb::ColumnFamilyMetaData& files,
                 uint64_t last_blob_file) {
  const auto older =
      std::ranges::count_if(files.blob_files, [&](const auto& file) {
        return file.blob_file_number <= last_blob_file;
      });
  return older == 0
             ? 0
             : std::min(1.0, (static_cast<double>(older) + 0.5) /
                                 static_cast<double>(files.blob_files.size()));
}

}  // namespace

void SpaceReclaimer::Tick() {
  const uint64_t tick = ++ticks_;
  NoteMemtables();
  if (shrinkage_ < 0) shrinkage_ = 0;
  // A failure to measure also fails commits, which report it.
  const bool is_short = space_.Measure().value_or(UINT64_MAX) <
                        2 * space_.reserve_bytes() + space_.headroom().bytes();
  if (!is_short && tick % kTicksPerCheck != 0 && !progress().running) return;
  task_.TryStart([this, tick] {
    if (progress().running) return CompactEverything();
    const absl::Status done = ReclaimIfWorthwhile(tick);
    if (done.ok() || absl::IsCancelled(done) ||
        std::exchange(last_logged_, done) == done)
      return;
    database_.Log(absl::StrCat("cannot reclaim the space of removed data yet: ",
                               done.message()));
  });
}

void SpaceReclaimer::NoteMemtables() {
  uint64_t bytes = 0;
  for (const Family family : kReclaimOrder)
    bytes += database_.Property(family,
                                rocksdb::DB::Properties::kCurSizeAllMemTables);
  space_.set_memtable_bytes(bytes);
}

void SpaceReclaimer::RequestCompaction() {
  const std::lock_guard lock(mutex_);
  if (!progress_.running) progress_ = {.running = true};
}

CompactionProgress SpaceReclaimer::progress() const {
  const std::lock_guard lock(mutex_);
  return progress_;
}

absl::Status SpaceReclaimer::ReclaimIfWorthwhile(uint64_t tick) {
  DOVETAIL_ASSIGN_OR_RETURN(const uint64_t spare, SpareBytes());
  const uint64_t written = written_.exchange(0);
  const uint64_t least =
      std::max(std::clamp<uint64_t>(spare / 4, 1 << 20, 16 << 20),
               spare == 0 ? 0 : kGarbagePerWrittenByte * written);
  absl::Status status;
  // The write-ahead logs are garbage too, and go once all families are flushed.
  unflushed_ = std::min(unflushed_ + written,
                        database_.db.GetDBOptions().max_total_wal_size);
  if (unflushed_ >= std::max(least, spare / 4)) status = FlushAll();
  for (const Family family : kReclaimOrder) {
    const Estimate found = EstimateOf(family);
    const uint64_t threshold = std::max(
        least, std::clamp(spare / 4, found.bytes / 100, found.bytes / 5));
    Backoff& backoff = backoffs_[static_cast<size_t>(family)];
    if (found.garbage <
        threshold + (tick < backoff.until_tick ? backoff.garbage : 0))
      continue;
    status.Update(FlushAll());
    const absl::Status done = Reclaim(family, 2 * found.bytes / threshold);
    status.Update(done);
    backoff.garbage = EstimateOf(family).garbage;
    backoff.ticks =
        backoff.garbage < threshold
            ? 0
            : std::clamp(2 * backoff.ticks, kTicksPerCheck,
                         done == PinnedByBackups() ? kTicksPerCheck
                                                   : kBackoffTicksMax);
    backoff.until_tick = ticks_ + backoff.ticks;
  }
  return status;
}

void SpaceReclaimer::CompactEverything() {
  const uint64_t before = BytesOnDisk();
  absl::Status status = FlushAll();
  for (const Family family : kReclaimOrder)
    status.Update(Reclaim(family, /*bytes_per_garbage=*/100));
  const uint64_t after = BytesOnDisk();
  const std::lock_guard lock(mutex_);
  progress_ = {.bytes_before = before,
               .bytes_after = after,
               .error = std::string(status.message())};
}

SpaceReclaimer::Estimate SpaceReclaimer::EstimateOf(Family family) {
  using Properties = rocksdb::DB::Properties;
  const rocksdb::ColumnFamilyMetaData files = FilesOfFamily(database_, family);
  bool loaded = false;
  const auto count = [&](const auto& file) {
    return CountOf(family, file, loaded);
  };
  const uint64_t bytes =
      files.size + files.blob_file_size +
      database_.Property(family, Properties::kCurSizeAllMemTables);
  auto garbage = static_cast<int64_t>(
      static_cast<double>(bytes) *
      DeletedShare(database_.db, database_.handle(family), files, count));
  if (family == Family::kRows) garbage = std::max(garbage, shrinkage_.load());
  return {
      bytes,
      std::min(bytes, static_cast<uint64_t>(garbage) +
                          database_.Property(
                              family, Properties::kLiveBlobFileGarbageSize))};
}

// After a start, RocksDB has the counts of only 20 files.
EntryCount SpaceReclaimer::CountOf(Family family,
                                   const rocksdb::SstFileMetaData& file,
                                   bool& loaded) {
  if (file.num_entries > 0) return {file.num_entries, file.num_deletions};
  auto& counts = entry_counts_[static_cast<size_t>(family)];
  if (!counts.contains(file.relative_filename) &&
      !std::exchange(loaded, true)) {
    rocksdb::TablePropertiesCollection all;
    // An unreadable file counts as empty, and the scrub reports it.
    database_.db.GetPropertiesOfAllTables(database_.handle(family), &all)
        .PermitUncheckedError();
    counts.clear();
    for (const auto& [path, table] : all)
      counts[path.substr(path.rfind('/') + 1)] = {table->num_entries,
                                                  table->num_deletions};
  }
  return counts[file.relative_filename];
}

absl::StatusOr<uint64_t> SpaceReclaimer::SpareBytes() {
  DOVETAIL_ASSIGN_OR_RETURN(const uint64_t free, space_.Measure());
  return free -
         std::min(free, space_.reserve_bytes() + space_.headroom().bytes());
}

// Rewriting a file that a backup links to adds its live data, and frees
// nothing.
absl::Status SpaceReclaimer::CheckNotPinned(Family family) {
  uint64_t pinned = 0;
  for (const rocksdb::LevelMetaData& level :
       FilesOfFamily(database_, family).levels) {
    for (const rocksdb::SstFileMetaData& file : level.files)
      pinned += space_.IsPinned(file.relative_filename) ? file.size : 0;
  }
  DOVETAIL_ASSIGN_OR_RETURN(const uint64_t spare, SpareBytes());
  return pinned <= EstimateOf(family).garbage +
                       std::max<uint64_t>(spare / 4, 1 << 20)
             ? absl::OkStatus()
             : PinnedByBackups();
}

// A universal compaction that ran out of room would have taken the space of
// removals meanwhile, and freed nothing.
absl::Status SpaceReclaimer::CheckFits(Family family) {
  if (!database_.IsUniversal(family)) return absl::OkStatus();
  const Estimate found = EstimateOf(family);
  const double live_share =
      1 - static_cast<double>(found.garbage) /
              static_cast<double>(std::max<uint64_t>(found.bytes, 1));
  const rocksdb::ColumnFamilyMetaData files = FilesOfFamily(database_, family);
  // Overwritten rows are not known as garbage, but they are in other runs.
  uint64_t largest_run = 0;
  for (const rocksdb::LevelMetaData& level : files.levels) {
    if (level.level > 0) largest_run = std::max(largest_run, level.size);
    for (const rocksdb::SstFileMetaData& file : level.files)
      largest_run = std::max(largest_run, file.size);
  }
  const auto needed =
      static_cast<uint64_t>(live_share * static_cast<double>(largest_run));
  // It begins after the running compactions, so their space counts as free.
  // That is read first, because they may end during the measurement.
  const uint64_t in_use_before = space_.headroom().bytes_in_use();
  DOVETAIL_ASSIGN_OR_RETURN(const uint64_t free, space_.Measure());
  const uint64_t in_use =
      std::max(in_use_before, space_.headroom().bytes_in_use());
  const uint64_t required =
      needed + FreeBytesRequired(SpaceUse::kRemoval, space_.reserve_bytes());
  if (required - std::min(required, in_use) <= free) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "universal compaction would write about ", needed,
      " bytes at once, but only ", free,
      " are free; delete more data, or restart with compaction = \"leveled\""));
}

uint64_t SpaceReclaimer::BytesOnDisk() {
  uint64_t bytes = 0;
  // Memtables stand for their write-ahead logs.
  for (const Family family : kReclaimOrder) bytes += EstimateOf(family).bytes;
  return bytes;
}

// A flush that finds no room would end the process.
absl::Status SpaceReclaimer::Flush(Family family) {
  constexpr uint64_t kMarginBytes = 1 << 20;
  DOVETAIL_ASSIGN_OR_RETURN(const uint64_t free, space_.Measure());
  const uint64_t needed =
      kMarginBytes +
      database_.Property(family, rocksdb::DB::Properties::kCurSizeAllMemTables);
  if (free < needed)
    return absl::ResourceExhaustedError(
        absl::StrCat("a flush needs up to ", needed,
                     " bytes of disk space, but ", free, " are free"));
  rocksdb::FlushOptions options;
  options.allow_write_stall = true;  // or Stop() could wait for a backlog
  return ToStatus(database_.db.Flush(options, database_.handle(family)),
                  "flush the memtables");
}

absl::Status SpaceReclaimer::FlushAll() {
  unflushed_ = 0;
  absl::Status status;
  for (const Family family : kReclaimOrder) {
    // While compactions find no room, more small files would stall writes.
    const auto trigger =
        static_cast<uint64_t>(database_.db.GetOptions(database_.handle(family))
                                  .level0_file_num_compaction_trigger);
    if (database_.TablesAtLevel(family, 0) < 2 * trigger)
      status.Update(Flush(family));
  }
  return status;
}

absl::Status SpaceReclaimer::Reclaim(Family family,
                                     uint64_t bytes_per_garbage) {
  DOVETAIL_RETURN_IF_ERROR(CheckNotPinned(family));
  DOVETAIL_RETURN_IF_ERROR(Flush(family));
  DOVETAIL_RETURN_IF_ERROR(CheckFits(family));
  NoteMemtables();
  const int64_t shrinkage =
      family == Family::kRows ? shrinkage_.exchange(0) : 0;
  // This frees blob files without live values, and counts the garbage in
  // others.
  absl::Status status = CompactInSteps(family, /*last_blob_file=*/0);
  if (status.ok()) return CollectBlobs(family, bytes_per_garbage);
  shrinkage_ += shrinkage;
  return status;
}

absl::Status SpaceReclaimer::CollectBlobs(Family family,
                                          uint64_t bytes_per_garbage) {
  // The longest run of old files that is worth rewriting.
  DOVETAIL_ASSIGN_OR_RETURN(const uint64_t spare, SpareBytes());
  uint64_t pinned = 0;
  uint64_t goal = 0;
  uint64_t bytes = 0;
  uint64_t garbage = 0;
  for (const auto& file : FilesOfFamily(database_, family).blob_files) {
    bytes += file.total_blob_bytes;
    garbage += file.garbage_blob_bytes;
    if (space_.IsPinned(file.blob_file_name)) pinned += file.total_blob_bytes;
    if (file.garbage_blob_bytes > 0 && garbage * bytes_per_garbage >= bytes &&
        pinned <= garbage + spare / 4)
      goal = file.blob_file_number;
  }
  for (uint64_t done = 0; done < goal;) {
    DOVETAIL_ASSIGN_OR_RETURN(uint64_t free, space_.Measure());
    free -= std::min(free, space_.headroom().bytes());
    // Where possible it leaves the reserve alone, so that writes continue.
    const uint64_t room =
        std::max(free - std::min(free, space_.reserve_bytes()),
                 std::min(free, space_.reserve_bytes())) /
        2;
    uint64_t last = done;
    uint64_t live = 0;
    for (const auto& file : FilesOfFamily(database_, family).blob_files) {
      live += file.total_blob_bytes - file.garbage_blob_bytes;
      if (file.blob_file_number > goal || (last > done && live > room)) break;
      last = file.blob_file_number;
    }
    if (last <= done) break;
    DOVETAIL_RETURN_IF_ERROR(CompactInSteps(family, last));
    done = last;
  }
  return absl::OkStatus();
}

absl::Status SpaceReclaimer::CompactInSteps(Family family,
                                            uint64_t last_blob_file) {
  const std::vector<std::string> ends =
      database_.IsUniversal(family)
          ? std::vector<std::string>()
          : StepEnds(FilesOfFamily(database_, family));
  rocksdb::CompactRangeOptions options = BackgroundCompaction();
  options.blob_garbage_collection_policy =
      rocksdb::BlobGarbageCollectionPolicy::kForce;
  absl::Status status;
  for (size_t step = 0; step <= ends.size(); ++step) {
    {
      const std::lock_guard lock(mutex_);
      progress_.step =
          absl::StrCat(database_.handle(family)->GetName(),
                       last_blob_file == 0 ? "" : " (blob files)", ", range ",
                       step + 1, " of ", ends.size() + 1);
    }
    const std::string first = step == 0 ? "" : ends[step - 1] + '\0';
    const rocksdb::Slice begin = first;
    const rocksdb::Slice end =
        step < ends.size() ? rocksdb::Slice(ends[step]) : rocksdb::Slice();
    options.blob_garbage_collection_age_cutoff =
        last_blob_file == 0
            ? 0
            : AgeCutoff(FilesOfFamily(database_, family), last_blob_file);
    const rocksdb::Status done =
        database_.db.CompactRange(options, database_.handle(family), &begin,
                                  step < ends.size() ? &end : nullptr);
    if (done.IsManualCompactionPaused())
      return absl::CancelledError("the node is stopping");
    // A later step may still fit, and make room for this one.
    status.Update(ToStatus(done, "compact"));
  }
  return status;
}

}  // namespace dovetail::replica
