// Brings conditional batches to the leaseholder of their partition, and there
// to its lane (intent_proposer.h). This is the shard's way into
// replica/conditions/.
//
// It also tidies up. An intent that nothing has replaced for a while is
// completed or dropped, and replaced by an empty one. So is that of a
// leaseholder that is gone. Its last write therefore does not take effect days
// later, and no deleted value stays there.
#ifndef DOVETAIL_REPLICA_CONDITIONS_CONDITIONAL_WRITES_H_
#define DOVETAIL_REPLICA_CONDITIONS_CONDITIONAL_WRITES_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>

#include "absl/time/time.h"
#include "replica/conditions/intent_proposer.h"
#include "replica/requests/forwarder.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class ConditionalWrites final : public ShardPart {
 public:
  // It waits for what a majority and the client's session have, and then calls
  // Enqueue or replies.
  using CatchUp = std::function<void(ClientRequest&&, PartitionId, Now)>;

  ConditionalWrites(IntentProposer::Setup setup, Forwarder& forwards,
                    CatchUp catch_up)
      : setup_(std::move(setup)),
        core_(setup_.core),
        forwards_(forwards),
        catch_up_(std::move(catch_up)) {}

  void Start(ClientRequest request, PartitionId partition);
  void Enqueue(ClientRequest request, PartitionId partition);

  // `changed`: as of Homes::TakeChanged.
  void BeforeCommit(const std::set<PartitionId>& changed);
  // Takes the replies to its own writes out of the turn's output.
  void AfterCommit(const std::vector<ClientReply>& written);
  bool HasWork() const { return !due_.empty(); }
  // Whether no batch has come since the last call, and none is left.
  bool IsQuiet() {
    return !std::exchange(was_asked_, false) && in_flight() == 0;
  }

  // As IntentProposer::FindPendingObjects.
  absl::StatusOr<std::set<crdt::ObjectId>> FindPendingObjects(
      PartitionId partition);

  void Round(Now now) override;
  void OnPeerDown(NodeId /*peer*/, Now /*now*/) override {
    has_found_records_ = false;
  }
  void OnTimers(Now now) override;
  void OnTurnFailed(const FailedTurn& why) override;
  absl::Duration next_deadline() const override {
    return due_.empty() ? next_tick_ : absl::ZeroDuration();
  }
  size_t in_flight() const override;

 private:
  IntentProposer& LaneOf(PartitionId partition);
  void Route(HeldBatch batch, PartitionId partition);
  void LookAt(PartitionId partition);
  void TidyIfDue(PartitionId partition);
  absl::Status FindRecords();
  void Tick();

  const IntentProposer::Setup setup_;
  ShardCore& core_;
  Forwarder& forwards_;
  const CatchUp catch_up_;

  std::map<PartitionId, IntentProposer> lanes_;
  std::map<PartitionId, std::deque<HeldBatch>> homeless_;
  // When the record last changed, unless it is known to be tidy.
  std::map<PartitionId, absl::Duration> changed_at_;
  bool has_found_records_ = false;
  bool was_asked_ = false;
  std::set<PartitionId> due_;
  std::set<PartitionId> advanced_;  // in this turn
  absl::Duration next_tick_ = absl::InfiniteDuration();
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CONDITIONS_CONDITIONAL_WRITES_H_
