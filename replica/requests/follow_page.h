// The leaves in one answer to a follower (follow_message.h): those that the
// journal names, or those that differ from what the follower holds.
//
// A page is bounded in bytes and in rows read, however large an object is. It
// reads the index, so it is made between two turns.
#ifndef DOVETAIL_REPLICA_REQUESTS_FOLLOW_PAGE_H_
#define DOVETAIL_REPLICA_REQUESTS_FOLLOW_PAGE_H_

#include <cstddef>
#include <map>
#include <optional>
#include <set>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/protocol/follow_message.h"
#include "replica/shard/shard_core.h"

namespace dovetail::replica {

// Errors of all: those of the rows, which put their partition into quarantine.
class FollowPage {
 public:
  // A few milliseconds; a row counts more for each KiB.
  static constexpr size_t kPageWorkMax = 1024;

  // Adds to `answer`. The references must outlive it.
  FollowPage(ShardCore& core, const FollowAsk& ask, FollowAnswer& answer);

  // Adds what the events `part.unseen` have changed, as far as there is room,
  // and takes those events out; or sets the verdict kCompare.
  absl::Status AddChanges(FollowAnswer::Part& part);
  // Adds what differs in these partitions, and says where that ends.
  absl::Status AddDifferences(const std::set<PartitionId>& partitions);

  // In rows read, about.
  size_t work() const { return work_; }

 private:
  using Changed = std::map<crdt::ObjectId, FollowedObject>;
  // Leaves of one object as they were read.
  struct Run {
    FollowedObject followed;
    uint64_t sum = 0;
    size_t bytes = 0;
    bool cut_short = false;  // it ends before it was asked to
  };

  bool IsFull() const;
  absl::Status AddName(Partition& partition, const Journal::Name& name,
                       Changed& changed);
  // Of a wide leaf only the base, in version 2. Returns how many entry rows it
  // has.
  absl::StatusOr<uint64_t> AddLeaf(Partition& partition, crdt::Path path,
                                   FollowedObject& followed);
  // Adds the named entries to the wide leaves.
  absl::Status AddEntries(Partition& partition, FollowedObject& followed);
  // Adds what the follower cannot know of an object that no index named.
  absl::Status AddHidden(Partition& partition, FollowedObject& followed);
  // The same for one with a wide leaf, which is not sent whole.
  absl::Status AddInvisible(Partition& partition, FollowedObject& followed);
  absl::StatusOr<Run> ReadRun(Partition& partition, const LeafPlace& from,
                              const crdt::Path& last, size_t bytes_max);
  // Sorts its leaves, and gives them their part of X.
  void Finish(const Partition& partition, FollowedObject followed);
  // Returns whether the page goes on.
  absl::StatusOr<bool> CompareCut(const LeafPlace& from, const HeldCut& cut);
  // The same for a cut that is the total of a wide leaf.
  absl::StatusOr<bool> CompareTotal(Partition& partition, const HeldCut& cut);
  // The writers whose entries the follower may lack; nullopt if there are too
  // many to guess.
  absl::StatusOr<std::optional<crdt::Scope>> RecentWriters(
      const Partition& partition);

  ShardCore& core_;
  const FollowAsk& ask_;
  FollowAnswer& answer_;
  const SubscribedKeys keys_;
  // The leaves that the journal has named. Of a wide one, also the dots.
  struct Named {
    size_t index = 0;  // among the leaves of its object
    uint64_t entry_rows = 0;
    std::set<crdt::Dot> dots;
  };
  std::map<std::pair<const FollowedObject*, absl::string_view>, Named> named_;
  std::map<PartitionId, std::optional<crdt::Scope>> recent_writers_;
  size_t bytes_ = 0;
  size_t work_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_FOLLOW_PAGE_H_
