// Brings the pending writes of a device to the cluster: which of them go into
// the next call, and what an answer means. Connections are the caller's.
//
// It goes through the log in *passes*. A write leaves the log when a majority
// of its owners has it on disk; whatever else happens, a later pass sends it
// again, which is harmless (crdt/session.h). Within a pass:
//
//   no majority   it goes out again for a majority of the node's region, or
//                 else with W = 1, so that others see it; and so do the later
//                 writes of its partition
//   refused       writes that depend on it (refusals.h) stay behind unless they
//                 are on their way already; everything else goes on
//   out of order  the next pass sends it again (upload_order.h)
//   overloaded    the pass ends, and the next begins when the node says
//
// Refused writes are tried again at each start, on request, and now and then.
#ifndef DOVETAIL_REPLICA_EDGE_UPLOADER_H_
#define DOVETAIL_REPLICA_EDGE_UPLOADER_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "absl/container/btree_set.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "absl/types/span.h"
#include "replica/causality/session_token.h"
#include "replica/edge/pending.h"
#include "replica/edge/refusals.h"
#include "replica/edge/upload_order.h"
#include "replica/request.h"

namespace dovetail::replica {

struct UploadOptions {
  size_t gateways = 1;  // nodes that the caller takes in turn
  size_t calls_max = 4;
  size_t call_operations_max = 1000;
  // Calls begin small and grow with each answer: so some get through a slow
  // link that lasts for seconds.
  size_t call_bytes_min = 8 << 10;
  size_t call_bytes_max = 256 << 10;
  absl::Duration pause_min = absl::Milliseconds(100);
  absl::Duration pause_max = absl::Seconds(30);
  absl::Duration refused_pause = absl::Minutes(10);
};

struct UploadCall {
  uint64_t id = 0;
  std::string secret;  // of the one actor of its writes
  RequestOptions options;
  std::vector<WriteRequest> writes;
  size_t bytes = 0;  // at most
};

// `now` is a steady time.
class Uploader {
 public:
  // `log` must outlive it.
  Uploader(PendingLog& log, const UploadOptions& options);

  // There is a new connection. Calls of before get no answer any more.
  void OnConnected(uint32_t partitions, absl::Duration now);
  // Whether the cluster has several regions.
  void set_has_regions(bool any) { has_regions_ = any; }
  // What to send now. It may be nothing although there is more to look at.
  // Errors: of the storage.
  absl::StatusOr<std::vector<UploadCall>> Next(absl::Duration now);
  // Of a call that is in flight; null if it has been discarded.
  const LoggedWrite* FindSent(uint64_t call, size_t index) const;
  // Requires: a call that is in flight, and a result for each of its writes.
  void OnAnswer(uint64_t call, absl::Span<const absl::Status> results,
                absl::Duration now);

  // That write has left the log: an answer to it says nothing.
  void OnDiscarded(uint64_t place);

  // When Next has something to do, unless an answer or a write comes before.
  absl::Duration NextTurn(absl::Duration now) const;
  // A pass is due that had better go to the next gateway.
  bool WantsOtherGateway(absl::Duration now) const;
  // Whether a connection is of use.
  bool HasWork(absl::Duration now) const;

  // Has all that is pending tried at once, refused writes too.
  struct Try {
    uint64_t pass = 0;
    uint64_t end = 0;  // of the log
  };
  Try TryAll();
  // None yet; OK: all its writes are safe; else why the oldest is refused.
  using Outcome = std::optional<absl::Status>;
  // Errors: of the storage.
  absl::StatusOr<Outcome> OutcomeOf(const Try& all);
  // Why a write could not be made safe, since the last pass that settled.
  const absl::Status& trouble() const { return trouble_; }
  uint64_t writes_made_safe() const { return writes_made_safe_; }
  // The events of all that nodes have taken since the start, by partition.
  std::vector<SessionToken> Arrived() const;

 private:
  // Who must have a write, from the most to the least.
  enum class Goal : uint8_t { kMajority, kRegion, kOne };
  struct Upload : LoggedWrite {
    std::vector<crdt::Dot> predecessors = {};
  };
  struct Flight {
    Goal goal = Goal::kMajority;
    bool sent = false;
    std::vector<Upload> writes;
    absl::btree_set<uint64_t> discarded = {};  // places
  };
  struct Pass {
    uint64_t number = 0;
    uint64_t end = 0;     // of the log when it began
    uint64_t cursor = 0;  // goes on past `end` with new writes
    bool halted = false;
    bool unfinished = false;  // has left something for the next one
    bool blames_gateway = false;
    bool met_limit = false;
    std::map<PartitionId, Goal> lowered;  // after a failure
    bool sent_remedy = false;
    Refusals refusals;
  };

  bool IsPassDue(absl::Duration now) const;
  bool MayRead(absl::Duration now) const;
  void BeginPass(absl::Duration now);
  absl::Status Read(absl::Duration now);
  using ByGoal = std::map<Goal, std::vector<Upload>>;
  static RequestOptions OptionsFor(Goal goal);
  // Under the goal of its partition, unless it has reached that already.
  void Add(Upload upload, ByGoal& uploads) const;
  void Launch(ByGoal uploads);
  void Park(const PendingWrite& write, absl::Duration now);
  PartitionId PartitionOfWrite(const PendingWrite& write) const;
  // Returns whether fewer nodes might take the write.
  bool OnFailed(Goal goal, Upload& logged, const absl::Status& why,
                absl::Duration now);
  bool HavePredecessorsArrived(const Upload& upload) const;
  void ComeAgain(absl::Duration at);
  void NoteTrouble(const absl::Status& status, absl::Duration now);
  void Settle();
  void NoteArrived(const PendingWrite& write, absl::Duration now);

  PendingLog& log_;
  const UploadOptions options_;
  uint32_t partitions_ = 1;
  bool has_regions_ = false;
  Pass pass_;
  UploadOrder order_{log_};
  // The last pass that left each write safe, refused, or behind a refused one.
  uint64_t settled_ = 0;
  uint64_t wanted_ = 0;  // the pass that TryAll has promised
  absl::Duration pass_at_ = absl::InfiniteDuration();
  absl::Duration pause_;
  // Refused writes from this place on are to be tried; all of them at that
  // time.
  uint64_t refused_from_ = 0;
  absl::Duration refused_at_ = absl::InfiniteDuration();
  size_t gateways_at_limit_ = 0;
  size_t call_bytes_ = 0;
  uint64_t next_call_ = 1;
  std::map<uint64_t, Flight> flights_;
  absl::Status trouble_;
  uint64_t writes_made_safe_ = 0;
  std::map<PartitionId, crdt::EventSet> arrived_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_UPLOADER_H_
