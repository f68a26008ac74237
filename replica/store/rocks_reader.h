// The reads of a RocksStorage, in one ReadMode. It reports the corruption and
// the tombstones that it meets. Thread-safe.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_READER_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_READER_H_

#include <optional>
#include <string>

#include "replica/store/rocks_maintenance.h"
#include "replica/store/rocks_tables.h"
#include "replica/store/storage.h"
#include "rocksdb/snapshot.h"

namespace dovetail::replica {

class RocksReader final : public ForwardingStorage {
 public:
  // The references must outlive it.
  RocksReader(Storage& storage, RocksMaintenance& maintenance,
              TableWatch& tables, ReadMode mode);

  absl::StatusOr<std::optional<std::string>> Get(
      Family family, absl::string_view key) override;
  absl::StatusOr<Values> MultiGet(Family family,
                                  absl::Span<const std::string> keys) override;
  absl::Status Scan(Family family, absl::string_view begin,
                    absl::string_view end, ScanVisitor visit) override;
  uint64_t FileBytesReadByThread() const override;

 private:
  absl::Status Failed(const rocksdb::Status& status, absl::string_view action);

  const RocksDatabase& database_;
  RocksMaintenance& maintenance_;
  TableWatch& tables_;
  const ReadMode mode_;
  std::optional<rocksdb::ManagedSnapshot> snapshot_;
  rocksdb::ReadOptions options_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_READER_H_
