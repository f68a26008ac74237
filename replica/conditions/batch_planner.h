// Checks conditional batches and builds their deltas, and those of Redis
// commands, for one intent. Each sees the effects of those before it: while a
// planner lives, the partition's rows show its deltas, and nothing else may use
// the shard's rows.
//
// The deltas have the events of a session, the client's or the leaseholder's
// own. Whoever applies them later therefore applies the same, and only once.
#ifndef DOVETAIL_REPLICA_CONDITIONS_BATCH_PLANNER_H_
#define DOVETAIL_REPLICA_CONDITIONS_BATCH_PLANNER_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/types/span.h"
#include "replica/commands/intent_queues.h"
#include "replica/partition/partition.h"
#include "replica/request.h"

namespace dovetail::replica {

class BatchPlanner final : public IntentBuilder {
 public:
  using Stamp = absl::FunctionRef<crdt::Timestamp(crdt::Timestamp)>;

  // It advances `next_event`. The references must outlive it.
  BatchPlanner(Partition& partition, crdt::Dot& next_event, ExpiryClock clock,
               Stamp stamp);
  BatchPlanner(const BatchPlanner&) = delete;
  BatchPlanner& operator=(const BatchPlanner&) = delete;
  ~BatchPlanner() override;

  // Nullopt: it and all later ones must wait for the next intent. Errors: of
  // member_guard.h and crdt::CheckConditions, and as of Partition::Mutate and
  // MutateOnce.
  absl::StatusOr<std::optional<MutateOutcome>> Plan(
      const WriteRequest& write) override;
  // Also those that remove what has expired, and that set default TTLs.
  std::vector<std::string>& deltas() { return deltas_; }
  bool is_open() const override { return !is_closed_; }
  bool is_empty() const override { return deltas_.empty(); }

 private:
  class PlannedCorrections;

  absl::StatusOr<std::optional<MutateOutcome>> TryPlan(
      const WriteRequest& write);
  absl::Status CheckTokens(const WriteRequest& write,
                           absl::Span<const crdt::Operation> operations) const;
  // Whether that delta, with its default TTLs or corrections, has to wait.
  bool IsFullFor(const std::string& encoded) const;
  // An edge's write, by the rules of requests/offline_write.h.
  absl::StatusOr<MutateOutcome> PlanUpload(const WriteRequest& write,
                                           const crdt::SessionDelta& built);
  absl::StatusOr<MutateOutcome> AddUpload(const WriteRequest& write,
                                          crdt::SessionDelta built,
                                          const ExpiryClock& clock);
  absl::StatusOr<MutateOutcome> Repeat(crdt::SessionDelta& built);
  // Returns false if more is left.
  absl::StatusOr<bool> RemoveExpired(
      absl::Span<const crdt::Operation> operations);
  // Under the leaseholder's own session.
  absl::StatusOr<crdt::SessionDelta> Build(
      absl::Span<const crdt::Operation> operations, bool times_ahead = false);
  absl::Status CheckRoom(const WriteRequest& write, const crdt::Delta& delta);
  absl::Status AddWithDefaultTtls(const crdt::Delta& delta, std::string encoded,
                                  absl::Span<const crdt::Operation> times);
  absl::Status Add(const crdt::Delta& delta, std::string encoded);

  Partition& partition_;
  crdt::Dot& next_event_;
  ExpiryClock clock_;  // for the batch that is being planned
  const Stamp stamp_;
  std::vector<std::string> deltas_;
  crdt::EventSet events_;  // of those
  size_t bytes_ = 0;
  bool is_closed_ = false;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CONDITIONS_BATCH_PLANNER_H_
