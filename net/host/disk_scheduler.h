// Holds back the inputs of a shard that would block it on the disk, so that the
// others are served meanwhile:
//
//   - an input whose rows are not cached, until a reader thread has read them;
//   - a write, while flushes or compactions are behind. Writes then get less of
//     the shard's time, before RocksDB would stall the whole thread.
//
// Requests of one connection stay in order for each key; Redis commands and a
// peer's replication messages, for each partition. It never changes a result:
// an input that is released early reads the disk on the shard's thread.
//
// Used by the shard's thread only.
#ifndef DOVETAIL_NET_HOST_DISK_SCHEDULER_H_
#define DOVETAIL_NET_HOST_DISK_SCHEDULER_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "net/host/lane_input.h"
#include "net/host/ordered_waits.h"

namespace dovetail::net {

class DiskScheduler {
 public:
  struct Conditions {
    absl::Duration now;
    bool slow_disk = false;
    double write_pressure = 0;  // Storage::WritePressure
    bool stopping = false;
  };
  // Runs the prefetch elsewhere, then queues its second argument as an input.
  using StartPrefetch = std::function<void(replica::Prefetch, Prefetched)>;

  // `commands` may be null.
  DiskScheduler(replica::Shard& shard, const crdt::CommandSet* commands,
                StartPrefetch start)
      : shard_(shard), commands_(commands), start_(std::move(start)) {}

  // Takes out of `turn` what must wait, and adds what has waited long enough.
  // Returns how many deltas of peers it dropped for lack of room.
  size_t Schedule(std::vector<Boxed>& turn, const Conditions& conditions);
  void OnTurnEnded(absl::Duration now);

  absl::Duration next_deadline() const;
  size_t size() const { return waits_.size(); }
  uint64_t prefetches() const { return prefetches_; }
  uint64_t writes_delayed() const { return writes_delayed_; }

 private:
  struct DelayedWrite {
    uint64_t id;
    uint64_t cost;
  };
  // Returns false if it was dropped.
  bool Admit(Boxed queued);
  void AdmitDelayedWrites();
  bool IsWrite(const Input& input) const;
  bool Writes(const replica::CommandBatch& batch) const;
  replica::Prefetch PrefetchFor(const Input& input);
  bool IsFull() const;
  void Signal(uint64_t id);
  void ReleaseOldest();
  void Release(Boxed queued);

  replica::Shard& shard_;
  const crdt::CommandSet* const commands_;
  const StartPrefetch start_;
  Conditions conditions_;     // of this turn
  std::vector<Boxed> ready_;  // for this turn
  OrderedWaits<Boxed> waits_;
  size_t bytes_ = 0;    // of those
  size_t reading_ = 0;  // prefetches
  size_t reading_bytes_ = 0;
  std::multimap<absl::Duration, DelayedWrite> delayed_;  // by deadline
  absl::Duration next_writes_;
  bool admitted_writes_ = false;  // in this turn
  uint64_t prefetches_ = 0;
  uint64_t writes_delayed_ = 0;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_DISK_SCHEDULER_H_
