// Bringing a replica up to date where the logs no longer reach: one that was
// away too long, lost its disk, was set back to an old backup, or is new.
//
// The replica (B) asks one that has what it lacks (A), which need remember
// nothing (range_source.h). B compares digest leaves from sums, eight ways at
// a time, then rows within the leaves that differ; only rows that differ
// travel. Each answer carries A's context of the same moment, and B joins row
// by row:
//
//   rows_B[key] = join(rows_B[key], cc_B, rows_A[key], cc_A)
//
// Absence deletes: what A's context covers and its row lacks goes away at B.
//
// When the last range is joined, B has all events that every answer's context
// had: E_B ∪= ∩ E_A. Two rules make that true.
//
//   Cursor rule   A delta that comes meanwhile for a key that is dealt with is
//                 joined as if B had known A's context already, or a write
//                 that A has seen removed would come back there for ever.
//   Answers       are about the rows as they were asked about. A row that has
//                 changed since is joined with what it was then, where A says
//                 "the same", and with what A has, where it does not. If too
//                 much has changed to be remembered, an answer counts for the
//                 first of these rows alone, so that writes hold nothing up.
//
// A may change between two answers, restart, or be replaced by another source:
// rows then show more events than B claims in the end (RangeProgress::ahead);
// those come by the log, as all events after the first answer do. What B has
// done is on disk with the rows, and goes on from there after a crash.
//
// Source: the recursive comparison of fingerprints is that of "Range-Based Set
// Reconciliation", Meyer, arXiv:2212.13567.
#ifndef DOVETAIL_REPLICA_REPAIR_RANGE_SYNC_H_
#define DOVETAIL_REPLICA_REPAIR_RANGE_SYNC_H_

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/time/time.h"
#include "replica/measure/transfer_pace.h"
#include "replica/repair/row_slices.h"
#include "replica/repair/source_choice.h"
#include "replica/repair/transfer_window.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class RangeSync final : public ShardPart {
 public:
  // A source that does not answer is asked again after this.
  static constexpr absl::Duration kPatience = absl::Seconds(2);

  // `said_by_owners`: the events that other owners have said that they have.
  RangeSync(ShardCore& core, SourceChoice& sources,
            std::function<crdt::EventSet(PartitionId)> said_by_owners)
      : core_(core),
        sources_(sources),
        said_by_owners_(std::move(said_by_owners)),
        pace_(core.options, core.identity.shards, core.identity.shard,
              core.identity.moving) {}

  // Begins with the best of `sources`, or goes on where an earlier sync of the
  // partition has come to. With `until` only up to that row key: the rest waits
  // for the next Start. Nothing, while one is under way, or the partition is
  // quarantined or being given up.
  void Start(absl::Span<const NodeId> sources, PartitionId partition, Now now,
             const std::optional<std::string>& until = std::nullopt);
  // `peer` has applied the same events, and holds something else: damage that
  // was copied, or what is left of events that were lost for ever. Both keep
  // what either has. It ends when the peer's rows show more than these events.
  void Unite(NodeId peer, PartitionId partition, Now now);
  bool Running(PartitionId partition) const {
    return sessions_.contains(partition);
  }
  // Whether one more may begin: not while paused, nor while as many are under
  // way as may be at once (transfer_window.h).
  bool HasRoom() const;
  void Pause(bool paused) { paused_ = paused; }
  // How far the partition has come; only what ranges know of.
  Transfer ProgressOf(PartitionId partition) const;

  void OnAnswer(NodeId from, PartitionId partition, RangeAnswer answer,
                Now now);
  // Goes on with what nothing else will go on with.
  void Round(Now now) override;
  void OnPeerDown(NodeId peer, Now now) override;
  void OnPlacement(Now now) override;
  void OnTurnFailed(const FailedTurn& why) override;
  // Sends what waits for its time, and asks again what was not answered.
  void OnTimers(Now now) override;
  absl::Duration next_deadline() const override;
  void OnRequestTimes(const RequestTimes& times) override {
    pace_.OnRequestTimes(times);
  }
  const TransferPace& pace() const { return pace_; }

 private:
  enum class Kind : uint8_t {
    kCatchUp,  // gets what the source has, and loses what it has lost
    kMend,     // puts back what was damaged here
    kUnite,    // the two have applied the same and differ: keeps all
  };
  struct Session {
    NodeId source{};
    std::optional<std::string> until;
    Kind kind = Kind::kCatchUp;
    uint64_t loads = 0;
    // What is still to be asked about.
    struct Todo {
      KeyRange range;
      bool rows = false;  // it is known to differ
      uint8_t print_bytes = kPrintBytesShort;
    };
    std::deque<Todo> todo;
    // Follows what the source answers at once: the rest is prepared in vain.
    size_t asks_max = kRangePartsMax;
    // What was asked, of ticket `sequence`; empty if nothing.
    std::vector<RangeQuestion> asked;
    uint64_t sequence = 0;
    uint64_t salt = 0;
    absl::Duration asked_at;
    uint8_t chunks = 1;
    GatheredRow gathered;  // of the answer to that
    // Of the last answer.
    FoldedContext context;
    // When to ask, or to ask again.
    absl::Duration deadline;
    int failures = 0;
    int idle_parts = 0;  // since one has brought or passed a row
    // Nothing is asked before that, so as not to take in too much; or before
    // the pace allows it, if that comes to be sooner.
    std::optional<absl::Duration> waits_until;
    // What this source lacks is in no log here, nor does another have it.
    bool accepts_loss = false;
  };

  void Open(NodeId source, PartitionId partition, Now now,
            const std::optional<std::string>& until, Kind kind);
  size_t CountTransfers() const;
  void Send(PartitionId partition, Session& session, RangeQuery query, Now now);
  void Plan(Session& session, const Partition& partition);
  void Ask(PartitionId partition, Session& session, Now now);
  // The local rows that the next query describes.
  ReadAhead RowsToAskAbout(PartitionId partition, const Session& session) const;
  void SendQuery(PartitionId partition, Session& session, Now now);
  // Asks at once, or when the pace allows it: at `next`.
  void AskInTime(PartitionId partition, Session& session, absl::Duration next,
                 Now now);
  absl::Status Take(Partition& partition, Session& session,
                    const RangeAnswer& answer);
  absl::Status TakePart(Partition& partition, Session& session,
                        const RangeQuestion& question, const RangePart& part);
  absl::Status TakeRows(Partition& partition, Session& session,
                        const RangeQuestion& question, const RangePart& part);
  absl::Status TakeEqual(Partition& partition, Session& session,
                         KeyRange range);
  // Leaves of `range` what an answer can be used for; the rest is asked about
  // again. False: nothing is left.
  bool CutToWatched(const Partition& partition, Session& session,
                    KeyRange& range);
  // Counts what came, and returns when the next question may be asked.
  absl::Duration Pace(PartitionId partition, const RangeAnswer& answer,
                      Now now);
  // Whether what waits for its time has to go on doing so.
  bool HasToWait(const Session& session, Now now) const;
  // Which of `nodes`, those of this ring and the one before, may be read from
  // now; where none of them is whole, also who holds some from before that.
  std::vector<NodeId> SourcesAmong(std::vector<NodeId> nodes,
                                   PartitionId partition) const;
  // Whether rows here show, for long, events that nobody has brought.
  bool WaitsInVain(const Partition& partition);
  void End(PartitionId partition);
  void EndWhere(absl::FunctionRef<bool(PartitionId, const Session&)> over);
  void Finish(PartitionId partition);

  ShardCore& core_;
  SourceChoice& sources_;
  const std::function<crdt::EventSet(PartitionId)> said_by_owners_;
  std::map<PartitionId, Session> sessions_;
  uint64_t next_sequence_ = 1;
  uint64_t rounds_ = 0;
  // Whether damage here is to be mended with what `sources` have, though these
  // have all been asked and lack some of it.
  bool AcceptsLoss(PartitionId partition,
                   const std::vector<NodeId>& sources) const;

  // Sources that lack what damage took here, by partition.
  std::map<PartitionId, std::set<NodeId>> lacking_;
  // Since which round a partition is ahead of its events (WaitsInVain).
  std::map<PartitionId, uint64_t> ahead_since_;
  // Events that were waited for in vain, and that no owner says that it has. A
  // source may still wait for them, and say so; since `round` none has.
  struct LetGo {
    crdt::EventSet events;
    uint64_t round = 0;
  };
  crdt::EventSet WithoutLetGo(PartitionId partition, crdt::EventSet ahead);
  std::map<PartitionId, LetGo> let_go_;
  bool paused_ = false;
  TransferPace pace_;
  TransferWindow window_{core_.options.transfers_at_once};
  std::map<PartitionId, uint64_t> bytes_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REPAIR_RANGE_SYNC_H_
