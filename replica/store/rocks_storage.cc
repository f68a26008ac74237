#include "replica/store/rocks_storage.h"

#include <algorithm>
#include <array>
#include <atomic>
#include <filesystem>
#include <functional>
#include <limits>
#include <utility>
#include <vector>

#include "absl/base/thread_annotations.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "crdt/check.h"
#include "replica/store/data_directory.h"
#include "replica/store/rocks_batch.h"
#include "replica/store/rocks_cache.h"
#include "replica/store/rocks_compat.h"
#include "replica/store/rocks_errors.h"
#include "replica/store/rocks_hooks.h"
#include "replica/store/rocks_log.h"
#include "replica/store/rocks_patience.h"
#include "replica/store/rocks_reader.h"
#include "replica/store/rocks_settings.h"
#include "replica/store/rocks_stand_ins.h"
#include "replica/store/rocks_tables.h"
#include "rocksdb/cache.h"
#include "rocksdb/db.h"
#include "rocksdb/env.h"
#include "rocksdb/file_system.h"
#include "rocksdb/options.h"
#include "rocksdb/perf_level.h"
#include "rocksdb/utilities/checkpoint.h"
#include "rocksdb/write_batch.h"

namespace dovetail::replica {
namespace {

constexpr uint64_t kSpaceCheckBytes = 1 << 20;

}  // namespace

struct RocksStorage::Impl {
  Impl(const RocksOptions& options, const std::string& at);
  ~Impl();

  // What DB::Open is to open.
  std::vector<rocksdb::ColumnFamilyDescriptor> Families(
      const RocksOptions& options) const;
  // Opens what can be opened, with stand-ins for tables that cannot.
  rocksdb::Status OpenDatabase(const RocksOptions& options);
  void Take(std::unique_ptr<rocksdb::DB> opened,
            const std::vector<rocksdb::ColumnFamilyHandle*>& handles);

  // ResourceExhausted if `batch` puts something and the disk is nearly full.
  absl::Status CheckSpace(const WriteBatch& batch);
  // What an earlier write failed with.
  absl::Status failure() const;
  // Returns `status`, and keeps the first one that is not OK as failure().
  absl::Status Keep(absl::Status status);
  // Reads the floor; DataLoss if the files that it names are not there.
  absl::Status LoadFloor();
  // Sets lost_synced_writes.
  absl::Status CompareFloor();
  // Moves the recorded floor up to `sequence`, which is on stable storage.
  void RecordFloor(uint64_t sequence);
  // Notes the manifest as it is. Called on RocksDB's threads too.
  void RecordFiles(rocksdb::DB& from);
  // Sets all but the sequence; false if that cannot be found.
  bool NoteFiles(rocksdb::DB& from, Floor& note);
  // Writes the floor; false, and counted, if that fails.
  bool Replace(const Floor& next) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex);

  const std::string directory;
  const std::shared_ptr<rocksdb::Env> env;
  const std::shared_ptr<rocksdb::FileSystem> files;
  const std::shared_ptr<PatientFiles> patient_files;
  const std::shared_ptr<DiskSpace> space;
  std::shared_ptr<rocksdb::Env> database_env;  // with what RocksDB uses of both
  const std::shared_ptr<WrittenBytes> written =
      std::make_shared<WrittenBytes>();
  GapFilter gap_filter;
  std::shared_ptr<StandIns> stand_ins;  // null where all tables open
  TableWatch damaged;
  std::unique_ptr<rocksdb::DB> db;
  std::array<rocksdb::ColumnFamilyHandle*, kFamilyCount> families = {};
  rocksdb::ColumnFamilyHandle* default_family = nullptr;  // unused
  const std::shared_ptr<rocksdb::Cache> cache;
  std::optional<RocksMaintenance> maintenance;
  std::atomic<bool> is_maintained = false;  // listeners may run before that
  std::unique_ptr<Storage> reader;
  bool lost_synced_writes = false;
  const decltype(RocksOptions::log) log;

  // Committed since free space was last looked up.
  std::atomic<uint64_t> bytes_unchecked = kSpaceCheckBytes;
  std::atomic<bool> has_failed = false;
  std::atomic<uint64_t> first_log = 0;  // that this process writes

