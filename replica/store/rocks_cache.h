// A block cache in which data blocks cannot evict indexes and filters.
//
// RocksDB's LRU cache gives a block high priority at its second use, and with
// prefetching every block is used twice. So indexes and filters get an LRU
// cache of their own, of up to half the capacity. Data gets all that they
// leave.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_CACHE_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_CACHE_H_

#include <cstddef>
#include <memory>

#include "rocksdb/cache.h"
#include "rocksdb/version.h"
#if ROCKSDB_MAJOR >= 8
#include "rocksdb/advanced_cache.h"
#endif

namespace dovetail::replica {

std::shared_ptr<rocksdb::Cache> NewBlockCache(size_t capacity);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_CACHE_H_
