// What runs the operations of an exactly-once session: reads the tokens they
// need, gives them their ids, and sends each until its fate is known.
//
// All state belongs to the client's thread. A lane for each partition runs one
// mutation at a time, so that the session's numbers and counter entries follow
// each other:
//
//   Submit → Enqueue → [ReadTokens] → Send → OnResult → Finish → the next
//                                      ↑ pause, other node ↓
#ifndef DOVETAIL_SRC_CLIENT_SESSIONS_ONCE_SUBMITTER_H_
#define DOVETAIL_SRC_CLIENT_SESSIONS_ONCE_SUBMITTER_H_

#include <atomic>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <vector>

#include "crdt/hlc.h"
#include "crdt/session.h"
#include "replica/ids.h"
#include "src/client/once_session.h"
#include "src/client/sessions/cluster_time.h"

namespace dovetail::internal {

class OnceSubmitter final : public Submitter {
 public:
  OnceSubmitter(std::unique_ptr<Caller> caller, crdt::ActorId session,
                uint32_t partitions);
  ~OnceSubmitter() override;

  void Submit(Operation operation, const CallOptions& options,
              absl::AnyInvocable<void(Result)> done) override;
  void CheckMayBlock() const override { caller_->CheckMayBlock(); }
  Lister& lister() override { return caller_->lister(); }

  // Sends what is in doubt again; `done` gets how it went.
  void Resolve(absl::Duration timeout, std::function<void(absl::Status)> done);
  size_t in_doubt() const { return in_doubt_count_; }

 private:
  using Prepared = crdt::SessionWriter::Prepared;
  struct Job {
    replica::WriteRequest request;
    CallOptions options;
    absl::AnyInvocable<void(Result)> done;
    absl::Duration deadline;
    std::optional<Prepared> prepared;
    // Of a conditional batch: as it was before. Conditions often fail, and each
    // would leave a gap in the session's numbers.
    std::optional<crdt::SessionWriter> writer_before;
    size_t appended = 0;  // operations that the session has added at the end
    // Some attempt may have taken effect.
    bool in_doubt = false;
    int timeouts = 0;  // each lengthens the next attempt: the owners may be far
    absl::Duration pause;
    uint64_t connection = 0;  // when it was last submitted
    // Reads of tokens or of the time that are unanswered, and how they went.
    size_t reads_left = 0;
    absl::Status read_status;
    std::vector<size_t>
        without_token;  // operations whose tokens are being read
    std::map<ObjectId, crdt::Leaf> documents;  // as read for its patches

    void ForgetTokens();
  };
  struct Lane {
    explicit Lane(crdt::ActorId session) : writer(session) {}
    crdt::SessionWriter writer;
    std::deque<std::unique_ptr<Job>> jobs;  // the first is under way
  };
  struct Doubtful {
    replica::PartitionId partition{};
    CallOptions options;
    Prepared prepared;
  };
  using LaneId = replica::PartitionId;

  void Enqueue(std::unique_ptr<Job> job);
  void Add(LaneId id, std::unique_ptr<Job> job);
  // The partition of all operations.
  absl::StatusOr<LaneId> LaneOf(const replica::WriteRequest& request) const;
  void Begin(LaneId id);
  void ReadTokens(LaneId id, Job& job);
  void OnToken(LaneId id, size_t operation, Result result);
  void ReadTime(LaneId id, absl::Duration timeout);
  void FinishRead(LaneId id, Job& job);
  void Prepare(LaneId id, Job& job);
  // For a patch that cannot apply. A leaseholder would have checked the
  // conditions first, and retry loops catch only their failure.
  void FinishAfterConditions(LaneId id, Job& job, const absl::Status& why);
  void Send(LaneId id);
  void OnResult(LaneId id, Result result);
  void OnConditionFailed(LaneId id, const absl::Status& why);
  // Tries again after a pause, or gives up with `why` if there is no time.
  void TryAgain(LaneId id, const absl::Status& why,
                void (OnceSubmitter::*next)(LaneId));
  void Finish(LaneId id, Result result);
  absl::Duration AttemptTimeout(const Job& job) const;
  // Of the lanes in which nothing is under way; waits a moment for the answers.
  void SayLastWords();

  const std::unique_ptr<Caller> caller_;
  const crdt::ActorId session_;
  const uint32_t partitions_;
  std::map<LaneId, Lane> lanes_;
  std::vector<Doubtful> in_doubt_;
  std::atomic<size_t> in_doubt_count_{0};
  crdt::HybridClock clock_;
  ClusterTime cluster_time_;
  std::atomic<bool> closing_{false};
  bool ended_ = false;  // it has said its last words
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_SESSIONS_ONCE_SUBMITTER_H_
