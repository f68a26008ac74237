// What a device has subscribed to, and how far it has followed each partition
// (follow_message.h). All subscriptions share the cursor of a partition: two
// cursors over one key could show it going back in time.
//
// Grammar: docs/formats.md, "Edge replica".
#ifndef DOVETAIL_REPLICA_EDGE_SUBSCRIPTIONS_H_
#define DOVETAIL_REPLICA_EDGE_SUBSCRIPTIONS_H_

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "replica/follow/follower.h"
#include "replica/migration/earlier_edge.h"
#include "replica/protocol/subscription.h"
#include "replica/request.h"
#include "replica/store/row_store.h"

namespace dovetail::replica {

// After an error of a change, what was asked for has not happened.
class Subscriptions {
 public:
  enum class State : uint8_t { kFilling = 0, kWhole = 1, kRefused = 2 };
  struct Entry {
    State state = State::kFilling;
    std::string refusal = "";
  };

  // The references must outlive it.
  Subscriptions(Storage& storage, RowStore& rows)
      : storage_(storage), rows_(rows) {}
  absl::Status Open();

  // `partitions` is Q; 0: not known yet. Also takes back a refusal.
  // Errors: InvalidArgument; ResourceExhausted (kSubscriptionsMax).
  absl::Status Add(const Subscription& subscription, uint32_t partitions);
  // Errors: InvalidArgument if there is no such one.
  absl::Status Remove(const Subscription& subscription);
  // Adds `keys` to left(). Errors: InvalidArgument, also if they are
  // subscribed.
  absl::Status Evict(const Subscription& keys);
  absl::Status Refuse(const Subscription& subscription, std::string why);
  // Notes those as whole of which no partition is being compared.
  absl::Status NoteFilled(uint32_t partitions);
  // The rows of `left()` have been dropped.
  absl::Status NoteSwept();

  const std::map<Subscription, Entry>& all() const { return book_.entries; }
  // Those that are not refused.
  const std::vector<Subscription>& active() const { return active_; }
  const SubscribedKeys& keys() const { return keys_; }
  // Removed or refused, and their rows are still here.
  const std::set<Subscription>& left() const { return book_.left; }
  // Grows when `active()` or `left()` does not mean the same any more.
  uint64_t version() const { return version_; }
  // Grows when HeldOf() may have changed.
  uint64_t saves() const { return saves_; }
  // Grows when a subscription has been filled.
  uint64_t fills() const { return fills_; }
  // Of a key, or of all keys that begin with it.
  Held HeldOf(absl::string_view bucket, absl::string_view key) const;
  Held HeldOf(const crdt::ObjectId& object) const;

  // --- Cursors ---
  const FollowCursors& cursors() const { return cursors_; }
  const FollowCursor& CursorOf(PartitionId partition) const;
  // Commits the turn of the rows with `changed` in the same batch.
  absl::Status CommitWith(FollowCursors changed,
                          SpaceUse use = SpaceUse::kNewData);
  // Rows of the partition are about to be wrong: it is compared from the start.
  absl::Status ReadAnew(PartitionId partition);
  // The same for these objects, whose subscriptions are not whole until then.
  absl::Status Refill(const std::set<crdt::ObjectId>& objects,
                      uint32_t partitions);
  // Those partitions, since the last call.
  std::set<PartitionId> TakeReadAnew() { return std::exchange(read_anew_, {}); }
  // Counts `events` as shown, with their changes yet to be fetched. On a full
  // disk in memory alone: sending has to go on, since that makes room.
  absl::Status Raise(const std::map<PartitionId, crdt::EventSet>& events);
  // The partitions for which that was news, since the last call.
  std::set<PartitionId> TakeRaised() { return std::exchange(raised_, {}); }

 private:
  struct Book {
    std::map<Subscription, Entry> entries;
    std::set<Subscription> left;
  };
  absl::Status Save(Book book, CommitMode mode,
                    SpaceUse use = SpaceUse::kNewData);
  void FindKeys();

  Storage& storage_;
  RowStore& rows_;
  Book book_;
  std::vector<Subscription> active_;
  SubscribedKeys keys_;
  SubscribedKeys whole_;
  uint64_t version_ = 1;
  uint64_t saves_ = 0;
  uint64_t fills_ = 0;
  FollowCursors cursors_;
  std::set<PartitionId> read_anew_;
  std::set<PartitionId> raised_;
  const FollowCursor new_cursor_;
  migration::JsonState json_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_SUBSCRIPTIONS_H_