  mutable absl::Mutex mutex;
  Floor floor ABSL_GUARDED_BY(mutex);  // as recorded
  bool floor_decodes ABSL_GUARDED_BY(mutex) = true;
  bool is_open ABSL_GUARDED_BY(mutex) = false;  // and compared with the floor
  uint64_t synced ABSL_GUARDED_BY(mutex) = 0;   // by this process
  uint64_t floor_failures ABSL_GUARDED_BY(mutex) = 0;
  absl::Status first_failure ABSL_GUARDED_BY(mutex);
};

RocksStorage::Impl::Impl(const RocksOptions& options, const std::string& at)
    : directory(at),
      env(options.env ? options.env : OwnersEnv()),
      files(env->GetFileSystem()),
      patient_files(std::make_shared<PatientFiles>(env, options.log)),
      space(std::make_shared<DiskSpace>(
          patient_files, at, options.disk_reserve_bytes, options.log)),
      database_env(EnvWith(env, std::make_shared<RecordTypeFilter>(space))),
      damaged(options.log),
      cache(NewBlockCache(options.block_cache_bytes)),
      log(options.log) {}

RocksStorage::Impl::~Impl() {
  if (db == nullptr) return;
  patient_files->SetPatient(false);
  damaged.Stop();
  maintenance->Stop();
  for (rocksdb::ColumnFamilyHandle* family : families) {
    db->DestroyColumnFamilyHandle(family).PermitUncheckedError();
  }
  db->DestroyColumnFamilyHandle(default_family).PermitUncheckedError();
  db.reset();  // Its threads use the rest.
}

std::vector<rocksdb::ColumnFamilyDescriptor> RocksStorage::Impl::Families(
    const RocksOptions& options) const {
  std::vector<rocksdb::ColumnFamilyDescriptor> result;
  for (size_t i = 0; i < kFamilyCount; ++i) {
    const auto family = static_cast<Family>(i);
    result.emplace_back(NameOf(family), FamilyOptions(family, options, cache));
  }
  result.emplace_back(rocksdb::kDefaultColumnFamilyName,
                      rocksdb::ColumnFamilyOptions());
  return result;
}

void RocksStorage::Impl::Take(
    std::unique_ptr<rocksdb::DB> opened,
    const std::vector<rocksdb::ColumnFamilyHandle*>& handles) {
  db = std::move(opened);
  std::copy_n(handles.begin(), kFamilyCount, families.begin());
  default_family = handles[kFamilyCount];
  maintenance.emplace(RocksDatabase{*db, families, log}, *space);
}

rocksdb::Status RocksStorage::Impl::OpenDatabase(const RocksOptions& options) {
  rocksdb::DBOptions database_options =
      DatabaseOptions(options, *database_env, gap_filter);
  database_options.listeners.push_back(space->NewListener());
  database_options.listeners.push_back(written);
  database_options.listeners.push_back(std::make_shared<Listener>(
      [this](rocksdb::DB& from) {
        RecordFiles(from);
        damaged.OnCompaction();
        if (is_maintained) maintenance->OnFilesChanged();
      },
      [this](const rocksdb::Status& failed) {
        if (!IsBlobDamage(failed)) return damaged.OnFailedCompaction(failed);
        if (is_maintained) maintenance->blob_collector.Pause();
        return true;
      }));
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  std::unique_ptr<rocksdb::DB> opened;
  const auto open = [&] {
    return rocksdb::DB::Open(database_options, directory, Families(options),
                             &handles, OutDb(opened).get());
  };
  rocksdb::Status status = open();
  // Tables come first. What fails once the logs are read is none of them.
  while (!status.ok() && !gap_filter.has_begun()) {
    if (stand_ins == nullptr) {
      stand_ins = std::make_shared<StandIns>(database_env, directory);
      database_env = EnvWith(database_env, stand_ins);
      database_options.env = database_env.get();
      // A stand-in has neither the size nor the id of the table.
#if !DOVETAIL_ROCKSDB_AT_LEAST(10, 5)
      database_options.skip_checking_sst_file_sizes_on_db_open = true;
#endif
      database_options.verify_sst_unique_id_in_manifest = false;
    }
    if (!stand_ins->StandInFor(status)) break;
    status = open();
  }
  if (!status.ok()) return status;
  Take(std::move(opened), handles);
  patient_files->SetPatient(true);
  return status;
}

