// Compactions that cannot succeed, since they meet a table that cannot be read:
// a node takes writes all the same, for as long as its disk has room.
#include <algorithm>
#include <cerrno>
#include <memory>
#include <random>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/synchronization/mutex.h"
#include "replica/shard/shard.h"
#include "tests/replica/adapter_script.h"

namespace dovetail::replica {
namespace {

using sim::FaultFileSystem;
using sim::FileCall;

// Where RocksDB stops all writes: 36 tables of level 0. One has a memtable of
// 64 KiB, so about eight batches.
constexpr int kBatchesPastTheStop = 60 * 8;
constexpr size_t kFooterBytes = 53;

// What the database says of itself.
class Log {
 public:
  void Add(absl::string_view line) {
    const absl::MutexLock lock(&mutex_);
    lines_.emplace_back(line);
  }
  bool Has(absl::string_view text) const {
    const absl::MutexLock lock(&mutex_);
    for (const std::string& line : lines_) {
      if (absl::StrContains(line, text)) return true;
    }
    return false;
  }

 private:
  mutable absl::Mutex mutex_;
  std::vector<std::string> lines_;
};

struct Database {
  std::shared_ptr<FaultFileSystem> files = std::make_shared<FaultFileSystem>();
  Log log;
  int open_files_max = RocksOptions().open_files_max;
  std::unique_ptr<RocksStorage> storage;

