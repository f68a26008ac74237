// The asking side of `follow` (follow_message.h), for edges and watches alike:
// which partitions go into which call, when, and where their cursors are after
// an answer. Connections, rows and the keeping of cursors are the caller's.
//
// Each partition is in one call at a time. Partitions that one shard has
// answered for stay together, so an idle follower has one held call at each
// such shard.
//
//   behind   the owner lacks what was shown: another one is asked, later
//   lost     every owner lacks an event that was shown: the cursor has to give
//            it up, and to compare. In place of a fold it takes what the
//            owners have, since part of that fold may have survived
#ifndef DOVETAIL_REPLICA_FOLLOW_FOLLOWER_H_
#define DOVETAIL_REPLICA_FOLLOW_FOLLOWER_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replica/protocol/follow_message.h"

namespace dovetail::replica {

// How far a partition has been followed.
struct FollowCursor {
  crdt::EventSet shown;
  crdt::EventSet unseen;
  bool compares = true;
  std::optional<LeafPlace> from;  // where the comparison goes on
  uint64_t compared_ms = 0;       // when the last one ended, by the follower

  void BeginComparing() {
    compares = true;
    from.reset();
  }
  void AppendTo(crdt::Writer& out) const;
  static FollowCursor ReadFrom(crdt::Reader& in);
  friend bool operator==(const FollowCursor&, const FollowCursor&) = default;
};
using FollowCursors = std::map<PartitionId, FollowCursor>;

struct FollowerOptions {
  // How long a node holds a call: below what routers let a connection idle.
  absl::Duration wait = absl::Seconds(25);
  size_t calls_max = 4;  // that are not held
  // Pages begin small and grow: some get through a link that lasts for seconds.
  size_t page_bytes_min = 16 << 10;
  size_t page_bytes_max = kFollowPageBytesMax;
  absl::Duration pause_min = absl::Milliseconds(20);
  absl::Duration pause_max = absl::Seconds(10);
  // A cursor with more does not fit a call (kClientFollowBytesMax). It is sent
  // in pieces, until owners have replaced enough of them by folds.
  size_t cursor_intervals_max = 140'000;
  // After so long, an event that a majority of the owners lack counts as lost.
  // Only for followers that hold nothing of what they were shown.
  absl::Duration majority_suffices_after = absl::InfiniteDuration();
};

struct NumberedAsk {
  uint64_t id = 0;
  FollowAsk ask;
};

// Times are steady ones.
class Follower {
 public:
  // `cursors` must outlive it. A partition without one compares from the start.
  Follower(const FollowCursors& cursors, const FollowerOptions& options);

  // From now on; calls of before get no answer any more.
  void Follow(std::vector<Subscription> subscriptions, uint32_t partitions);
  // The caller has changed that cursor: an answer on its way does not count.
  void Void(PartitionId partition);
  // The same where it has added to `shown`, which no position stands for.
  void OnMoreShown(PartitionId partition);
  // There is a new connection, or none. Calls of before get no answer any more.
  void OnLinkChanged();

  // What to ask now. `complete` adds to a question what only the caller knows;
  // if it fails, the question waits.
  std::vector<NumberedAsk> Next(
      absl::Duration now, absl::FunctionRef<absl::Status(FollowAsk&)> complete);
  absl::Duration NextTurn() const;
  // For a call of the caller's own.
  uint64_t NewCallId() { return next_call_++; }
  void OnAnswer(uint64_t call, const absl::StatusOr<std::string>& answer,
                absl::Duration now);

  // --- Answers, oldest first ---
  struct Answered {
    const FollowAsk& ask;  // without events and cuts
    FollowAnswer& answer;
  };
  bool HasAnswer() const { return !answered_.empty(); }
  Answered Oldest();
  // Of the partitions that it speaks of; other objects in it do not count.
  FollowCursors CursorsAfterOldest(uint64_t wall_ms);
  // The caller has made these its cursors. Returns those that have to change
  // next, since events are lost.
  FollowCursors TookOldest(absl::Duration now);
  // It is asked again.
  void DropOldest() { Abandon(answered_.front()); }