absl::Status RocksStorage::Impl::CheckSpace(const WriteBatch& batch) {
  if ((bytes_unchecked += batch.bytes()) < kSpaceCheckBytes &&
      !space->is_full())
    return absl::OkStatus();
  if (!space->is_full()) maintenance->gauges.UpdateWritePressure();
  // Deletes make room.
  const bool puts = std::any_of(
      batch.entries().begin(), batch.entries().end(),
      [](const WriteBatch::Entry& entry) { return entry.value.has_value(); });
  if (!puts) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(space->MeasureAndCheck(batch.space_use()));
  maintenance->reclaimer.NoteWritten(bytes_unchecked.exchange(0));
  return absl::OkStatus();
}

absl::Status RocksStorage::Impl::failure() const {
  if (!has_failed.load(std::memory_order_acquire)) return absl::OkStatus();
  const absl::MutexLock lock(&mutex);
  return absl::Status(
      first_failure.code(),
      absl::StrCat(first_failure.message(),
                   "; writes fail until the database is reopened"));
}

absl::Status RocksStorage::Impl::Keep(absl::Status status) {
  if (status.ok()) return status;
  const absl::MutexLock lock(&mutex);
  if (first_failure.ok()) first_failure = status;
  has_failed.store(true, std::memory_order_release);
  return status;
}

absl::Status RocksStorage::Impl::LoadFloor() {
  const absl::MutexLock lock(&mutex);
  // One that does not decode leaves open how much was safe.
  const absl::StatusOr<Floor> recorded = ReadFloor(*files, directory);
  floor_decodes = recorded.ok();
  if (!floor_decodes) return absl::OkStatus();
  floor = *recorded;
  DOVETAIL_ASSIGN_OR_RETURN(const uint64_t oldest_log,
                            CheckFloorFiles(*files, directory, floor));
  gap_filter.set_first_log(oldest_log);
  return absl::OkStatus();
}

absl::Status RocksStorage::Impl::CompareFloor() {
  // What Open found is all in tables, so the newest log is all that is needed.
  DOVETAIL_ASSIGN_OR_RETURN(const LogNumbers logs,
                            FindLogs(*files, directory, 0));
  first_log = logs.newest;
  Floor next;
  if (!NoteFiles(*db, next)) {
    return absl::UnavailableError(
        absl::StrCat("cannot list the files of the database in ", directory));
  }
  const absl::MutexLock lock(&mutex);
  lost_synced_writes =
      !floor_decodes || db->GetLatestSequenceNumber() < floor.sequence;
  // New writes must not lift the database over the floor before a Sync().
  next.sequence = lost_synced_writes ? std::numeric_limits<uint64_t>::max()
                                     : floor.sequence;
  is_open = true;
  // Not to be left out: the old floor names a log that may be gone.
  DOVETAIL_RETURN_IF_ERROR(WriteFloor(*files, directory, next));
  floor = next;
  return absl::OkStatus();
}

void RocksStorage::Impl::RecordFloor(uint64_t sequence) {
  const absl::MutexLock lock(&mutex);
  // The first one replaces the floor of earlier processes, even a higher one.
  if (sequence <= synced) return;
  Floor next = floor;
  next.sequence = sequence;
  if (Replace(next)) synced = sequence;
}

void RocksStorage::Impl::RecordFiles(rocksdb::DB& from) {
  {
    const absl::MutexLock lock(&mutex);
    if (!is_open) return;
  }
  Floor next;
  const bool noted = NoteFiles(from, next);
  const absl::MutexLock lock(&mutex);
  if (!noted) {
    ++floor_failures;
    return;
  }
  // Another thread may have been faster.
  if (std::pair(next.manifest, next.manifest_bytes) <=
      std::pair(floor.manifest, floor.manifest_bytes)) {
    return;
  }
  next.sequence = floor.sequence;
  Replace(next);
}

