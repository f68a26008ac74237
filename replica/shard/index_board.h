// How far each shard of a node has built each secondary index. Like the
// UnlistedBoard that holds it, it is shared between their threads: one shard
// reads the entries of all.
//
// A shard says 100 only after the commit that completes an index, and takes it
// back before it stops maintaining the entries.
#ifndef DOVETAIL_REPLICA_SHARD_INDEX_BOARD_H_
#define DOVETAIL_REPLICA_SHARD_INDEX_BOARD_H_

#include <array>
#include <atomic>
#include <cstdint>
#include <map>
#include <vector>

#include "replica/cluster/index_table.h"
#include "replica/query/index_definition.h"

namespace dovetail::replica {

class IndexBoard {
 public:
  static constexpr uint32_t kBuilt = 100;

  explicit IndexBoard(uint32_t shards) : shards_(shards) {}

  // Replaces all that `shard` has said. Only its thread may call this.
  void Publish(uint32_t shard, std::map<IndexId, uint32_t> percents) {
    Slots& slots = shards_.at(shard);
    // An index keeps its slot, so that a reader cannot miss it.
    for (std::atomic<uint64_t>& slot : slots) {
      const auto kept = percents.extract(IndexId{slot >> 8});
      slot = kept ? Pack(kept.key(), kept.mapped()) : 0;
    }
    for (std::atomic<uint64_t>& slot : slots) {
      if (slot != 0 || percents.empty()) continue;
      const auto added = percents.extract(percents.begin());
      slot = Pack(added.key(), added.mapped());
    }
  }

  // The mean of the shards, rounded down.
  uint32_t PercentOf(IndexId index) const {
    uint64_t sum = 0;
    for (const Slots& slots : shards_) {
      for (const uint64_t slot : slots) {
        if (IndexId{slot >> 8} != index) continue;
        sum += slot & 0xff;
        break;
      }
    }
    return static_cast<uint32_t>(sum / shards_.size());
  }

 private:
  using Slots = std::array<std::atomic<uint64_t>, kIndexesInUseMax>;

  static uint64_t Pack(IndexId index, uint32_t percent) {
    return static_cast<uint64_t>(index) << 8 | percent;
  }

  std::vector<Slots> shards_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_INDEX_BOARD_H_
