// Which entries can leave a partition's log without being read?
//
// To remove an entry takes its key and its size. Most entries are one event of
// a node, and a node's events have no gaps. So these entries are counted in
// *blocks* of consecutive numbers: of a block that is full all keys are known,
// and the sum of the sizes. That takes about a byte for each entry.
#ifndef DOVETAIL_REPLICA_PARTITION_LOG_BLOCKS_H_
#define DOVETAIL_REPLICA_PARTITION_LOG_BLOCKS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "crdt/dot.h"
#include "crdt/event_set.h"

namespace dovetail::replica {

class LogBlocks {
 public:
  explicit LogBlocks(uint64_t block_events) : block_events_(block_events) {}

  void Clear() { blocks_.clear(); }
  // An entry of any kind has come, or has gone by itself.
  void Add(const crdt::DotRun& events, size_t bytes);
  void Remove(const crdt::DotRun& events, size_t bytes);

  // It has an entry for each of its events.
  struct Full {
    crdt::DotRun events;
    uint64_t bytes = 0;
  };
  // Removes full blocks that lie in `events`, with at most `entries_max`
  // entries together, and looks at no more blocks than that would be.
  std::vector<Full> TakeFull(const crdt::EventSet& events, size_t entries_max);

 private:
  struct Block {
    uint64_t entries = 0;
    uint64_t bytes = 0;
  };
  crdt::Dot BlockOf(const crdt::DotRun& events) const;

  uint64_t block_events_;
  std::map<crdt::Dot, Block> blocks_;  // by their first events; none is empty
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_LOG_BLOCKS_H_
