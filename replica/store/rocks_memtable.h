// Memtables as B-trees.
//
// RocksDB's skip list follows a pointer and makes two virtual calls for each
// comparison, and the packaged library repeats them in assertions. This tree
// has 22 bytes of each key in its nodes, which mostly decide. Logs
// and tables on disk are the same with either.
//
// Entries are sorted into their tree many at a time, or when it is read: a
// single one would find none of its nodes in the processor's cache.
//
// The price is a lock for each tree. It is held for that or for one step of a
// reader, never while a caller looks at an entry.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_MEMTABLE_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_MEMTABLE_H_

#include <cstddef>
#include <memory>

#include "rocksdb/memtablerep.h"

namespace dovetail::replica {

inline constexpr size_t kMemtableTreesMax = 256;

// What the first two bytes of a family's keys are. Only speed depends on it.
enum class KeyFront { kHash, kPartition };

// Each has so many trees, which share out keys by their front. Requires: 1
// to kMemtableTreesMax; the family has RocksDB's bytewise comparator.
std::shared_ptr<rocksdb::MemTableRepFactory> NewTreeMemtables(
    size_t trees, KeyFront front = KeyFront::kHash);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_MEMTABLE_H_
