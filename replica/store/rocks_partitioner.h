// Gives large runs of derived keys in the meta family (keys.h) SST files of
// their own. Such a file can be dropped and rebuilt if it is corrupt, so the
// part of the family that cannot be replaced does not grow with the data.
#ifndef DOVETAIL_REPLICA_STORE_ROCKS_PARTITIONER_H_
#define DOVETAIL_REPLICA_STORE_ROCKS_PARTITIONER_H_

#include <cstdint>
#include <memory>

#include "rocksdb/sst_partitioner.h"

namespace dovetail::replica {

// Only the first `shared_bytes_max` of a run share a file with other keys.
std::shared_ptr<rocksdb::SstPartitionerFactory> NewMetaPartitioner(
    uint64_t shared_bytes_max);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_ROCKS_PARTITIONER_H_
