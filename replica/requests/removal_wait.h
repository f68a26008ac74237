// Holds a write that must read first (read_first.h) until its coordinator has
// all that a read at the request's R would show: it reads the target, and if
// replicas differ, waits for their events.
//
// The wait ends after half of the request's timeout. If the read is unanswered
// then, or this node is known to be behind, the write fails without effect and
// can be retried elsewhere. ReadNeed has the exceptions.
//
// A write that finds its object expired reads a majority in the same way, and
// only then may delete it (expiry_check.h). One that a schema cannot be checked
// for without a missing event reads all owners (event_search.h). One whose
// tokens may not fit into X waits for their events (token_wait.h).
//
// Later requests of the same client for the same objects queue behind it, or a
// delete would remove what was pipelined after it. If a write is refused, so
// are the writes behind it, and the client can resend them all in order.
// Queued edits of one document share a read, since each read holds a copy of
// the whole document.
#ifndef DOVETAIL_REPLICA_REQUESTS_REMOVAL_WAIT_H_
#define DOVETAIL_REPLICA_REQUESTS_REMOVAL_WAIT_H_

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "crdt/event_set.h"
#include "replica/requests/alarms.h"
#include "replica/requests/no_op_check.h"
#include "replica/requests/read_coordinator.h"
#include "replica/requests/read_first.h"
#include "replica/requests/token_wait.h"
#include "replica/requests/write_coordinator.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class RemovalWait final : public ShardPart {
 public:
  using Execute = std::function<void(ClientRequest&&, PartitionId, Now)>;
  using Pull = std::function<void(NodeId, PartitionId)>;
  using Backlog = std::function<crdt::EventSet(PartitionId)>;  // Sync::Backlog

  // The references must outlive it.
  RemovalWait(ShardCore& core, ReadCoordinator& reads,
              const WriteCoordinator& writes, Execute execute, Pull pull,
              Backlog backlog)
      : core_(core),
        reads_(reads),
        writes_(writes),
        execute_(std::move(execute)),
        pull_(std::move(pull)),
        backlog_(std::move(backlog)),
        tokens_(core, std::bind_front(&RemovalWait::PullFromAll, this)) {}

  // Takes a read or write, to execute it later. False: it need not wait.
  bool Hold(ClientRequest& request, PartitionId partition, Now now);
  void ConfirmNoOp(NoOpCheck::Write write) {
    no_ops_.Start(next_sequence_++, std::move(write));
  }
  // Executes the requests whose reads have finished.
  void Proceed(Now now);
  void OnApplied(PartitionId partition, Now now);

  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override;
  size_t in_flight() const override { return held_.size() + no_ops_.size(); }

 private:
  using Queue = std::pair<ClientTag, crdt::ObjectId>;
  struct Held {
    ClientRequest request;
    PartitionId partition{};
    absl::Duration deadline;  // of the request
    Patience patience;
    std::set<Queue> queues;
    ReadNeed need = ReadNeed::kBestEffort;
    bool checking = false;  // else it only waits for its turn
    bool behind = false;    // by the last read
    bool needs_majority = false;
    // The object to read for its expiry, if a majority is within reach.
    std::optional<crdt::ObjectId> expired;
    std::optional<Receipt> answer;  // of the last read
    bool has_read = false;          // or has tried to
    uint32_t reads = 0;             // in flight
    bool follows_refusal = false;
    crdt::EventSet missing;
    bool deferred = false;  // it reads in its turn, unless another has for it
    uint64_t reads_for_until = 0;  // the requests before this sequence number
    bool tokens_checked = false;
  };
  // The last read of a document for the requests of its queue.
  struct SharedRead {
    uint64_t until = 0;
    RequestOptions options;
    bool behind = false;
    std::optional<Receipt> answer = std::nullopt;
  };
  // A pipelined removal that goes on in parts. It stays first in its queues, or
  // a later part would remove what was written after it.
  struct LongRemoval {
    RequestId id{};
    std::set<Queue> queues;
  };

  static std::set<Queue> QueuesOf(const ClientRequest& request);
  bool IsQueued(const std::set<Queue>& queues) const;
  bool IsFirst(uint64_t sequence, const Held& held) const;
  void ChooseSearch(ClientRequest& request, PartitionId partition) const;
  bool NeedsRead(const ClientRequest& request, PartitionId partition) const;
  absl::Status CheckMajority(const ClientRequest& request,
                             PartitionId partition) const;
  // Whether this node's copy will not do for it without a read.
  bool LacksCopy(const ClientRequest& request, PartitionId partition,
                 ReadNeed need) const;
  // Decides what `held`, a write, waits for. Errors: why it is refused at once.
  absl::Status Prepare(Held& held) const;
  // As Held::expired.
  std::optional<crdt::ObjectId> ExpiredToRead(const ClientRequest& request,
                                              PartitionId partition) const;
  static bool HasConfirmedExpiry(const Held& held);
  // While it waited, an earlier request or a replica may have brought a time
  // that has passed.
  void CheckExpiryAgain(uint64_t sequence, Held& held, Now now);
  RequestOptions OptionsOfRead(const Held& held) const;
  void Read(uint64_t sequence, Held& held, Now now);
  void ReadOrShare(uint64_t sequence, Held& held, Now now);
  void OnRead(uint64_t sequence,
              absl::StatusOr<ReadCoordinator::RemovalRead> read, Now now);
  void PullFromAll(PartitionId partition) const;
  // Starts that wait on the first call.
  bool WaitsForTokens(uint64_t sequence, Held& held, Now now);
  void LeaveQueues(uint64_t sequence, const std::set<Queue>& queues);
  // Why `held` cannot run, now that its wait is over; empty if it can.
  std::string ReasonToRefuse(const Held& held, bool is_its_turn) const;
  void Refuse(uint64_t sequence, const Held& held, const std::string& reason);
  // Tells the write what its read has established.
  void NoteRead(Held& held) const;
  void Release(uint64_t sequence, Now now);

  ShardCore& core_;
  ReadCoordinator& reads_;
  const WriteCoordinator& writes_;
  const Execute execute_;
  const Pull pull_;
  const Backlog backlog_;
  TokenWait tokens_;
  NoOpCheck no_ops_{core_, reads_};
  uint64_t next_sequence_ = 1;
  std::map<uint64_t, Held> held_;
  std::map<Queue, std::set<uint64_t>> queues_;
  std::map<Queue, SharedRead> shared_reads_;
  std::map<uint64_t, LongRemoval> long_removals_;
  std::set<std::pair<PartitionId, uint64_t>> catching_up_;
  std::set<uint64_t> runnable_;  // perhaps
  Alarms<uint64_t> alarms_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_REMOVAL_WAIT_H_
