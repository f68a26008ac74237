// Universal compaction, and the log's values in blob files.
#include <memory>
#include <random>
#include <string>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "tests/replica/adapter_script.h"

namespace dovetail::replica {
namespace {

constexpr uint64_t kSmallReserve = 4 << 20;

struct CompactedDatabase {
  explicit CompactedDatabase(bool universal) { Open(universal); }

  void Open(bool universal, bool automatic = true) {
    storage.reset();
    RocksOptions options = AdapterOptions(files);
    options.universal_compaction = universal;
    options.automatic_compactions = automatic;
    options.write_buffer_bytes = options.table_bytes_max = 256 << 10;
    options.blob_bytes_min = 3 << 10;
    options.disk_reserve_bytes = kSmallReserve;
    storage = RocksStorage::Open(kAdapterPath, options).value();
  }
  // Ten values under random keys.
  absl::Status Write(uint32_t keys, size_t bytes = 1000,
                     Family family = Family::kRows) {
    WriteBatch batch;
    for (int i = 0; i < 10; ++i) {
      std::string value(bytes, 0);
      for (char& byte : value) byte = static_cast<char>(random());
      batch.Put(family, absl::StrCat(random() % keys), value);
    }
    DOVETAIL_RETURN_IF_ERROR(storage->Commit(batch, CommitMode::kWritten));
    for (const WriteBatch::Entry& entry : batch.entries())
      expected[{family, entry.key}] = *entry.value;
    return absl::OkStatus();
  }
  void DeleteAll() {
    WriteBatch batch;
    for (const auto& [key, value] : std::exchange(expected, {}))
      batch.Delete(key.first, key.second);
    MustCommit(*storage, batch);
  }
  void Compact() {
    storage->RequestCompaction();
    WaitUntil([&] {
      storage->ReclaimSpace();
      return !storage->compaction().running;
    });
    REQUIRE(storage->compaction().error == "");
  }
  uint64_t FileBytes() const { return storage->stats().table_file_bytes; }
  void AwaitFileBytesBelow(uint64_t bytes) {
    WaitUntil([&] {
      storage->ReclaimSpace();
      return FileBytes() < bytes;
    });
  }

