// Reads in flight, in path order:
//
//   Start     take the local page; with R = 1 that is the answer. Else ask R-1
//             other owners, sending the digest of the page, and that of the
//             rows around it (digest_read.h)
//   OnAnswer  when R have answered: all equal, the local page is the answer;
//             else join the pages, each under its own context, and tell the
//             replicas that differ to sync (never on this request's time)
//
//             An equal page is joined too, for its context: of two that show
//             nothing one may know that what a third shows is deleted. Two
//             that are equal need no contexts, so these are sent where two
//             others must answer: from R = 3, or from R = 2 where the
//             coordinator does not count.
//
//   OnTimers  an owner that is slow is joined by the others; once all have been
//             asked, those who are silent, or could not answer yet, are asked
//             again, each time after twice as long, for questions and answers
//             may get lost; past the deadline the read fails
//
// Who is asked: owners that can be reached, then those who stand in for the
// others (replica_set.h). What a stand-in holds is a part of the truth: it
// joins, but if nobody else answered, "absent" cannot be said. Among owners
// that are equally near and quick, the reads of a turn keep to one.
//
// While partitions move (standing.h), an owner that is being filled answers
// with what it has, which joins and says what has been written since; what was
// there before has to come from as many who are whole, among them former owners
// (ReplicaSet::NewTallyOfBefore). A newer ring than this node knows makes an
// answer void: all is asked again when it comes.
//
// With a session the answer has to show all that its client has seen: the
// events of the token must be among those that the nodes which answered have
// applied, together. If R of them do not do, everybody else who can be reached
// is asked too, this node catches up, and all is asked again after a while. So
// contexts are needed even with equal pages: they say what was applied.
//
// The totals of wide leaves (crdt/wide_leaf.h) cannot be joined. If they
// differ, the page of a replica that has all events of the others is the
// answer, and the coordinator pulls until its own is. If that takes too long,
// the entries are joined window by window (crdt/entry_window.h).
//
// Pages of a large collection end at different places on different replicas.
// The joined page ends at the least of them: beyond it, some replica has said
// nothing, and silence is not absence. A page of nothing but removed elements
// is passed over; of large ones, one in a turn for each client.
#ifndef DOVETAIL_REPLICA_REQUESTS_READ_COORDINATOR_H_
#define DOVETAIL_REPLICA_REQUESTS_READ_COORDINATOR_H_

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <utility>
#include <variant>
#include <vector>