bool RocksStorage::Impl::NoteFiles(rocksdb::DB& from, Floor& note) {
  std::vector<std::string> names;
  uint64_t least_log = 0;
  if (!from.GetLiveFiles(names, &note.manifest_bytes, /*flush_memtable=*/false)
           .ok() ||
      !from.GetIntProperty(rocksdb::DB::Properties::kMinLogNumberToKeep,
                           &least_log)) {
    return false;
  }
  for (const std::string& name : names) {
    note.manifest = std::max(note.manifest, ManifestNumber(name));
  }
  // Before the first flush of this process RocksDB names older logs than it
  // keeps.
  const absl::StatusOr<LogNumbers> logs =
      FindLogs(*files, directory, std::max(least_log, first_log.load()));
  if (logs.ok()) note.log = logs->oldest;
  return logs.ok();
}

bool RocksStorage::Impl::Replace(const Floor& next) {
  if (!WriteFloor(*files, directory, next).ok()) {
    ++floor_failures;
    return false;
  }
  floor = next;
  return true;
}

RocksStorage::RocksStorage(std::unique_ptr<Impl> impl)
    : impl_(std::move(impl)) {
  impl_->reader = View(ReadMode::kNormal);
  impl_->is_maintained = true;
  impl_->maintenance->UpdateSizes();
}

RocksStorage::~RocksStorage() = default;

absl::StatusOr<std::unique_ptr<RocksStorage>> RocksStorage::Open(
    const std::string& directory, const RocksOptions& options) {
  auto impl = std::make_unique<Impl>(options, directory);
  DOVETAIL_RETURN_IF_ERROR(PrepareDataDirectory(*impl->files, directory));
  DOVETAIL_RETURN_IF_ERROR(impl->LoadFloor());
  const rocksdb::Status opened = impl->OpenDatabase(options);
  if (IsLockTaken(opened)) {
    return absl::UnavailableError(absl::StrCat(
        "the data directory ", directory,
        " is in use by another process, or already open in this one"));
  }
  if (impl->gap_filter.has_split_families()) {
    return absl::DataLossError(
        absl::StrCat("a write-ahead log in ", directory,
                     " has lost batches that were partially flushed to SST "
                     "files; replace this node's data"));
  }
  DOVETAIL_RETURN_IF_ERROR(
      ToStartStatus(opened, absl::StrCat("open the database in ", directory)));
  impl->damaged.Watch(*impl->db, impl->families, impl->stand_ins);
  DOVETAIL_RETURN_IF_ERROR(impl->CompareFloor());
  DOVETAIL_RETURN_IF_ERROR(UpgradeFormat(*impl->files, directory));
  return std::unique_ptr<RocksStorage>(new RocksStorage(std::move(impl)));
}

absl::StatusOr<std::unique_ptr<RocksStorage>> RocksStorage::OpenForReading(
    const std::string& directory, const RocksOptions& options) {
  auto impl = std::make_unique<Impl>(options, directory);
  DOVETAIL_RETURN_IF_ERROR(CheckDataDirectory(*impl->files, directory));
  rocksdb::DBOptions database_options =
      DatabaseOptions(options, *impl->database_env, impl->gap_filter);
  database_options.create_if_missing = false;
  std::vector<rocksdb::ColumnFamilyHandle*> handles;
  std::unique_ptr<rocksdb::DB> db;
  DOVETAIL_RETURN_IF_ERROR(
      ToStatus(rocksdb::DB::OpenForReadOnly(database_options, directory,
                                            impl->Families(options), &handles,
                                            OutDb(db).get()),
               absl::StrCat("read the database in ", directory)));
  impl->Take(std::move(db), handles);
  return std::unique_ptr<RocksStorage>(new RocksStorage(std::move(impl)));
}

bool RocksStorage::lost_synced_writes() const {
  return impl_->lost_synced_writes;
}

absl::StatusOr<std::optional<std::string>> RocksStorage::Get(
    Family family, absl::string_view key) {
  return impl_->reader->Get(family, key);
}

absl::StatusOr<Storage::Values> RocksStorage::MultiGet(
    Family family, absl::Span<const std::string> keys) {
  return impl_->reader->MultiGet(family, keys);
}

absl::Status RocksStorage::Scan(Family family, absl::string_view begin,
                                absl::string_view end, ScanVisitor visit) {
  return impl_->reader->Scan(family, begin, end, visit);
}

std::unique_ptr<Storage> RocksStorage::View(ReadMode mode) {
  return std::make_unique<RocksReader>(*this, *impl_->maintenance,
                                       impl_->damaged, mode);
}

uint64_t RocksStorage::FileBytesReadByThread() const {
  return impl_->reader->FileBytesReadByThread();
}

