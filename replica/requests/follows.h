// Calls of followers (follow_message.h) at a shard, in path order:
//
//   Start     chooses an owner of the leading partition. If that is another
//             node, the call goes there and OnAnswer brings its answer back
//   Serve     after the commit of each turn, answers calls that wait in line:
//             about one page, so that requests get their turns in between
//   held      a call with nothing to tell waits for a change of its keys
//   unsynced  an answer leaves when its events are on stable storage: else a
//             power failure here would leave the follower ahead of all owners
//
// Nothing is kept of a follower but its calls. Only a complete owner answers,
// and only while its rows are those of its events.
#ifndef DOVETAIL_REPLICA_REQUESTS_FOLLOWS_H_
#define DOVETAIL_REPLICA_REQUESTS_FOLLOWS_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "replica/protocol/follow_message.h"
#include "replica/requests/held_follows.h"
#include "replica/requests/stuck_follows.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

// What calls and their answers may take in the memory of a shard: some 20,000
// followers of a {tag}, or 2,000 of a whole bucket.
inline constexpr size_t kFollowsBytesMax = 64 << 20;

class Follows final : public ShardPart {
 public:
  // `pull(peer, partition)` asks a peer for what is missing here.
  Follows(ShardCore& core, std::function<void(NodeId, PartitionId)> pull)
      : core_(core), pull_(std::move(pull)) {}

  void Start(FollowRequest request);
  void OnQuery(NodeId from, PartitionId partition, const FollowQuery& query);
  void OnAnswer(NodeId from, FollowQueryAnswer answer);
  // Requires: the turn is committed, and `touched` still names its partitions.
  void Serve();
  size_t held() const { return held_.size(); }
  size_t bytes() const { return bytes_ + unsynced_bytes_; }
  const StuckFollows& stuck() const { return stuck_; }
  bool WaitsForFsync() const { return !unsynced_.empty(); }
  bool HasCallsInLine() const { return !line_.empty(); }

  void OnPeerDown(NodeId peer, Now now) override;
  void Round(Now now) override;
  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override;

 private:
  struct Passed {
    RequestId id{};
    NodeId owner{};
    absl::Duration deadline;
  };
  struct Unsynced {
    FollowCall call;
    std::string answer;
    std::map<PartitionId, crdt::EventSet> events;
    uint64_t since = 0;  // fsyncs of the shard
  };
  // As a partition was when it was looked at last.
  struct Seen {
    bool answers = false;
    uint64_t leaps = 0;
  };

  absl::StatusOr<NodeId> PickOwner(const FollowAsk& ask);
  void Enqueue(FollowCall call);
  // Whether this replica may answer; notices what followers have to hear of.
  absl::Status LookAt(PartitionId partition);
  // Returns how much work it was (follow_page.h).
  size_t Answer(FollowCall call);
  absl::StatusOr<size_t> Fill(const FollowAsk& ask, FollowAnswer& answer);
  // With kTold, `unseen` has the events beyond `shown`.
  absl::StatusOr<FollowAnswer::Part> Judge(const FollowAsk& ask,
                                           const FollowAsk::Part& part);
  FollowAnswer::Part Behind(PartitionId id, crdt::EventSet lacking);
  void ReleaseSynced();
  void Reply(const FollowCall& call, absl::StatusOr<std::string> answer);
  void EndPassed(uint64_t sequence, absl::StatusOr<std::string> answer);
  uint64_t JournalName() const;
  bool MayServe() const;

  ShardCore& core_;
  const std::function<void(NodeId, PartitionId)> pull_;
  std::deque<FollowCall> line_;
  HeldFollows held_{line_};
  std::vector<Unsynced> unsynced_;
  size_t bytes_ = 0;           // of the calls in these three
  size_t unsynced_bytes_ = 0;  // of answers
  std::map<PartitionId, Seen> seen_;
  StuckFollows stuck_{core_};
  uint64_t woken_until_ = 0;  // a position of the journal
  uint64_t quarters_ = 0;     // of the journal, likewise
  uint64_t fsyncs_ = 0;
  absl::Duration free_at_;             // no call is answered before
  std::map<uint64_t, Passed> passed_;  // by the sequence of their tickets
  uint64_t next_ticket_ = 1;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_FOLLOWS_H_
