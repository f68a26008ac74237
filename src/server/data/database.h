// The node's database, opened as its settings and its machine require.
#ifndef DOVETAIL_SRC_SERVER_DATA_DATABASE_H_
#define DOVETAIL_SRC_SERVER_DATA_DATABASE_H_

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "replica/shard/shard.h"
#include "replica/store/rocks_storage.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

// Keeps up to `table_files` files open. Errors: those of RocksStorage::Open;
// DataLoss if fsynced writes are missing and the operator has not accepted it.
absl::StatusOr<std::unique_ptr<replica::RocksStorage>> OpenStorage(
    const Config& config, int table_files);

// For `status` and metrics.
std::vector<std::pair<std::string, uint64_t>> StorageNumbers(
    const replica::RocksStorage& storage);

replica::DiskState StateOf(const replica::RocksStorage& storage);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_DATA_DATABASE_H_