double RocksStorage::WritePressure() const {
  return impl_->maintenance->gauges.write_pressure();
}

absl::Status RocksStorage::CheckSpace(SpaceUse use) {
  return impl_->space->Check(use);
}

void RocksStorage::NoteGrowth(int64_t bytes) {
  impl_->maintenance->reclaimer.NoteGrowth(bytes);
}

void RocksStorage::ReclaimSpace() { impl_->maintenance->reclaimer.Tick(); }

void RocksStorage::RequestCompaction() {
  impl_->maintenance->reclaimer.RequestCompaction();
}

CompactionProgress RocksStorage::compaction() const {
  return impl_->maintenance->reclaimer.progress();
}

absl::Status RocksStorage::Commit(const WriteBatch& batch, CommitMode mode) {
  if (batch.empty()) {
    return mode == CommitMode::kSynced ? Sync() : absl::OkStatus();
  }
  DOVETAIL_RETURN_IF_ERROR(impl_->failure());
  DOVETAIL_RETURN_IF_ERROR(impl_->CheckSpace(batch));
  impl_->maintenance->types.BeforeCommit(batch);
  rocksdb::WriteBatch changes =
      ToRocksBatch(batch, impl_->maintenance->database);
  // Of this thread. By default RocksDB counts each comparison of two keys.
  rocksdb::SetPerfLevel(rocksdb::PerfLevel::kDisable);
  rocksdb::WriteOptions options;
  options.sync = mode == CommitMode::kSynced;
  return impl_->Keep(ToStatus(impl_->db->Write(options, &changes), "commit"));
}

absl::Status RocksStorage::SyncLog() {
  DOVETAIL_RETURN_IF_ERROR(impl_->failure());
  // Fsyncs the files of all logs of this process that are not safe yet, and so
  // also what was written without `sync`: one fdatasync, as strace shows. An
  // empty batch with `sync` would do as well, but as the leader of a group of
  // writers, so that all shards would wait for the disk.
  return impl_->Keep(ToStatus(impl_->db->FlushWAL(/*sync=*/true),
                              "fsync the write-ahead log"));
}

absl::Status RocksStorage::Sync() {
  // Read first: what is committed while the fsync runs may not be covered.
  const uint64_t sequence = impl_->db->GetLatestSequenceNumber();
  DOVETAIL_RETURN_IF_ERROR(SyncLog());
  impl_->RecordFloor(sequence);
  return absl::OkStatus();
}

absl::Status RocksStorage::Checkpoint(const std::string& directory) {
  rocksdb::FileSystem& files = *impl_->files;
  const rocksdb::IOOptions options;
  std::string target;
  DOVETAIL_RETURN_IF_ERROR(
      ToStatus(files.GetAbsolutePath(directory, options, &target, nullptr),
               absl::StrCat("resolve the path ", directory)));
  const std::string parent = std::filesystem::path(target).parent_path();
  const rocksdb::IOStatus exists = files.FileExists(target, options, nullptr);
  if (!exists.ok() && !exists.IsNotFound()) {
    return ToStatus(exists, absl::StrCat("check for ", directory));
  }
  bool has_parent = false;
  const rocksdb::IOStatus looked =
      files.IsDirectory(parent, options, &has_parent, nullptr);
  if (!looked.ok() && !looked.IsPathNotFound()) {
    return ToStatus(looked, absl::StrCat("stat ", parent));
  }
  if (exists.ok() || !has_parent) {
    return absl::FailedPreconditionError(absl::StrCat(
        "cannot write a checkpoint to ", directory,
        ": it already exists, or its parent directory does not exist"));
  }
  rocksdb::Checkpoint* created = nullptr;
  DOVETAIL_RETURN_IF_ERROR(
      ToStatus(rocksdb::Checkpoint::Create(impl_->db.get(), &created),
               "prepare a checkpoint"));
  const std::unique_ptr<rocksdb::Checkpoint> checkpoint(created);
  DOVETAIL_RETURN_IF_ERROR(
      ToStatus(checkpoint->CreateCheckpoint(target),
               absl::StrCat("write a checkpoint to ", directory)));
  // Last: a copy without it is not complete and does not open.
  return WriteFormat(files, target);
}

