#include "replica/store/rocks_settings.h"

#include <algorithm>

#include "replica/store/rocks_hooks.h"
#include "replica/store/rocks_memtable.h"
#include "replica/store/rocks_partitioner.h"
#include "replica/store/rocks_type_filter.h"
#include "rocksdb/convenience.h"
#include "rocksdb/filter_policy.h"
#include "rocksdb/table.h"

namespace dovetail::replica {
namespace {

rocksdb::CompressionType Supported(rocksdb::CompressionType wanted) {
  for (const rocksdb::CompressionType type :
       rocksdb::GetSupportedCompressions()) {
    if (type == wanted) return wanted;
  }
  return rocksdb::kNoCompression;
}

rocksdb::BlockBasedTableOptions TableOptions(
    const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::BlockBasedTableOptions table;
  // RocksDB 9 defaults to 6, which the 7.8 of Debian 12 reports as corrupt.
  table.format_version = 5;
  table.block_cache = cache;
  // So that the cache's size bounds them too.
  table.cache_index_and_filter_blocks = true;
  table.cache_index_and_filter_blocks_with_high_priority = true;
  table.pin_l0_filter_and_index_blocks_in_cache = true;
  // In pieces, each of them cached by itself. A whole filter grows with its
  // table; one that is larger than a part of the cache (a sixty-fourth of it)
  // would be read and checked anew by every read: 2 MB for 2,000,000 rows.
  table.index_type = rocksdb::BlockBasedTableOptions::kTwoLevelIndexSearch;
  table.partition_filters = true;
  table.metadata_block_size = 4096;
  return table;
}

// Keys are hashed, so every leveled compaction overlaps a whole level.
void UseUniversalCompaction(rocksdb::ColumnFamilyOptions& family) {
  family.compaction_style = rocksdb::kCompactionStyleUniversal;
  family.level_compaction_dynamic_level_bytes = false;
  family.compaction_options_universal.max_size_amplification_percent = 50;
  // Or even a small database would have files of the last level's size, each of
  // which is lost with one bad block.
  family.target_file_size_base *= 4;
  family.target_file_size_multiplier = 1;
  // These count sorted runs, each of which a read may have to search.
  family.level0_file_num_compaction_trigger = 16;
  family.level0_slowdown_writes_trigger = 36;
  family.level0_stop_writes_trigger = 52;
  // By default, all rows would be rewritten every 30 days.
  family.ttl = 0;
  family.periodic_compaction_seconds = 0;
}

}  // namespace

rocksdb::DBOptions DatabaseOptions(const RocksOptions& options,
                                   rocksdb::Env& env,
                                   rocksdb::WalFilter& gap_filter) {
  rocksdb::DBOptions result;
  result.env = &env;
  result.create_if_missing = true;
  result.create_missing_column_families = true;
  result.max_background_flushes = 1;
  // A universal compaction can take hours, and writes need others meanwhile.
  result.max_background_compactions = std::max(
      options.universal_compaction ? 2 : 1, options.background_jobs_max - 1);
  result.max_subcompactions =
      static_cast<uint32_t>(std::max(1, options.background_jobs_max / 4));
  if (options.before_background_job) {
    result.listeners.push_back(
        std::make_shared<JobListener>(options.before_background_job));
  }
  result.max_open_files = options.open_files_max;
  // Not 16 more for the moment of opening.
  result.max_file_opening_threads = options.background_jobs_max;
  result.max_total_wal_size = options.log_bytes_max;
  // Read as a whole at a start; RocksDB begins a new one then. If the list
  // of files alone exceeded this, every flush would rewrite it.
  result.max_manifest_file_size = 256 << 20;
  // Spreads the writing out of tables, so that an fsync finds little to do.
  result.bytes_per_sync = 1 << 20;
  // Each new log would take up to a memtable's size from the disk reserve.
  result.allow_fallocate = false;

  // Durability. Each of these is relied upon; some are the defaults.
  // An error in the background makes the database read-only.
  result.paranoid_checks = true;
  // It stays so until a restart: RocksDB 7.8's own recovery can delete the
  // manifest that is valid (its pull requests 11865 and 12865).
  result.max_bgerror_resume_count = 0;
  // A torn last record is what a power failure leaves. Stricter modes would
  // refuse to open then; the floor finds what this mode hides.
  result.wal_recovery_mode = rocksdb::WALRecoveryMode::kPointInTimeRecovery;
  result.wal_filter = &gap_filter;
  // Old records in a recycled log could be taken for new ones.
  result.recycle_log_file_num = 0;
  result.wal_compression = rocksdb::kNoCompression;
  // Not to be used together with FlushWAL(sync).
  result.track_and_verify_wals_in_manifest = false;
  // Recovery must write what it found to fsynced tables. A log that was only
  // read again would never be fsynced by this process: a later sync covers only
  // the logs that this process has written.
  result.avoid_flush_during_recovery = false;
  // Nothing is unlogged, and closing is to look like a death.
  result.avoid_flush_during_shutdown = true;

  result.info_log = std::make_shared<CallbackLogger>(options.log);
  return result;
}

rocksdb::ColumnFamilyOptions FamilyOptions(
    Family family, const RocksOptions& options,
    const std::shared_ptr<rocksdb::Cache>& cache) {
  rocksdb::ColumnFamilyOptions result;
  const bool has_values = family == Family::kRows || family == Family::kLog;
  // db_write_buffer_size only starts flushes. These two are a real bound: the
  // twelve memtables add up to memtable_bytes_max.
  result.write_buffer_size =
      std::min(options.write_buffer_bytes,
               options.memtable_bytes_max / (has_values ? 8 : 24));
  result.max_write_buffer_number = 3;
  result.level_compaction_dynamic_level_bytes = true;
  result.disable_auto_compactions = !options.automatic_compactions;
  result.target_file_size_base = options.table_bytes_max;
  result.target_file_size_multiplier = 2;
  if (family == Family::kRows && options.universal_compaction)
    UseUniversalCompaction(result);
  if (family == Family::kMeta)
    result.sst_partitioner_factory = NewMetaPartitioner(1 << 20);
  result.compression = Supported(rocksdb::kLZ4Compression);
  result.bottommost_compression = Supported(rocksdb::kZSTD);
  result.bottommost_compression_opts.enabled = true;
  result.bottommost_compression_opts.level = 1;  // the fastest
  // What is in the log is about to be deleted.
  if (family == Family::kLog ||
      result.bottommost_compression == rocksdb::kNoCompression) {
    result.bottommost_compression = result.compression;
  }

  result.enable_blob_files = has_values && options.blob_bytes_min > 0;
  // Log entries are seldom read, so the further read costs them nothing.
  constexpr size_t kLogBlobBytesMin = 512;
  result.min_blob_size =
      family == Family::kLog
          ? std::min(options.blob_bytes_min, kLogBlobBytesMin)
          : options.blob_bytes_min;
  result.blob_file_size = 2 * options.table_bytes_max;
  result.blob_compression_type = result.compression;
  if (family == Family::kRows) result.blob_cache = cache;
  result.enable_blob_garbage_collection = true;
  result.blob_garbage_collection_age_cutoff = 0;  // rocks_blob_gc.h raises it
  // Forced collection stays off: before 8.11 it aborts on blob files whose
  // tables were all dropped, as damaged ones are.

  rocksdb::BlockBasedTableOptions table = TableOptions(cache);
  if (family == Family::kRows) {
    // The read before a write is the dear part of it; for a row that is new,
    // the filter answers without a read (a tenth of the cost).
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
    table.whole_key_filtering = true;
    // Likewise for memtables, where a search for a new element of a set would
    // be a tenth of its write. 1% is 8 bits for a row of 100 bytes.
    result.memtable_whole_key_filtering = true;
    result.memtable_prefix_bloom_size_ratio = 0.01;
    result.table_properties_collector_factories = {NewTypeCollectors()};
  } else if (family == Family::kMeta) {
    // Each new writer is looked up in the fold table, in vain.
    table.filter_policy.reset(rocksdb::NewBloomFilterPolicy(10));
  }
  result.table_factory.reset(rocksdb::NewBlockBasedTableFactory(table));
  // Every write has rows and an entry of the log. Their keys begin with the
  // partition, so shards seldom meet at a lock.
  const bool many = !options.one_writer && has_values;
  result.memtable_factory = NewTreeMemtables(
      many ? kMemtableTreesMax : 1,
      family == Family::kLog ? KeyFront::kPartition : KeyFront::kHash);
  return result;
}

}  // namespace dovetail::replica
