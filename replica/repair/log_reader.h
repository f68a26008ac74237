// Reads chunks of the delta log for delta sync (sync.h). On a slow disk, a
// reader thread reads each chunk ahead.
#ifndef DOVETAIL_REPLICA_REPAIR_LOG_READER_H_
#define DOVETAIL_REPLICA_REPAIR_LOG_READER_H_

#include <cstddef>
#include <functional>
#include <map>
#include <utility>

#include "crdt/event_set.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

class LogReader {
 public:
  using Resume =
      std::function<void(NodeId, PartitionId, const crdt::EventSet& missing)>;
  // `core` must outlive it.
  LogReader(ShardCore& core, Resume resume)
      : core_(core), resume_(std::move(resume)) {}

  // If true, `resume` is called in a later turn, and is not deferred again.
  bool Defers(NodeId peer, PartitionId id, const crdt::EventSet& missing);

  struct Chunk {
    SyncDeltas message;
    crdt::EventSet found;
    size_t rows = 0;
    size_t bytes = 0;
  };
  // The first deltas of `logged`. A read error ends the chunk, and is counted.
  Chunk Read(PartitionId id, const crdt::EventSet& logged);

 private:
  ShardCore& core_;
  const Resume resume_;
  std::map<std::pair<PartitionId, NodeId>, crdt::EventSet> deferred_;
  bool resuming_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_LOG_READER_H_
