// Values in blob files that cannot be read.
//
// They are reported and given up like damaged tables (storage.h), except that
// giving them up deletes only their keys. Each report costs a scrub of its
// partitions, and a lost file holds thousands of values. So after a few single
// reports, one scan of the family finds all the others. Thread-safe.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_BLOB_DAMAGE_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_BLOB_DAMAGE_H_

#include <cstdint>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <vector>

#include "replica/store/rocks_database.h"
#include "replica/store/rocks_task.h"

namespace dovetail::replica {

// RocksDB names the file only in some of these errors.
bool IsBlobDamage(const rocksdb::Status& status);
// The key whose value has made `it` fail.
std::string FailedKey(rocksdb::Iterator& it);

class DamagedBlobs {
 public:
  // Of its reports; above the number of every file.
  static constexpr uint64_t kFirstNumber = uint64_t{1} << 62;

  explicit DamagedBlobs(const RocksDatabase& database) : database_(database) {}

  void OnUnreadable(Family family, const std::string& key,
                    const rocksdb::Status& why);
  void AppendTo(std::vector<DamagedTable>& tables) const;
  // Commits the deletes to `storage` once all shards agree, a batch in each
  // call. Returns Unavailable while there are more.
  absl::Status GiveUp(uint64_t number, uint32_t shard, uint32_t shards,
                      Storage& storage);
  void Stop() { search_.Stop(); }

  uint64_t size() const;
  uint64_t given_up() const;

 private:
  struct Report {
    Family family = Family::kRows;
    std::set<std::string> keys = {};
    std::set<uint32_t> agreed = {};  // shards
    std::string next_key = {};       // those before it are deleted
    size_t dropped = 0;
  };
  void Search(Family family);

  const RocksDatabase& database_;
  mutable std::mutex mutex_;
  std::map<uint64_t, Report> reports_;
  uint64_t next_number_ = kFirstNumber;
  int single_reports_ = 0;  // since the last search
  BackgroundTask search_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_BLOB_DAMAGE_H_
