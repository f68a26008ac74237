// Which leaves the latest events of a shard have changed: names, no values.
// Followers are answered from it (follow_message.h), since the log keeps a
// delta for seconds only.
//
// It is in memory and bounded; the oldest entries go first. Whatever it lacks,
// after a start or a sync by ranges too, a follower finds by comparing.
#ifndef DOVETAIL_REPLICA_PARTITION_JOURNAL_H_
#define DOVETAIL_REPLICA_PARTITION_JOURNAL_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/strings/string_view.h"
#include "crdt/context.h"
#include "crdt/delta.h"
#include "crdt/event_set.h"
#include "replica/ids.h"

namespace dovetail::replica {

class Journal {
 public:
  // Views into the journal, until the next Append.
  struct Name {
    absl::string_view bucket;
    absl::string_view key;
    crdt::Type type = crdt::Type::kRegister;
    absl::string_view path;
    // The dots of clients that the event names, if the leaf may have tallies.
    std::vector<crdt::Dot> Dots() const;
    absl::string_view encoded_dots;
  };
  struct Entry {
    uint64_t position = 0;
    crdt::DotRun events;
    absl::string_view names;
    void ForEachName(absl::FunctionRef<void(const Name&)> visit) const;
  };
  // Returns false to stop.
  using Visit = absl::FunctionRef<bool(const Entry&)>;

  explicit Journal(size_t bytes_max) : bytes_max_(bytes_max) {}

  // `superseded` is X before the delta: an event also changes the leaves at
  // which it was expected.
  void Append(PartitionId partition, const crdt::Delta& delta,
              const crdt::Superseded& superseded, bool changed_rows);
  // The partition's events have changed in another way than by a delta:
  // earlier positions say nothing about them any more.
  void Interrupt(PartitionId partition);

  // Counts entries and interruptions of all partitions; never 0.
  uint64_t position() const { return position_; }
  // Grows by one whenever a quarter of it has been written anew.
  uint64_t quarters() const { return written_ / (bytes_max_ / 4 + 1); }

  size_t bytes() const { return bytes_; }
  // By the calls below: a measure of their work.
  uint64_t entries_read() const { return entries_read_; }

  // Whether every event applied after `position` is here.
  bool Reaches(PartitionId partition, uint64_t position) const;
  // The entries after `position` that are left, oldest first.
  void ForEachAfter(PartitionId partition, uint64_t position,
                    Visit visit) const;
  // The entries of `events`, oldest first; false, and none, if one is missing.
  // Cost: the entries of the partition since the oldest of them.
  bool ForEachOf(PartitionId partition, const crdt::EventSet& events,
                 Visit visit) const;

 private:
  struct Block {
    std::string entries;
    uint64_t last = 0;  // position
  };
  struct OfPartition {
    std::list<Block> blocks;
    uint64_t reaches = 0;  // back to this position
  };

  void ForgetOldest();
  bool ForEachIn(const Block& block, Visit visit) const;

  const size_t bytes_max_;
  std::map<PartitionId, OfPartition> partitions_;
  std::deque<PartitionId> blocks_;  // whose they are, oldest first
  size_t bytes_ = 0;
  uint64_t written_ = 0;  // bytes
  uint64_t position_ = 1;
  mutable uint64_t entries_read_ = 0;
  std::string names_;  // of the last entry: its room is used again
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_JOURNAL_H_
