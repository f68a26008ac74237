// The size of X (crdt/context.h), in the units of its three limits.
#ifndef DOVETAIL_REPLICA_PARTITION_SUPERSEDED_SIZE_H_
#define DOVETAIL_REPLICA_PARTITION_SUPERSEDED_SIZE_H_

#include <cstddef>

#include "replica/options.h"
#include "replica/partition/token_shares.h"

namespace dovetail::replica {

struct SupersededSize {
  // Of one partition.
  size_t dots = 0;
  size_t key_bytes = 0;
  // The memory of X in all partitions of the shard.
  size_t shard_bytes = 0;

  void AddDot(size_t row_key_bytes) {
    ++dots;
    key_bytes += row_key_bytes;
    shard_bytes += TokenShares::MemoryOf(1, row_key_bytes);
  }
  // Whether `times` this size is within the limits.
  bool Fits(const ShardOptions& options, size_t times = 1) const {
    return dots * times <= options.superseded_dots_max &&
           key_bytes * times <= options.superseded_bytes_max &&
           shard_bytes * times <= options.superseded_shard_bytes_max;
  }
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_SUPERSEDED_SIZE_H_