std::vector<DamagedTable> RocksStorage::DamagedTables() const {
  std::vector<DamagedTable> tables = impl_->damaged.List();
  impl_->maintenance->damaged_blobs.AppendTo(tables);
  return tables;
}

absl::Status RocksStorage::GiveUp(uint64_t table, uint32_t shard,
                                  uint32_t shards) {
  if (table < DamagedBlobs::kFirstNumber)
    return impl_->damaged.GiveUp(table, shard, shards);
  return impl_->maintenance->damaged_blobs.GiveUp(table, shard, shards, *this);
}

absl::Status RocksStorage::MergeSmallFiles() {
  constexpr uint64_t kFilesMax = 32;
  // The dearer a family is to rewrite, the more tables it may have.
  constexpr uint64_t kBytesPerTable = 1 << 20;
  DOVETAIL_ASSIGN_OR_RETURN(const uint64_t room, impl_->space->Measure());
  if (room < impl_->space->reserve_bytes()) return absl::OkStatus();
  for (rocksdb::ColumnFamilyHandle* const family : impl_->families) {
    rocksdb::ColumnFamilyMetaData tables;
    impl_->db->GetColumnFamilyMetaData(family, &tables);
    const bool wasteful =
        tables.file_count > kFilesMax + tables.size / kBytesPerTable ||
        (tables.size > kBytesPerTable &&
         DeletedShare(*impl_->db, family, tables) > 0.5);
    if (!wasteful || room < impl_->space->reserve_bytes() + 2 * tables.size)
      continue;
    // The WAL is kept until every family has been flushed.
    DOVETAIL_RETURN_IF_ERROR(ToStatus(
        impl_->db->Flush({}, {impl_->families.begin(), impl_->families.end()}),
        "flush the memtables"));
    rocksdb::CompactRangeOptions all;
    all.bottommost_level_compaction =
        rocksdb::BottommostLevelCompaction::kForce;
    DOVETAIL_RETURN_IF_ERROR(
        ToStatus(impl_->db->CompactRange(all, family, nullptr, nullptr),
                 "compact small SST files"));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const LogNumbers logs,
                            FindLogs(*impl_->files, impl_->directory, 0));
  if (logs.newest - logs.oldest <= kFilesMax) return absl::OkStatus();
  // Old logs go at a start that finds something in one.
  WriteBatch nothing;
  nothing.Delete(Family::kMeta, "-");
  return Commit(nothing, CommitMode::kWritten);
}

uint64_t RocksStorage::compaction_headroom_bytes() const {
  return impl_->space->headroom().bytes();
}

RocksStats RocksStorage::stats() const {
  const auto property = [this](const std::string& name) {
    uint64_t value = 0;
    DOVETAIL_CHECK(impl_->db->GetAggregatedIntProperty(name, &value));
    return value;
  };
  // Those of the whole database; added up they would count once a family.
  const auto database_property = [this](const std::string& name) {
    uint64_t value = 0;
    DOVETAIL_CHECK(impl_->db->GetIntProperty(name, &value));
    return value;
  };
  using Properties = rocksdb::DB::Properties;
  RocksStats result;
  result.live_data_bytes = impl_->maintenance->gauges.live_bytes();
  result.table_file_bytes = impl_->maintenance->gauges.file_bytes();
  result.memtable_bytes = property(Properties::kCurSizeAllMemTables);
  result.block_cache_bytes = impl_->cache->GetUsage();
  result.pending_compaction_bytes =
      property(Properties::kEstimatePendingCompactionBytes);
  result.rows_written_bytes = impl_->written->of(Family::kRows);
  result.log_written_bytes = impl_->written->of(Family::kLog);
  result.compaction_headroom_bytes = compaction_headroom_bytes();
  result.background_errors = database_property(Properties::kBackgroundErrors);
  result.writes_stopped = database_property(Properties::kIsWriteStopped);
  result.is_read_only = impl_->has_failed.load();
  const DamagedBlobs& blobs = impl_->maintenance->damaged_blobs;
  result.tables_damaged = impl_->damaged.size() + blobs.size();
  result.tables_given_up = impl_->damaged.given_up() + blobs.given_up();
  const absl::MutexLock lock(&impl_->mutex);
  result.floor_failures = impl_->floor_failures;
  return result;
}

}  // namespace dovetail::replica
