#include "src/server/data/database.h"

#include <spdlog/spdlog.h>

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "src/server/data/node_file.h"
#include "src/server/system/cores.h"

namespace dovetail::server {

std::vector<std::pair<std::string, uint64_t>> StorageNumbers(
    const replica::RocksStorage& storage) {
  const replica::RocksStats stats = storage.stats();
  return {{"live_data_bytes", stats.live_data_bytes},
          {"table_file_bytes", stats.table_file_bytes},
          {"memtable_bytes", stats.memtable_bytes},
          {"block_cache_bytes", stats.block_cache_bytes},
          {"pending_compaction_bytes", stats.pending_compaction_bytes},
          {"rows_written_bytes", stats.rows_written_bytes},
          {"log_written_bytes", stats.log_written_bytes},
          {"compaction_headroom_bytes", stats.compaction_headroom_bytes},
          {"background_errors", stats.background_errors},
          {"tables_damaged", stats.tables_damaged},
          {"tables_given_up", stats.tables_given_up},
          {"writes_stopped", stats.writes_stopped},
          {"floor_failures", stats.floor_failures}};
}

absl::StatusOr<std::unique_ptr<replica::RocksStorage>> OpenStorage(
    const Config& config, int table_files) {
  if (config.caches_reduced) {
    spdlog::warn(
        "the caches do not fit the available memory; using block_cache_mb = "
        "{}, row_cache_mb = {}, memtables_mb = {}",
        config.block_cache_mb, config.row_cache_mb, config.memtables_mb);
  }
  if (config.disk_reserve_mb < config.memtables_mb) {
    spdlog::warn(
        "disk_reserve_mb = {} is less than memtables_mb = {}: once the disk is "
        "full, deleting data may not free any space",
        config.disk_reserve_mb, config.memtables_mb);
  }
  replica::RocksOptions options;
  options.open_files_max = table_files;
  options.before_background_job = [] {
    thread_local bool tried = false;
    if (std::exchange(tried, true) || LetThisThreadGiveWay()) return;
    spdlog::warn(
        "storage: setpriority is not allowed, so flushes and "
        "compactions run at the same priority as requests");
  };
  options.block_cache_bytes = size_t{config.block_cache_mb} << 20;
  options.memtable_bytes_max = size_t{config.memtables_mb} << 20;
  options.write_buffer_bytes = options.memtable_bytes_max;  // each gets a share
  options.log_bytes_max =
      std::max<uint64_t>(options.log_bytes_max, options.memtable_bytes_max / 2);
  // Such a value nearly fills a block, so it compresses no better in a table.
  options.blob_bytes_min = 3 << 10;
  options.universal_compaction = config.universal_compaction;
  options.background_jobs_max =
      static_cast<int>(std::clamp(CoresOfMachine() / 2, 3u, 32u));
  options.disk_reserve_bytes = uint64_t{config.disk_reserve_mb} << 20;
  options.log = [](absl::string_view line) {
    spdlog::warn("storage: {}", std::string(line));
  };
  auto storage = replica::RocksStorage::Open(
      absl::StrCat(config.data_dir, "/", kDatabaseDirectory), options);
  if (!storage.ok()) return storage.status();
  if ((*storage)->lost_synced_writes() && !config.accept_loss) {
    return absl::DataLossError(
        absl::StrCat(config.data_dir,
                     " has lost writes that were fsynced; check the disk, then "
                     "start with --accept-loss. Writes that other members "
                     "still have in their logs come back; if that is not "
                     "enough, replace this node's data (docs/operating.md)"));
  }
  if ((*storage)->lost_synced_writes()) {
    spdlog::warn("starting although {} has lost writes that were fsynced",
                 config.data_dir);
  }
  return storage;
}

replica::DiskState StateOf(const replica::RocksStorage& storage) {
  return storage.lost_synced_writes() ? replica::DiskState::kLostSyncedWrites
                                      : replica::DiskState::kIntact;
}

}  // namespace dovetail::server