#include "crdt/entry_window.h"
#include "crdt/query.h"
#include "replica/ownership/ring_stamp.h"
#include "replica/partition/object_rows.h"
#include "replica/requests/alarms.h"
#include "replica/requests/forwarder.h"
#include "replica/requests/page_join.h"
#include "replica/requests/quorum.h"
#include "replica/requests/replica_set.h"
#include "replica/requests/sealer.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class ReadCoordinator final : public ShardPart {
 public:
  // `nudge(peer, partition)` asks for a sync with a replica found to differ,
  // `pull(peer, partition)` asks a peer for what is missing here.
  ReadCoordinator(ShardCore& core, Sealer& sealer, Forwarder& forwarder,
                  std::function<void(NodeId, PartitionId)> nudge,
                  std::function<void(NodeId, PartitionId)> pull)
      : core_(core),
        sealer_(sealer),
        forwarder_(forwarder),
        nudge_(std::move(nudge)),
        pull_(std::move(pull)) {}

  // Whom a read is for: a client, or a node's listing, which is told only
  // whether there is anything.
  struct ForListing {
    NodeId node{};
    ReadTicket ticket;
    uint32_t place = 0;
  };
  // Or the reaper: when it expires, if all who answer hold the same of it.
  struct ForReaper {
    RequestId id{};
  };
  // Or a removal (removal_wait.h): which events of the replicas that answer may
  // have written what it removes, and are missing here.
  struct ForRemoval {
    uint64_t sequence = 0;
    bool covered = false;  // the read, unless truncated, spans all it removes
    // If set, a replica counts only if its page is the same as the local one,
    // or once it has these events (no_op_check.h).
    std::shared_ptr<const crdt::EventSet> required = nullptr;
  };
  struct RemovalRead {
    crdt::EventSet missing;
    Receipt receipt;
  };
  using Asker = std::variant<RequestId, ForListing, ForReaper, ForRemoval>;
  // Several reads for one removal can end in the same turn.
  using RemovalResults = std::multimap<uint64_t, absl::StatusOr<RemovalRead>>;
  RemovalResults& removal_results() { return removal_results_; }

  void Start(Asker asker, const RequestOptions& options, PartitionId partition,
             ReadRequest request, Now now);
  // An owner's part: answers a coordinator's question.
  void OnQuery(NodeId from, PartitionId partition, const ReadQuery& query);
  void OnAnswer(NodeId from, PartitionId partition, ReadAnswer answer);
  // Of the read that waits for this answer; null if none does.
  const crdt::ObjectId* ObjectOf(const ReadTicket& ticket) const;
  // Whether its end may touch more than that object: where replicas differ rows
  // are checked on disk, and for a session a seal may be made.
  bool MayEndOnDisk(const ReadTicket& ticket) const;
  void OnPeerDown(NodeId peer, Now now) override;
  void OnTimers(Now now) override;
  // Others have to be asked: reads begin anew.
  void OnRing(Now now) override;
  // What this turn read was never committed.
  void OnTurnFailed(const FailedTurn& why) override;

  absl::Duration next_deadline() const override {
    return to_ask_again_.empty() && between_pages_.empty()
               ? alarms_.next()
               : absl::ZeroDuration();
  }
  size_t in_flight() const override {
    return jobs_.size() + between_pages_.size();
  }

 private:
  // Of a read with a session.
  struct Session {
    Session() {}         // clang 14 refuses emplace() without it, here
    SessionToken seen;   // what the answer has to show
    FoldedSet answered;  // E and seals of those who have answered
    // What pages that showed nothing and were passed over have told.
    crdt::EventSet passed_over;
    uint64_t missing = 0;  // events that those who answered did not have
    absl::Duration again_at = absl::InfiniteDuration();  // all are asked again
    absl::Duration pause;     // before that, when all have answered
    absl::Duration patience;  // and when some are silent
  };
  struct Job {
    explicit Job(ReplicaSet who) : set(std::move(who)) {}

    ReplicaSet set;
    bool only = false;      // the asked nodes were named: each counts
    bool inspects = false;  // what these nodes hold is asked, not what is
    Asker asker;
    PartitionId partition{};
    RequestOptions options;
    crdt::ReadSpec spec;  // what replicas are asked for
    uint64_t limit = 0;   // the request's, which the reply keeps
    Patience patience;
    // When the owners not asked yet are asked too, or else the silent again.
    absl::Duration hedge_at;
    absl::Duration launched_at;
    crdt::LeafPage page;  // the local one, at the start
    Hash128 digest;
    std::optional<Hash128> rows_digest;  // of the same moment
    bool dear = false;                   // that page is a large one
    Tally tally;
    // While the partition moves: who is whole, and who is complete.
    std::optional<Tally> before;
    Tally complete;
    std::vector<NodeId> former;  // asked for what was before alone
    std::vector<NodeId> named;   // by the request; empty: nobody
    std::vector<NodeId> others;  // all that may be asked, in this order
    std::vector<NodeId> not_asked;
    // Those that could not answer then: they may be able to by and by.
    std::vector<NodeId> refused;
    std::vector<std::pair<NodeId, ReplicaPage>> different;
    // What those know whose page equals `page`, united: one page under several
    // contexts joins to that page under their union. Kept if `several`.
    std::optional<FoldedContext> same;
    // Two others or more must answer, or may have to; or there is a session.
    bool several = false;
    std::optional<Session> session;
    absl::Status last_error;
    // Since then all have answered, and it waits for this node to catch up.
    std::optional<absl::Duration> postponed_at;
    std::unique_ptr<crdt::WindowedPage> windows;  // mostly null

    std::optional<crdt::Dot> entries_from() const {
      return windows == nullptr ? std::nullopt : windows->next();
    }
  };
  using Jobs = std::map<uint64_t, Job>;

  void Tell(const Asker& asker, absl::StatusOr<ReadReply> reply);
  // By what time the asker is shown objects; 0: those that have expired, too.
  uint64_t ShownAt(const Asker& asker) const {
    return std::holds_alternative<ForReaper>(asker)
               ? 0
               : core_.peers.clocks().Time(core_.time);
  }
  // Reads the page that job.spec names; again for the next one.
  void Launch(Job&& job);
  // Asks as many as are wanted, and says when more are to be asked.
  void AskFirst(uint64_t sequence, Job& job);
  void Ask(uint64_t sequence, Job& job, NodeId peer);
  void Send(uint64_t sequence, const Job& job, NodeId peer);
  // Some are silent: asks everybody else, or them again.
  void Hedge(uint64_t sequence, Job& job, Now now);
  void SetAlarm(uint64_t sequence, Job& job);
  size_t DemandOf(const Job& job, NodeId node) const;
  // Whether its answer could be of use now.
  bool Wants(const Job& job, NodeId node) const;
  // Whether an answer given by that ring says anything for a read by this one.
  bool CountsByRing(const RingStamp& ring) const;
  // Where who answered has turned out to be less than it was taken for.
  void AskWanted(uint64_t sequence, Job& job);
  // It has answered, and its answer is worth that.
  void Count(Job& job, NodeId node, Standing standing);
  static Verdict VerdictOf(const Job& job);
  void ListOthers(Job& job, std::vector<NodeId> named);
  // `peer` will not answer: another is asked in its place, or the read fails.
  void Replace(Jobs::iterator job, NodeId peer, absl::Status why);
  // OK if what these nodes hold shows that there is nothing.
  absl::Status CheckAbsence(PartitionId partition, const crdt::ReadSpec& spec,
                            const crdt::View& view, bool whole) const;
  // Only stand-ins have answered, with nothing. Whether an owner may still
  // answer; asks one if none was.
  bool AwaitOwner(Jobs::iterator job);
  // R = 1, and this node may answer for itself. nullopt: not from one page.
  std::optional<absl::StatusOr<ReadReply>> AnswerHere(
      const Asker& asker, const RequestOptions& options, PartitionId partition,
      const ReadRequest& request);
  // Whether those who have answered cover the session.
  bool Covered(const Job& job) const;
  // They do not: asks who was not asked, or everybody again after a while.
  void AskMore(Jobs::iterator job);
  void ScheduleAskingAgain(Now now);
  void AskAgain(Jobs::iterator job);
  bool AnySilent(const Job& job) const;
  absl::Status DeadlineOf(const Job& job) const;
  // For the reply; `page` is what it shows.
  // The events and seals that the page rests on. Requires: a session.
  crdt::EventSet BasisOf(const Job& job) const;
  std::optional<SessionToken> TokenOf(const Job& job,
                                      const crdt::LeafPage& page) const;
  void Finish(Jobs::iterator job);
  void FinishForRemoval(Jobs::iterator job);
  // Whether `answer` does not count, since it lacks ForRemoval::required or the
  // removal of an expiry time. Then its sender is told to sync, and another
  // owner is asked.
  bool SkipIfLagging(Jobs::iterator job, NodeId from, const ReadAnswer& answer);
  // If `why` says that the target of a write is too large to read, changes
  // `job` to compare the replicas' events instead, and returns true.
  static bool FallBackToEvents(Job& job, const absl::Status& why);
  // Whether every replica that it counts has to read its rows.
  bool NeedsRows(const Job& job) const;
  // Whether equal pages are no proof that replicas agree on what it asks.
  static bool IsInconclusive(const Job& job);
  void Fail(Jobs::iterator job, absl::Status why);
  // Goes on after a page that shows nothing.
  void PassOver(Jobs::iterator job, const crdt::Path& end);
  void LaunchNextPages(Now now);
  void StartAnew(Job job, Now now);
  // The page that the answers come to. Nullopt: the read has failed, waits or
  // asks again, and `job` is no longer valid.
  std::optional<crdt::LeafPage> Resolve(Jobs::iterator job);
  std::optional<crdt::LeafPage> ResolveDifferent(Jobs::iterator job);
  // Nullopt: totals differ, and no page is the newest.
  absl::StatusOr<std::optional<crdt::LeafPage>> JoinAnswers(const Job& job);
  // Calls Finish again in a moment.
  void Postpone(Jobs::iterator job);
  void NextWindow(Jobs::iterator job);
  // For a node without the fold table. False: no owner can take the read.
  bool LeaveToOwner(Jobs::iterator job);
  // Has the row looked at there and here.
  void HaveLookedAt(NodeId peer, PartitionId partition,
                    const std::string& row_key);
  // E, and what is superseded of the object: what its leaves are joined under.
  crdt::Context ContextOf(PartitionId partition, const crdt::ObjectId& object);
  absl::StatusOr<crdt::LeafPage> LocalPage(
      PartitionId partition, const crdt::ReadSpec& spec,
      std::optional<crdt::Dot> entries_from);
  // Sets the page of the job, and its digest.
  absl::Status TakeLocalPage(Job& job);
  // Whether the local page has that digest, as far as a row in memory shows.
  bool IsSameInMemory(PartitionId partition, const ReadQuery& query);
  // Of an object that is one page whatever the read's limits.
  std::optional<SmallRow> RowOfWholePage(PartitionId partition,
                                         const crdt::ReadSpec& spec);
  // `patience` is its own; the job may have moved out of the map.
  void EraseJob(Jobs::iterator job, const Patience& patience);

  ShardCore& core_;
  Sealer& sealer_;
  Forwarder& forwarder_;
  std::function<void(NodeId, PartitionId)> nudge_;
  std::function<void(NodeId, PartitionId)> pull_;
  Jobs jobs_;
  RemovalResults removal_results_;  // by sequence
  std::list<Job> between_pages_;    // they have no question out, and no alarm
  uint64_t next_sequence_ = 1;
  Alarms<uint64_t> alarms_;
  // All have answered and do not cover the session: they are asked again.
  std::vector<uint64_t> to_ask_again_;
};

// InvalidArgument unless every leaf is one that such a read may come upon, and
// the page ends where it can go on.
absl::Status CheckPage(const crdt::ReadSpec& spec, const crdt::LeafPage& page,
                       std::optional<crdt::Dot> entries_from);

// A hash of everything in a page that a reader could tell apart.
Hash128 DigestOf(crdt::Type type, const crdt::LeafPage& page);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_READ_COORDINATOR_H_
