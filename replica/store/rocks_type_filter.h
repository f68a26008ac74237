// Which data types a database has any objects of. A new Redis key has to be
// looked up under six types, and most databases use only a few of them.
//
// Each table of rows lists its types in a property. A table without it, such as
// one of an earlier release, may have any type. Thread-safe.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_TYPE_FILTER_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_TYPE_FILTER_H_

#include <atomic>
#include <cstdint>
#include <memory>

#include "absl/strings/string_view.h"
#include "replica/store/rocks_database.h"
#include "replica/store/rocks_task.h"
#include "replica/store/storage.h"
#include "rocksdb/table_properties.h"

namespace dovetail::replica {

// For the family of rows.
std::shared_ptr<rocksdb::TablePropertiesCollectorFactory> NewTypeCollectors();

class TypeFilter {
 public:
  // `database` must outlive it.
  explicit TypeFilter(const RocksDatabase& database) : database_(database) {}

  // The first call reads the tables' properties in the background. Until that
  // has succeeded, every key may exist. It does nothing before the first
  // commit: a read-only database has rows that recovery did not write to
  // tables.
  void Load();
  void Stop() { task_.Stop(); }

  void BeforeCommit(const WriteBatch& batch);
  bool MayContain(Family family, absl::string_view key) const;

 private:
  const RocksDatabase& database_;
  std::atomic<bool> load_started_ = false;
  std::atomic<uint64_t> in_tables_ = UINT64_MAX;
  std::atomic<uint64_t> committed_ = 0;
  BackgroundTask task_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_TYPE_FILTER_H_
