// An open database, as the parts of RocksStorage see it.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_DATABASE_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_DATABASE_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/store/storage.h"
#include "rocksdb/db.h"

namespace dovetail::replica {

inline rocksdb::Slice ToSlice(absl::string_view bytes) {
  return {bytes.data(), bytes.size()};
}

// Of its column family.
inline const char* NameOf(Family family) {
  constexpr std::array<const char*, kFamilyCount> kNames = {"rows", "log",
                                                            "meta", "index"};
  return kNames[static_cast<size_t>(family)];
}

struct RocksDatabase {
  rocksdb::ColumnFamilyHandle* handle(Family family) const {
    return families[static_cast<size_t>(family)];
  }
  uint64_t Property(Family family, const std::string& name) const {
    std::string text;
    uint64_t value = 0;
    DOVETAIL_CHECK(db.GetProperty(handle(family), name, &text) &&
                   absl::SimpleAtoi(text, &value));
    return value;
  }
  uint64_t TablesAtLevel(Family family, int level) const {
    return Property(
        family,
        absl::StrCat(rocksdb::DB::Properties::kNumFilesAtLevelPrefix, level));
  }
  // Then a manual compaction ignores its range, and rewrites the whole family.
  bool IsUniversal(Family family) const {
    return db.GetOptions(handle(family)).compaction_style ==
           rocksdb::kCompactionStyleUniversal;
  }
  void Log(absl::string_view line) const {
    if (log) log(line);
  }

  rocksdb::DB& db;
  std::array<rocksdb::ColumnFamilyHandle*, kFamilyCount> families;
  std::function<void(absl::string_view)> log;  // may be empty
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_DATABASE_H_
