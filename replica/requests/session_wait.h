// Writes of sessions that wait, because this replica has not yet applied all
// that its session has seen: only then does a write supersede that, and come
// after it everywhere (monotonic writes, writes follow reads).
//
//   Write      covered: on to the write coordinator at once. Else it waits, and
//              whoever may have what is missing is asked for it
//   OnApplied  something came: what is covered now goes on. That may itself be
//              what another waits for (an operation with an id, tried again).
//              Cost: one look-up for each event that writes are listed under
//   OnTimers   goes on if what was missing came by another way, a sync by
//              ranges or a mended disk; else asks again; past the deadline:
//              Unavailable, for nothing was written and it may safely be tried
//              again
//
//   OnCoverQuery  a listing asks whether this replica has applied what its
//              session saw: the page of one that has shows all of that
//              (list_session.cc). One that has not asks whoever may have it
//
// A session may have seen what never was: whoever made its token up waits until
// the deadline, and nobody else may pay for it. So each write is listed under
// one event that it lacks, the last by actor and counter, and is looked at
// again when that has come: mostly once. What others are asked for is
// everything that is missing, so that they are asked for a partition, not for
// each write.
//
// A replica that only stands in takes nothing over from others, so there is
// nothing to wait for: it refuses. Reads wait in the read coordinator, for
// they can be covered by the answers of others.
#ifndef DOVETAIL_REPLICA_REQUESTS_SESSION_WAIT_H_
#define DOVETAIL_REPLICA_REQUESTS_SESSION_WAIT_H_

#include <cstddef>
#include <functional>
#include <limits>
#include <map>
#include <set>
#include <utility>

#include "crdt/dot.h"
#include "replica/requests/alarms.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

// What the tokens of waiting writes may take: session_wait_bytes_max. How many
// may wait is a matter of how many a host lets begin.
inline constexpr size_t kSessionWaitBytesMax = 64 << 20;

class SessionWait final : public ShardPart {
 public:
  struct Write {
    RequestId id{};
    RequestOptions options;
    PartitionId partition{};
    WriteRequest request;
  };
  // `start` runs a write; `pull(peer, partition)` asks a peer for what is
  // missing here.
  SessionWait(ShardCore& core, std::function<void(Write, Now)> start,
              std::function<void(NodeId, PartitionId)> pull)
      : core_(core), start_(std::move(start)), pull_(std::move(pull)) {}

  // Requires: a session that fits the partition, or none.
  void Start(Write write, Now now);
  void OnApplied(PartitionId partition, Now now);
  void OnTimers(Now now) override;
  void OnCoverQuery(NodeId from, PartitionId partition,
                    const CoverQuery& query);

  absl::Duration next_deadline() const override { return alarms_.next(); }
  size_t in_flight() const override { return waiting_.size(); }

 private:
  using Key = std::pair<PartitionId, RequestId>;
  struct Waiting {
    Write write;
    Patience patience;
    crdt::Dot lacks;   // that it is listed under
    size_t bytes = 0;  // of its token
  };
  // When others are asked again for what is missing in a partition.
  struct Question {
    Patience patience;
    size_t writes = 0;  // that wait for the answers
  };

  // What is missing here of what the session of `write` has seen.
  crdt::EventSet MissingFor(const Write& write) const;
  // Why a write with a token of so many bytes cannot wait, if it cannot.
  absl::Status CheckRoom(size_t bytes) const;
  void Ask(PartitionId partition, Now now);
  void AskAgain(PartitionId partition, Now now);
  // Asks whoever may have what is missing here.
  void Pull(PartitionId partition);
  // The event that it was listed under has come: goes on, or waits for another.
  void LookAgain(const Key& key, Now now);
  void GiveUp(const Key& key);
  void Unlist(const Key& key, crdt::Dot lacks);
  // Ends the wait.
  Waiting Remove(const Key& key);

  ShardCore& core_;
  const std::function<void(Write, Now)> start_;
  const std::function<void(NodeId, PartitionId)> pull_;
  std::map<Key, Waiting> waiting_;
  size_t bytes_ = 0;  // of the tokens of all
  std::map<std::pair<PartitionId, crdt::Dot>, std::set<RequestId>> lacking_;
  std::map<PartitionId, Question> questions_;
  // Of writes, and with kQuestion for a request of questions.
  static constexpr RequestId kQuestion{std::numeric_limits<uint64_t>::max()};
  Alarms<Key> alarms_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_SESSION_WAIT_H_
