// What a connection remembers of its writes, for each partition: so that no
// home serves it without them, and for WAIT.
//
// While nobody is cut off every home has them. In a cut, or after two owners
// have lost the end of their logs, one may not. Then the client is told once,
// and served from what is there: never in silence, and never stuck.
#ifndef DOVETAIL_SRC_REDIS_CONNECTION_WRITES_H_
#define DOVETAIL_SRC_REDIS_CONNECTION_WRITES_H_

#include <cstddef>
#include <cstdint>
#include <vector>

#include "crdt/dot.h"
#include "replica/ids.h"

namespace dovetail::redis {

class ConnectionWrites {
 public:
  // Small, for there is one for each connection and partition.
  struct Entry {
    crdt::DotRun run;
    replica::PartitionId partition{};
    // Owners beside the home that are known to have all runs of the partition.
    uint16_t copies = 0;
  };

  void Add(replica::PartitionId partition, const crdt::DotRun& made);
  std::vector<crdt::DotRun> In(replica::PartitionId partition) const;
  void SetCopies(replica::PartitionId partition, uint16_t copies);
  // The client has been told that the home lacks them.
  void GiveUp(replica::PartitionId partition);
  // Whether that has happened since the last call.
  bool TakeGivenUp();

  // By partition, and in each the latest last.
  const std::vector<Entry>& entries() const { return entries_; }
  size_t bytes() const { return entries_.capacity() * sizeof(Entry); }

  // Of its parcels (commands/parcels.h); 0: one is to be drawn.
  uint64_t sender = 0;

 private:
  std::vector<Entry> entries_;
  bool given_up_ = false;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_CONNECTION_WRITES_H_