  void Open() {
    storage.reset();
    RocksOptions options = AdapterOptions(files);
    options.open_files_max = open_files_max;
    options.log = [this](absl::string_view line) { log.Add(line); };
    auto opened = RocksStorage::Open(kAdapterPath, options);
    REQUIRE_MESSAGE(opened.ok(), opened.status().ToString());
    storage = *std::move(opened);
  }
  std::vector<std::string> Tables() const {
    std::vector<std::string> tables;
    for (const std::string& name : files->Names(kAdapterPath)) {
      if (absl::EndsWith(name, ".sst")) tables.push_back(name);
    }
    return tables;
  }
  // 8 KiB beside a key that every table has: so all of them overlap.
  void Write(Family family, int number) {
    std::string value(8 << 10, '\0');
    std::mt19937 random(static_cast<uint32_t>(number));
    for (char& byte : value) byte = static_cast<char>(random());
    WriteBatch batch;
    batch.Put(family, absl::StrCat("key", number), value);
    batch.Put(family, "a", absl::StrCat(number));
    batch.Put(family, "z", absl::StrCat(number));
    MustCommit(*storage, batch);
  }
  void Fail(const std::string& table, sim::FileFault fault) {
    files->FailFile(absl::StrCat(kAdapterPath, "/", table), fault);
  }
  void FailFirstBlock(const std::string& table) {
    Fail(table, {FileCall::kRead, EIO, 0, 1});
  }
};

// One table of `family`, at level 0.
std::string MakeTable(Database& database, Family family) {
  database.Open();
  database.Write(family, 0);
  database.Open();
  const std::vector<std::string> tables = database.Tables();
  REQUIRE(tables.size() == 1);
  return tables[0];
}

void CheckTakesWrites(Database& database, Family family) {
  int number = 1;
  for (; number <= kBatchesPastTheStop; ++number) {
    database.Write(family, number);
  }
  CHECK(database.storage->stats().writes_stopped == 0);
  CHECK_FALSE(database.storage->stats().is_read_only);
  CHECK(MustGet(*database.storage, family, "z") == absl::StrCat(number - 1));
}

TEST_CASE("Adapter: a table that cannot be given up stops no write") {
  for (const Family family : {Family::kRows, Family::kMeta}) {
    CAPTURE(static_cast<int>(family));
    Database database;
    database.FailFirstBlock(MakeTable(database, family));
    CheckTakesWrites(database, family);
    CHECK(database.storage->DamagedTables().empty());
    CHECK(database.storage->stats().tables_damaged == 1);
    CHECK(database.log.Has("replace the disk of this node"));
    WaitUntil([&] { return database.log.Has("compaction paused while"); });
    // Level 0 is as full at the next start, at which nobody knows of damage.
    database.Open();
    CheckTakesWrites(database, family);
  }
}

TEST_CASE("Adapter: with a damaged table goes what it held up") {
  Database database;
  for (int start = 0; start < 4; ++start) {  // As many make a compaction.
    database.Open();
    database.Write(Family::kRows, start);
  }
  database.Open();
  WaitUntil([&] { return database.Tables().size() == 1; });
  database.FailFirstBlock(database.Tables()[0]);
  int number = 4;
  // One flush may take several memtables, so the tables are what is counted.
  WaitUntil([&] {
    database.Write(Family::kRows, number++);
    return database.Tables().size() > 36;
  });
  WaitUntil([&] { return !database.storage->DamagedTables().empty(); });
  const uint64_t table = database.storage->DamagedTables()[0].number;
  // A compaction that is at it has to fail first.
  WaitUntil([&] { return database.storage->GiveUp(table, 0, 1).ok(); });
  CHECK(database.storage->stats().tables_damaged == 0);
  // Nor does a write wait for all that is compacted now.
  database.Write(Family::kRows, number);
  WaitUntil([&] { return database.Tables().size() < 10; });
  WaitUntil([&] { return database.log.Has("compaction resumed"); });
  CHECK(MustGet(*database.storage, Family::kRows, "z") == absl::StrCat(number));
  CHECK(MustGet(*database.storage, Family::kRows, "key9").has_value());
}

// What RocksDB says of a bad footer has no name in it.
TEST_CASE("Adapter: a table that RocksDB does not name is found all the same") {
  Database database;
  const std::string table = MakeTable(database, Family::kRows);
  database.Write(Family::kIndex, 1);
  database.storage.reset();
  database.files->Edit(
      absl::StrCat(kAdapterPath, "/", table), [](sim::MediumFile& file) {
        std::string bytes = file.bytes();
        bytes[bytes.size() - kFooterBytes] = '\x77';  // the type of checksums
        file.Replace(std::move(bytes));
      });
  database.Open();
  REQUIRE(database.storage->DamagedTables().size() == 1);
  CHECK(absl::StrContains(
      table, absl::StrCat(database.storage->DamagedTables()[0].number)));
  CHECK(MustGet(*database.storage, Family::kIndex, "key1").has_value());
}

// Those of level 0 are the first that a start opens.
TEST_CASE("Adapter: one of level 0 that does not open can be given up") {
  Database database;
  const std::string lost = MakeTable(database, Family::kRows);
  database.Write(Family::kRows, 1);
  database.storage.reset();
  REQUIRE(database.files
              ->DeleteFile(absl::StrCat(kAdapterPath, "/", lost), {}, nullptr)
              .ok());
  database.Open();
  RocksStorage& storage = *database.storage;
  CHECK(database.log.Has("cannot be read and will be dropped"));
  CHECK(absl::IsDataLoss(storage.Get(Family::kRows, "key0").status()));
  REQUIRE(storage.DamagedTables().size() == 1);
  const DamagedTable table = storage.DamagedTables()[0];
  CHECK(table.first == "a");
  CHECK(table.last == "z");
  CHECK(storage.GiveUp(table.number, 0, 2).ok());
  CHECK(absl::IsDataLoss(storage.Get(Family::kRows, "key0").status()));
  CHECK(storage.GiveUp(table.number, 1, 2).ok());
  CHECK(storage.stats().tables_damaged == 0);
  // It is gone, and nothing else is.
  CHECK_FALSE(MustGet(storage, Family::kRows, "key0").has_value());
  CHECK(MustGet(storage, Family::kRows, "key1").has_value());
  CheckTakesWrites(database, Family::kRows);
  CHECK(MustGet(storage, Family::kRows, "key1").has_value());
  // A compaction has taken it out by now.
  database.Open();
  CHECK(database.storage->DamagedTables().empty());
}

// Nobody else knows what this node has noted for itself.
TEST_CASE("Adapter: without a table of meta a node says why it cannot start") {
  Database database;
  const std::string lost = MakeTable(database, Family::kMeta);
  database.storage.reset();
  REQUIRE(database.files
              ->DeleteFile(absl::StrCat(kAdapterPath, "/", lost), {}, nullptr)
              .ok());
  database.Open();
  CHECK(database.storage->DamagedTables().empty());
  const absl::Status refused = RecordActor(*database.storage, crdt::ActorId{1});
  CHECK(absl::IsDataLoss(refused));
  CHECK(absl::StrContains(refused.message(), lost));
  CHECK(absl::StrContains(refused.message(), "No such file or directory"));
  CHECK(absl::StrContains(refused.message(), "replace this node's data"));
}

TEST_CASE("Adapter: a compaction that gets no descriptor is tried again") {
  Database database;
  database.open_files_max = 20;  // So that a start opens two tables, of rows.
  for (int start = 0; start < 3; ++start) {
    database.Open();
    database.Write(Family::kRows, start);
    database.Write(Family::kIndex, start);
  }
  database.Open();
  const std::vector<std::string> tables = database.Tables();
  REQUIRE(tables.size() == 6);
  for (const std::string& table : tables) {
    database.Fail(table, {FileCall::kOpen, EMFILE});
  }
  int number = 3;
  // A fourth table makes a compaction.
  WaitUntil([&] {
    database.Write(Family::kIndex, number++);
    return database.storage->stats().background_errors > 0;
  });
  MustSync(*database.storage);
  CHECK_FALSE(database.storage->stats().is_read_only);
  CHECK(database.storage->stats().tables_damaged == 0);
  for (const std::string& table : tables) database.Fail(table, {});
  WaitUntil([&] {
    const std::vector<std::string> now = database.Tables();
    return !std::includes(now.begin(), now.end(), tables.begin(), tables.end());
  });
  CHECK(MustGet(*database.storage, Family::kIndex, "key0").has_value());
}

// A memtable that is full needs a new log and a table.
TEST_CASE("Adapter: writing waits for a descriptor, and goes on") {
  for (const char* const extension : {".sst", ".log"}) {
    for (const FileCall call : {FileCall::kCreate, FileCall::kOpen}) {
      // Logs are never opened for reading.
      if (call == FileCall::kOpen && extension == std::string(".log")) continue;
      CAPTURE(extension);
      Database database;
      database.Open();
      sim::CallFailure failure;
      failure.nth = 1;
      failure.persistent = true;
      failure.kinds = {call};
      failure.extension = extension;
      failure.error = EMFILE;
      database.files->Fail(failure);
      std::thread writer([&] {
        for (int i = 0; i < kBatchesPastTheStop / 4; ++i) {
          database.Write(Family::kRows, i);
        }
      });
      WaitUntil([&] {
        return database.log.Has("waiting for a free file descriptor");
      });
      database.files->Fail({});
      writer.join();
      WaitUntil([&] { return database.log.Has("writes resumed with"); });
      MustSync(*database.storage);
      CHECK_FALSE(database.storage->stats().is_read_only);
      CHECK(database.storage->stats().background_errors == 0);
      database.Open();
      CHECK(MustGet(*database.storage, Family::kRows, "key0").has_value());
    }
  }
}

}  // namespace
}  // namespace dovetail::replica
