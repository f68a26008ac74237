// Blob files, read modes and the maintenance that large databases need.
#include <doctest/doctest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "replica/store/keys.h"
#include "replica/store/rocks_storage.h"
#include "rocksdb/perf_context.h"
#include "rocksdb/perf_level.h"
#include "tests/replica/storage_testing.h"
#include "tests/sim/disks/rocks_disk.h"
#include "tests/wait.h"

namespace dovetail::replica {
namespace {

struct BlobDatabase {
  static constexpr int kValues = 100;
  static constexpr size_t kValueBytes = 4000;

  BlobDatabase() {
    options.blob_bytes_min = 1000;
    Reopen();
  }
  // Recovery flushes the memtables.
  void Reopen() {
    storage.reset();
    storage = RocksStorage::Open(path, options).value();
  }
  static std::string Key(int i) { return absl::StrCat(100'000 + i); }
  void Write(int first, int end, Family family = Family::kRows) {
    WriteBatch batch;
    std::string value(kValueBytes, 0);
    for (int i = first; i < end; ++i) {
      for (char& byte : value) byte = static_cast<char>(random());
      batch.Put(family, Key(i), value);
    }
    MustCommit(*storage, batch);
  }
  void Flush() {
    REQUIRE(storage->Checkpoint(path + ".copy").ok());
    std::filesystem::remove_all(path + ".copy");
  }
  std::filesystem::path OnlyBlobFile() const {
    for (const auto& file : std::filesystem::directory_iterator(path)) {
      if (file.path().extension() == ".blob") return file.path();
    }
    return {};
  }
  absl::StatusOr<int> Count(Family family) {
    int count = 0;
    const absl::Status status =
        storage->Scan(family, "", "", [&](auto, auto) { return ++count > 0; });
    if (!status.ok()) return status;
    return count;
  }

  sim::TemporaryDirectory directory;
  const std::string path = directory.path() + "/db";
  std::minstd_rand random;
  RocksOptions options;
  std::unique_ptr<RocksStorage> storage;
};

void OverwriteAt(const std::filesystem::path& path, std::streamoff at) {
  std::fstream file(path, std::ios::in | std::ios::out | std::ios::binary);
  REQUIRE(file.seekp(at).write("\xff\xfe", 2).good());
}

TEST_CASE("Blobs: unreadable values are dropped, and no others") {
  for (const Family family : {Family::kRows, Family::kLog}) {
    for (const std::string fault :
         {"value", "record", "magic", "family", "truncated", "missing"}) {
      CAPTURE(fault);
      BlobDatabase it;
      it.Write(0, 300, family);  // more than one call drops
      it.Reopen();
      const auto file = it.OnlyBlobFile();
      it.Write(500, 510, family);
      if (fault == "value") OverwriteAt(file, 50'000);
      if (fault == "record") OverwriteAt(file, 31);
      if (fault == "magic") OverwriteAt(file, 0);
      if (fault == "family") OverwriteAt(file, 8);
      if (fault == "truncated") std::filesystem::resize_file(file, 9'000);
      if (fault == "missing") std::filesystem::remove(file);
      it.Reopen();
      CHECK(absl::IsDataLoss(it.Count(family).status()));
      Await([&] {
        for (const DamagedTable& lost : it.storage->DamagedTables()) {
          REQUIRE(it.storage->GiveUp(lost.number, 0, 2).ok());
          CHECK(absl::IsDataLoss(it.storage->Get(family, lost.last).status()));
          if (absl::IsUnavailable(it.storage->GiveUp(lost.number, 1, 2)))
            REQUIRE(it.storage->GiveUp(lost.number, 1, 2).ok());
        }
        return it.Count(family).ok();
      });
      const bool one = fault == "value" || fault == "record";
      CHECK(it.Count(family).value() == (one ? 309 : 10));
      CHECK(it.storage->stats().tables_given_up <= 9);
    }
  }
}

TEST_CASE("Blobs: values are rewritten only to free garbage") {
  BlobDatabase it;
  it.Write(0, 20);
  it.Flush();
  const auto first = it.OnlyBlobFile();
  for (int round = 1; round < 10; ++round) {
    it.Write(20 * round - 1, 20 * round + 20);  // overlapping, to be compacted
    it.Flush();
  }
  CHECK(std::filesystem::exists(first));
  bool corrupt = false;
  SUBCASE("sound") {}
  SUBCASE("collection meets a corrupt value") { corrupt = true; }
  if (corrupt) OverwriteAt(first, 1'000);
  // Each file keeps one live value, so only collection can delete it.
  int round = 0;
  Await([&] {
    it.Write(1, 200);
    ++round;
    it.Write(1000 + round, 1001 + round);
    it.Flush();
    return corrupt ? round > 40 : !std::filesystem::exists(first);
  });
  CHECK(it.storage->Get(Family::kRows, BlobDatabase::Key(0)).ok() != corrupt);
}

TEST_CASE("Read modes: only normal reads fill the cache") {
  for (const size_t blob_bytes_min : {0, 1000}) {
    BlobDatabase it;
    it.options.blob_bytes_min = blob_bytes_min;
    it.Reopen();
    it.Write(0, BlobDatabase::kValues);
    it.Reopen();
    const std::string key = BlobDatabase::Key(50);
    const auto reads = [&](ReadMode mode) {
      return it.storage->View(mode)->Get(Family::kRows, key).ok();
    };
    const uint64_t before = it.storage->FileBytesReadByThread();
    CHECK_FALSE(reads(ReadMode::kCachedOnly));
    CHECK(it.storage->FileBytesReadByThread() == before);
    CHECK(reads(ReadMode::kBackground));
    CHECK(it.storage->FileBytesReadByThread() > before);
    CHECK_FALSE(reads(ReadMode::kCachedOnly));
    CHECK(reads(ReadMode::kNormal));
    CHECK(reads(ReadMode::kCachedOnly));
    const auto snapshot = it.storage->View(ReadMode::kSnapshot);
    MustCommit(*it.storage, OnePut(Family::kRows, key, "new"));
    CHECK(MustGet(*snapshot, Family::kRows, key) != "new");
  }
}

TEST_CASE("Tombstones: a range that scans keep skipping is compacted") {
  BlobDatabase it;
  WriteBatch churn = OnePut(Family::kRows, "kept", "v");
  for (int i = 0; i < 20'000; ++i)
    churn.Delete(Family::kRows, BlobDatabase::Key(i));
  MustCommit(*it.storage, churn);
  SUBCASE("in a memtable") {}
  SUBCASE("in a table") { it.Reopen(); }
  Await([&] {
    REQUIRE(it.Count(Family::kRows).value() == 1);
    const uint64_t bytes = it.storage->stats().table_file_bytes;
    return bytes > 0 && bytes < 5'000;
  });
}

TEST_CASE("Write pressure: it rises before a stall, and falls afterwards") {
  std::promise<void> resume;
  BlobDatabase it;
  it.options.write_buffer_bytes = 4 << 20;
  it.options.before_background_job = [wait = resume.get_future().share()] {
    wait.wait();
  };
  it.Reopen();
  CHECK(it.storage->WritePressure() == 0);
  for (int i = 0; it.storage->WritePressure() < 0.5; i += 10)
    it.Write(i, i + 10);
  CHECK(it.storage->stats().writes_stopped == 0);
  resume.set_value();
  Await([&] { return it.storage->WritePressure() == 0; });
}

TEST_CASE("Cached reads: a stored key is never reported as absent") {
  for (const size_t blob_bytes_min : {0, 1000}) {
    BlobDatabase it;
    it.options.blob_bytes_min = blob_bytes_min;
    it.options.automatic_compactions = false;
    it.options.open_files_max = 20;
    it.options.block_cache_bytes = 64 << 10;
    it.Reopen();
    constexpr int kTables = 30;
    for (int i = 0; i < kTables; ++i) {
      it.Write(3 * i, 3 * i + 3);
      it.Flush();
    }
    it.Reopen();
    const auto cached = it.storage->View(ReadMode::kCachedOnly);
    for (int i = 0; i < 3 * kTables; ++i) {
      const auto probed = cached->Get(Family::kRows, BlobDatabase::Key(i));
      const auto stored =
          MustGet(*it.storage, Family::kRows, BlobDatabase::Key(i));
      CHECK((!probed.ok() || *probed == stored));
    }
  }
}

TEST_CASE("Open files: a database that outgrows its limit warns once") {
  std::atomic<int> warnings = 0;
  BlobDatabase it;
  it.options.open_files_max = 20;
  it.options.automatic_compactions = false;
  it.options.log = [&](absl::string_view line) {
    if (absl::StrContains(line, "data files can stay open")) ++warnings;
  };
  it.Reopen();
  for (int i = 0; i < 15; ++i) {  // a table and a blob file each
    if (i == 5) CHECK(warnings == 0);
    it.Write(i, i + 1);
    it.Flush();
  }
  it.storage.reset();
  CHECK(warnings == 1);
}

TEST_CASE("Type filter: only types that were never stored are skipped") {
  using crdt::Type;
  const auto header = [](Type type) {
    return MakeObjectKey({"b", "k", type}).HeaderKey();
  };
  BlobDatabase it;
  const auto store = [&](const std::vector<std::string>& keys) {
    WriteBatch batch;
    for (const std::string& key : keys) batch.Put(Family::kRows, key, "row");
    MustCommit(*it.storage, batch);
  };
  store({header(Type::kSet)});
  it.Reopen();
  store({header(Type::kString)});
  // Once it is loaded, an absent type costs no lookup in the memtable or a
  // table.
  rocksdb::SetPerfLevel(rocksdb::kEnableCount);
  for (const WaitDeadline deadline;; deadline.Check()) {
    REQUIRE(it.storage->MultiGet(Family::kRows, {header(Type::kList)}).ok());
    rocksdb::get_perf_context()->Reset();
    REQUIRE_FALSE(it.storage->Get(Family::kRows, header(Type::kList)).value());
    if (rocksdb::get_perf_context()->get_from_memtable_count == 0) break;
  }
  store({header(Type::kHll)});
  CHECK(
      it.storage
          ->MultiGet(Family::kRows, {header(Type::kSet), header(Type::kList),
                                     header(Type::kString), header(Type::kHll)})
          .value() == Storage::Values{"row", std::nullopt, "row", "row"});
}

TEST_CASE("Full disk: only a removal may use most of the reserve") {
  BlobDatabase it;
  it.options.disk_reserve_bytes = UINT64_MAX;
  it.Reopen();
  for (const SpaceUse use :
       {SpaceUse::kNewData, SpaceUse::kRepair, SpaceUse::kRemoval}) {
    WriteBatch batch;
    batch.set_space_use(use);
    batch.Put(Family::kMeta, TenureKey({}), "x");
    batch.Delete(Family::kRows, "old");
    CHECK(it.storage->Commit(batch, CommitMode::kSynced).code() ==
          (use == SpaceUse::kRemoval ? absl::StatusCode::kOk
                                     : absl::StatusCode::kResourceExhausted));
  }
}

TEST_CASE("MultiGet: an unreadable value is an error, never absent") {
  for (const size_t blob_bytes_min : {0, 1000}) {
    BlobDatabase it;
    it.options.blob_bytes_min = blob_bytes_min;
    it.Reopen();
    it.Write(0, 3);
    it.Reopen();
    const std::vector<std::string> keys = {"absent", BlobDatabase::Key(0)};
    CHECK_FALSE(it.storage->View(ReadMode::kCachedOnly)
                    ->MultiGet(Family::kRows, keys)
                    .ok());
    const auto values = it.storage->MultiGet(Family::kRows, keys).value();
    CHECK(values ==
          Storage::Values{std::nullopt,
                          MustGet(*it.storage, Family::kRows, keys[1])});
    for (const auto& file : std::filesystem::directory_iterator(it.path)) {
      if (file.path().extension() == (blob_bytes_min > 0 ? ".blob" : ".sst"))
        OverwriteAt(file, 1'000);
    }
    it.Reopen();
    CHECK(absl::IsDataLoss(it.storage->MultiGet(Family::kRows, keys).status()));
    CHECK(it.storage->stats().tables_damaged == 1);
  }
}

TEST_CASE("Meta: a large run of derived keys can be dropped by itself") {
  BlobDatabase it;
  const std::vector<std::string> kept = {CheckpointKey({}), TenureKey({})};
  WriteBatch batch;
  std::string value(1000, 0);
  for (int i = 0; i < 4'000; ++i) {
    for (char& byte : value) byte = static_cast<char>(it.random());
    batch.Put(Family::kMeta, ExpiryPrefix({}) + BlobDatabase::Key(i), value);
  }
  for (int flush = 0; flush < 4; ++flush, batch.Clear()) {
    for (const std::string& key : kept) batch.Put(Family::kMeta, key, "kept");
    MustCommit(*it.storage, batch);
    it.Flush();
  }
  Await([&] { return it.storage->stats().pending_compaction_bytes == 0; });
  it.storage.reset();
  for (const auto& file : std::filesystem::directory_iterator(it.path)) {
    if (file.path().extension() == ".sst" && file.file_size() > 2 << 20)
      OverwriteAt(file, 1 << 20);
  }
  it.Reopen();
  REQUIRE(absl::IsDataLoss(it.Count(Family::kMeta).status()));
  const auto damaged = it.storage->DamagedTables();
  REQUIRE(damaged.size() == 1);
  REQUIRE(it.storage->GiveUp(damaged[0].number, 0, 1).ok());
  CHECK(it.Count(Family::kMeta).value() < 1'100);
  for (const std::string& key : kept)
    CHECK(MustGet(*it.storage, Family::kMeta, key) == "kept");
}

TEST_CASE("Block cache: prefetched data evicts no filters") {
  BlobDatabase it;
  it.options.block_cache_bytes = 256 << 10;
  it.options.table_bytes_max = 100'000;
  it.options.blob_bytes_min = 0;
  it.Reopen();
  for (int flush = 0; flush < 4; ++flush) {  // filters of level 0 are pinned
    it.Write(0, 300);
    it.Flush();
  }
  Await([&] { return it.storage->stats().pending_compaction_bytes == 0; });
  for (int i = 0; i < 600; ++i)
    MustGet(*it.storage, Family::kRows, BlobDatabase::Key(i / 2));
  const auto cached = it.storage->View(ReadMode::kCachedOnly);
  CHECK_FALSE(cached->Get(Family::kRows, BlobDatabase::Key(1)).ok());
  CHECK(cached->Get(Family::kRows, BlobDatabase::Key(1) + " absent").ok());
  CHECK(it.storage->stats().block_cache_bytes < 280 << 10);
}

}  // namespace
}  // namespace dovetail::replica
