// Which entries can leave a partition's log without being read?
//
// To remove an entry takes its key, its events and its size. Most entries are a
// few events of a node, and a node's events have no gaps. So these entries are
// kept in *blocks* of consecutive numbers, at four bytes for each event.
#ifndef DOVETAIL_REPLICA_PARTITION_LOG_BLOCKS_H_
#define DOVETAIL_REPLICA_PARTITION_LOG_BLOCKS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <vector>

#include "absl/functional/function_ref.h"
#include "crdt/dot.h"
#include "crdt/event_set.h"

namespace dovetail::replica {

class LogBlocks {
 public:
  explicit LogBlocks(uint64_t block_events) : block_events_(block_events) {}

  void Clear() { blocks_.clear(); }
  // An entry of any kind has come.
  void Add(const crdt::DotRun& events, size_t bytes);

  // Removes and visits up to `max` entries that lie in `events`. Returns how
  // many.
  using Visitor = absl::FunctionRef<void(const crdt::DotRun&, size_t bytes)>;
  size_t Take(const crdt::EventSet& events, size_t max, Visitor visit);

 private:
  static constexpr int kEventBits = 8;
  static constexpr int kByteBits = 24;
  struct Entry {
    uint32_t events : kEventBits;  // 0: none begins here
    uint32_t bytes : kByteBits;
  };
  struct Block {
    std::vector<Entry> entries;  // by first event
    size_t used = 0;
  };
  crdt::Dot BlockOf(const crdt::DotRun& events) const;
  size_t TakeRun(const crdt::DotRun& run, size_t max, Visitor visit);

  uint64_t block_events_;
  std::map<crdt::Dot, Block> blocks_;  // by their first events; none is empty
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_LOG_BLOCKS_H_
