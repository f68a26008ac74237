// Tables of another node, copied over the own ones of the same names. They have
// the right sizes and checksums, and are wrong all the same.
#include <memory>
#include <string>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "tests/replica/adapter_script.h"

namespace dovetail::replica {
namespace {

// More than RocksDB opens at a start, which are 16.
constexpr size_t kTables = 20;

std::string KeyIn(size_t table) { return absl::StrCat("key", 100 + table); }

struct Disk {
  // Each start writes a table, of one row.
  explicit Disk(const std::string& value) {
    for (size_t table = 0; table < kTables; ++table) {
      WriteBatch batch;
      batch.Put(Family::kRows, KeyIn(table), value);
      MustCommit(*Open(), batch);
    }
    Open();
    for (const std::string& name : files->Names(kAdapterPath)) {
      if (absl::EndsWith(name, ".sst")) {
        tables.push_back(absl::StrCat(kAdapterPath, "/", name));
      }
    }
    REQUIRE(tables.size() == kTables);
  }
  std::unique_ptr<RocksStorage> Open() const {
    RocksOptions options = AdapterOptions(files);
    options.automatic_compactions = false;
    auto opened = RocksStorage::Open(kAdapterPath, options);
    REQUIRE_MESSAGE(opened.ok(), opened.status().ToString());
    return *std::move(opened);
  }
  void Replace(size_t table, const Disk& other, size_t theirs) const {
    std::string bytes;
    other.files->Edit(other.tables[theirs],
                      [&](sim::MediumFile& file) { bytes = file.bytes(); });
    files->Edit(tables[table], [&](sim::MediumFile& file) {
      REQUIRE(file.bytes().size() == bytes.size());
      file.Replace(bytes);
    });
  }

  std::shared_ptr<sim::FaultFileSystem> files =
      std::make_shared<sim::FaultFileSystem>();
  std::vector<std::string> tables;
};

TEST_CASE("Adapter: a table of another node is damage, and is never read") {
  constexpr size_t kGone = 10;
  const Disk theirs("your");
  for (const size_t foreign : {size_t{0}, kTables - 1}) {
    for (const bool one_is_gone : {false, true}) {
      INFO("table ", foreign, ", another one is gone: ", one_is_gone);
      const Disk own("mine");
      own.Replace(foreign, theirs, foreign);
      if (one_is_gone) {
        REQUIRE(own.files->DeleteFile(own.tables[kGone], {}, nullptr).ok());
      }
      const auto storage = own.Open();
      for (size_t table = 0; table < kTables; ++table) {
        if (table == foreign || (one_is_gone && table == kGone)) {
          CHECK(absl::IsDataLoss(
              storage->Get(Family::kRows, KeyIn(table)).status()));
        } else {
          CHECK(MustGet(*storage, Family::kRows, KeyIn(table)) == "mine");
        }
      }
      CHECK(storage->stats().tables_damaged == (one_is_gone ? 2 : 1));
    }
  }
}

TEST_CASE("Adapter: a table of another name is damage, too") {
  const Disk own("mine");
  own.Replace(1, own, 2);
  REQUIRE(own.files->DeleteFile(own.tables[3], {}, nullptr).ok());
  CHECK(absl::IsDataLoss(own.Open()->Get(Family::kRows, KeyIn(1)).status()));
}

}  // namespace
}  // namespace dovetail::replica