  const std::shared_ptr<sim::FaultFileSystem> files =
      std::make_shared<sim::FaultFileSystem>();
  std::minstd_rand random;
  Contents expected;
  std::unique_ptr<RocksStorage> storage;
};

TEST_CASE("Universal compaction: a database can switch in both directions") {
  CompactedDatabase it(false);
  for (const bool universal : {false, true, false, true, false}) {
    it.Open(universal);
    REQUIRE(Dump(*it.storage) == it.expected);
    for (int i = 0; i < 600; ++i) REQUIRE(it.Write(8000).ok());
    REQUIRE(Dump(*it.storage) == it.expected);
    CHECK((it.storage->compaction_headroom_bytes() > 0) <= universal);
  }
  it.Compact();
  CHECK(Dump(*it.storage) == it.expected);
  CHECK(it.FileBytes() < 1100 * it.expected.size());
}

TEST_CASE("Universal compaction: a full disk has room to compact everything") {
  constexpr uint64_t kCapacity = 40 << 20;
  CompactedDatabase it(true);
  it.files->SetCapacity(kCapacity);
  absl::Status refusal;
  for (int round = 0; round < 3; ++round) {
    it.storage->ReclaimSpace();
    while ((refusal = it.Write(UINT32_MAX)).ok()) it.storage->ReclaimSpace();
    const uint64_t before = it.storage->stats().rows_written_bytes;
    it.Compact();
    CHECK(it.storage->stats().rows_written_bytes - before < 3 * it.FileBytes());
  }
  CHECK(absl::IsResourceExhausted(refusal));
  CHECK(absl::StrContains(refusal.message(), "universal"));
  CHECK(it.FileBytes() > kCapacity / 3);
  CHECK(Dump(*it.storage) == it.expected);

  SUBCASE("deleting frees it") {
    it.DeleteAll();
    it.AwaitFileBytesBelow(1 << 20);
    // RocksDB deletes the old files after it has stopped counting them.
    WaitUntil([&] { return it.storage->CheckSpace(SpaceUse::kNewData).ok(); });
  }
  SUBCASE("leveled compaction releases the headroom") { it.Open(false); }
  for (int i = 0; i < 50; ++i) REQUIRE(it.Write(UINT32_MAX).ok());
}

TEST_CASE("Universal compaction: the headroom is back when a compaction ends") {
  CompactedDatabase it(true);
  for (int i = 0; i < 1000; ++i) REQUIRE(it.Write(UINT32_MAX).ok());
  it.storage->RequestCompaction();
  // A tick starts it, and none follows its end.
  while (it.storage->compaction().running &&
         it.storage->compaction().step.empty())
    it.storage->ReclaimSpace();
  WaitUntil([&] {
    return !it.storage->compaction().running &&
           10 * it.storage->compaction_headroom_bytes() > 9 * it.FileBytes();
  });
}

TEST_CASE("Universal compaction: a running one does not make the next fail") {
  CompactedDatabase it(true);
  for (int i = 0; i < 900; ++i) REQUIRE(it.Write(UINT32_MAX).ok());
  it.Compact();
  // So many new rows that RocksDB rewrites everything at the next start.
  it.Open(true, /*automatic=*/false);
  for (int i = 0; i < 2000; ++i) REQUIRE(it.Write(UINT32_MAX).ok());
  it.Open(true, /*automatic=*/false);
  const uint64_t bytes = it.FileBytes();
  it.files->SetCapacity(2 * bytes + kSmallReserve);
  // It stops three of its 1 MiB tables short of the end.
  it.files->Hold(".sst", /*passing=*/static_cast<int>(bytes >> 20) - 3);
  it.Open(true);
  WaitUntil([&] {
    it.storage->ReclaimSpace();
    return it.storage->compaction_headroom_bytes() < 5 << 20;
  });

  it.storage->RequestCompaction();
  WaitUntil([&] {
    it.storage->ReclaimSpace();
    const CompactionProgress progress = it.storage->compaction();
    return !progress.running || progress.step.starts_with("rows");
  });
  it.files->Hold("");
  WaitUntil([&] { return !it.storage->compaction().running; });
  CHECK(it.storage->compaction().error == "");
  CHECK(Dump(*it.storage) == it.expected);
}

TEST_CASE("Universal compaction: one that cannot fit is not begun") {
  CompactedDatabase it(true);
  for (int i = 0; i < 2000; ++i) REQUIRE(it.Write(UINT32_MAX).ok());
  it.Compact();
  it.Open(true);
  it.files->SetCapacity(it.FileBytes() * 3 / 2);
  it.storage->RequestCompaction();
  WaitUntil([&] {
    it.storage->ReclaimSpace();
    return !it.storage->compaction().running;
  });
  CHECK(absl::StrContains(it.storage->compaction().error, "leveled"));
  CHECK(it.storage->stats().rows_written_bytes == 0);
  it.DeleteAll();
  it.AwaitFileBytesBelow(1 << 20);
}

TEST_CASE("Universal compaction: overwritten blobs are reclaimed") {
  CompactedDatabase it(true);
  for (int i = 0; i < 1500; ++i) REQUIRE(it.Write(1000, 4000).ok());
  it.AwaitFileBytesBelow(24 << 20);
  it.Compact();
  CHECK(it.FileBytes() < 5 << 20);
  CHECK(Dump(*it.storage) == it.expected);
}

TEST_CASE("Universal compaction: an unreadable table can be dropped") {
  CompactedDatabase it(true);
  for (int i = 0; i < 300; ++i) REQUIRE(it.Write(UINT32_MAX).ok());
  it.Compact();
  it.Open(true);
  std::string table;
  for (const std::string& name : it.files->Names(kAdapterPath)) {
    if (name.ends_with(".sst")) table = std::max(table, name);
  }
  it.storage.reset();
  it.files->Edit(absl::StrCat(kAdapterPath, "/", table),
                 [](sim::MediumFile& file) {
                   std::string bytes = file.bytes();
                   bytes[10] ^= 1;
                   file.Replace(bytes);
                 });
  it.Open(true);
  const auto scan = [&] {
    return it.storage->Scan(Family::kRows, "", "",
                            [](auto, auto) { return true; });
  };
  CHECK(absl::IsDataLoss(scan()));
  const DamagedTable damaged = it.storage->DamagedTables().at(0);
  REQUIRE(it.storage->GiveUp(damaged.number, 0, 1).ok());
  std::erase_if(it.expected, [&](const auto& entry) {
    return entry.first.second >= damaged.first &&
           entry.first.second <= damaged.last;
  });
  CHECK(!it.expected.empty());
  it.Compact();
  CHECK(Dump(*it.storage) == it.expected);
}

TEST_CASE("Log: compactions do not rewrite its values, and free their files") {
  CompactedDatabase it(false);
  for (int i = 0; i < 2500; ++i)
    REQUIRE(it.Write(UINT32_MAX, 1000, Family::kLog).ok());
  it.Compact();
  CHECK(it.storage->stats().log_written_bytes < 2 * 1000 * it.expected.size());
  CHECK(Dump(*it.storage) == it.expected);
  it.DeleteAll();
  it.AwaitFileBytesBelow(1 << 20);
}

}  // namespace
}  // namespace dovetail::replica