  // --- How far it is ---
  // Has everything asked for at once. Returns the id of the next call.
  uint64_t TryAll();
  // Of partitions that lack something that their owners had at that call.
  size_t CountBehind(uint64_t call) const;
  bool IsLevel(PartitionId partition, uint64_t call) const {
    return tracks_.at(partition).level_at >= call;
  }
  // Whether all changes of the events in a session's token are fetched. What
  // `shown` cannot tell, because of seals (seal.h) or folds, is required of the
  // owner that answers next. Requires: Follows(partition).
  bool HasFetched(PartitionId partition, const crdt::EventSet& seen);
  // Nobody waits for that any more.
  void ForgetSeals();
  bool Follows(PartitionId partition) const {
    return tracks_.contains(partition);
  }
  size_t followed() const { return tracks_.size(); }
  // The last calls have all failed: another node may reach more.
  bool WantsOtherGateway() const { return failures_ >= kFailuresPerGateway; }
  // Why it does not get on, until it does.
  absl::Status trouble() const;

 private:
  static constexpr uint64_t kFailuresPerGateway = 4;

  // Of a partition, beside its cursor.
  struct Track {
    uint64_t call = 0;  // that it is in
    bool voided = false;
    // Who answered last; `journal` is 0 if nobody is known to.
    NodeId node{};
    uint64_t journal = 0;
    uint64_t position = 0;
    absl::Duration due = -absl::InfiniteDuration();
    uint64_t attempt = 0;
    uint64_t level_at = 0;    // the call as of which it has everything
    uint64_t compare_at = 0;  // the call that began its comparison
    std::map<NodeId, FollowAnswer::Part> lacking;  // by owners that were behind
    absl::Duration lacking_since;
    absl::Status trouble;
    // A node that is no owner may have what the owners lack. Asked about this
    // partition alone, they say which.
    bool asks_alone = false;
    struct Seals {
      crdt::EventSet wanted;
      crdt::EventSet asked;   // in `call`
      crdt::EventSet opened;  // an owner had these
      crdt::EventSet unseen;  // and these were still to fetch then
    } seals;
    crdt::EventSet fetched;  // `shown` when nothing was left to fetch
    crdt::EventSet piece;    // of an oversized `shown`, if `call` has only this
    bool sends_whole = false;  // next, since the owner had no fold for a piece

    void Displace() { journal = position = 0; }
  };
  struct Flight {
    FollowAsk ask;
    absl::Duration sent;
    std::optional<FollowAnswer> answer;

    bool IsHeld() const { return !answer && ask.wait > absl::ZeroDuration(); }
  };

  const FollowCursor& CursorOf(PartitionId partition) const;
  FollowAsk AskAbout(PartitionId lead, absl::Duration now);
  FollowAsk::Part PartOf(PartitionId partition);
  bool IsOversized(PartitionId partition) const;
  void Launch(FollowAsk ask, absl::Duration now);
  bool HasRoomForCall() const;
  void Abandon(uint64_t call);
  void AbandonIf(absl::FunctionRef<bool(const Flight&)> is_over);
  void OnFailed(uint64_t call, const absl::Status& why, absl::Duration now);
  absl::Duration PauseAfter(uint64_t failures) const;
  void MoveTrack(uint64_t call, const FollowAnswer::Part& part,
                 absl::Duration now);
  // Returns what `shown` becomes, if events are lost.
  std::optional<crdt::EventSet> OnBehind(const Flight& flight,
                                         const FollowAnswer::Part& part,
                                         absl::Duration now);

  const FollowCursors& cursors_;
  const FollowCursor new_cursor_;
  const FollowerOptions options_;
  std::vector<Subscription> subscriptions_;
  uint32_t partitions_ = 0;
  std::map<PartitionId, Track> tracks_;
  std::map<uint64_t, Flight> flights_;
  std::deque<uint64_t> answered_;
  uint64_t next_call_ = 1;
  uint64_t wanted_ = 1;  // calls are not held until all is level as of this one
  PartitionId last_lead_{};
  size_t page_bytes_;
  uint64_t failures_ = 0;  // in a row
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_FOLLOW_FOLLOWER_H_
