// The insides of a shard: its parts and the bookkeeping of a turn. Private to
// shard*.cc.
#ifndef DOVETAIL_REPLICA_SHARD_SHARD_STATE_H_
#define DOVETAIL_REPLICA_SHARD_SHARD_STATE_H_

#include <array>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "replica/commands/command_router.h"
#include "replica/conditions/conditional_writes.h"
#include "replica/repair/filling.h"
#include "replica/repair/folder.h"
#include "replica/repair/hints.h"
#include "replica/repair/index_builder.h"
#include "replica/repair/log_truncator.h"
#include "replica/repair/lost_tables.h"
#include "replica/repair/range_source.h"
#include "replica/repair/range_sync.h"
#include "replica/repair/reaper.h"
#include "replica/repair/repair_diary.h"
#include "replica/repair/retire.h"
#include "replica/repair/scrub.h"
#include "replica/repair/sync.h"
#include "replica/requests/follows.h"
#include "replica/requests/forwarder.h"
#include "replica/requests/list_coordinator.h"
#include "replica/requests/read_coordinator.h"
#include "replica/requests/removal_wait.h"
#include "replica/requests/sealer.h"
#include "replica/requests/session_wait.h"
#include "replica/requests/stop_notices.h"
#include "replica/requests/write_coordinator.h"
#include "replica/shard/abridger.h"
#include "replica/shard/prefetch_planner.h"
#include "replica/shard/shard.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

struct Shard::State {
  State(const ShardOptions& options, const Placement& placement,
        const Identity& identity, Storage& storage)
      : core(options, placement, identity, storage),
        sealer(core,
               [this](PartitionId partition) { sync.TellAll(partition); }),
        writes(core, sealer, acks,
               [this](NoOpCheck::Write write) {
                 removals.ConfirmNoOp(std::move(write));
               }),
        reads(
            core, sealer, forwards,
            [this](NodeId peer, PartitionId partition) {
              sync.Nudge(peer, partition);
            },
            std::bind_front(&Sync::PullForRequest, &sync)),
        sessions(core, std::bind_front(&State::StartWrite, this),
                 std::bind_front(&Sync::PullForRequest, &sync)),
        removals(core, reads, writes, std::bind_front(&State::Execute, this),
                 std::bind_front(&Sync::PullForRequest, &sync),
                 std::bind_front(&Sync::Backlog, &sync)),
        lists(core),
        forwards(core, stop_notices,
                 [this](ClientRequest request, PartitionId partition, Now now) {
                   Coordinate(std::move(request), partition, now);
                 }),
        ranges(core, sources,
               [this](PartitionId partition) {
                 return sync.SaidByOwners(partition);
               }),
        range_source(core, sync),
        diary(core, ranges),
        sync(
            core, sources,
            [this](const std::vector<NodeId>& candidates, PartitionId partition,
                   Now now) {
              if (ranges.HasRoom()) {
                ranges.Start(candidates, partition, now);
              } else {
                wait_for_room.insert({partition, candidates.front()});
              }
            },
            [this](NodeId peer, PartitionId partition, Now now) {
              ranges.Unite(peer, partition, now);
            }),
        filling(core, sync),
        hints(core, sync),
        scrub(core),
        lost_tables(core, index_rebuild),
        reaper(core, std::bind_front(&State::AskWhenExpires, this),
               std::bind_front(&State::RemoveExpired, this),
               std::bind_front(&Sync::Backlog, &sync),
               [this](PartitionId partition) {
                 return conditions.FindPendingObjects(partition);
               }),
        retirer(core),
        follows(core,
                [this](NodeId peer, PartitionId partition) {
                  sync.PullFrom(peer, partition);
                }),
        commands(core, writes, std::bind_front(&Sync::PullForRequest, &sync)),
        conditions({core, commands.homes(), writes, commands.runner(),
                    std::bind_front(&State::ApplyDecided, this)},
                   forwards, std::bind_front(&State::CatchUp, this)),
        abridger(core, [this](NodeId peer, PartitionId partition) {
          sync.TellAgain(peer, partition);
        }) {}

  absl::Status LoadClock();
  void SaveClock();

  // --- Requests ---
  // Here, or at an owner.
  void Coordinate(ClientRequest&& request, PartitionId partition, Now now);
  // The steps of a request that stays here.
  void CatchUp(ClientRequest&& request, PartitionId partition, Now now) {
    if (!removals.Hold(request, partition, now))
      Execute(std::move(request), partition, now);
  }
  void Execute(ClientRequest&& request, PartitionId partition, Now now);
  void StartWrite(SessionWait::Write write, Now now);
  absl::Status CheckSession(const std::optional<SessionToken>& session,
                            PartitionId partition) const;

  // --- Messages ---
  void OnMessage(NodeId from, Message&& message, Now now,
                 absl::Duration waited = absl::ZeroDuration());
  void OnPresenceQuery(NodeId from, PartitionId partition, PresenceQuery query,
                       Now now);
  void OnRangeAnswer(NodeId from, PartitionId partition, RangeAnswer& answer,
                     Now now);
  void RefuseMisplaced(NodeId from, RangeAnswer& answer);
  void OnForward(NodeId from, PartitionId partition, Forward forward, Now now,
                 absl::Duration waited);
  void OnReplicate(NodeId from, PartitionId partition,
                   const Replicate& replicate, Now now);
  void OnSyncDeltas(NodeId from, PartitionId partition, const SyncDeltas& chunk,
                    Now now);
  absl::StatusOr<ApplyOutcome> Apply(PartitionId partition,
                                     const crdt::Delta& delta,
                                     absl::string_view encoded, Now now);

  // A delta of a confirmed intent.
  absl::StatusOr<ApplyOutcome> ApplyDecided(PartitionId partition,
                                            const crdt::Delta& delta,
                                            absl::string_view encoded) {
    return Apply(partition, delta, encoded, core.time);
  }

  // --- What has expired (reaper.h) ---
  void AskWhenExpires(RequestId id, PartitionId partition,
                      const crdt::ObjectId& object, Now now);
  void RemoveExpired(RequestId id, PartitionId partition,
                     crdt::Operation removal, Now now);

  // Begins what found no room, when there is some.
  void StartRangesThatWait(Now now);

  // What nobody waits for, once in sync_period_min.
  void Maintain(Now now);
  size_t RequestsInFlight() const;

  // --- The turn ---
  void OnTurnCommitted(bool synced, Now now);
  void DeliverInternalReplies();
  void FailTurn(const absl::Status& why);
  // Of a failed turn's output: what is true without its commit stays, what
  // somebody waits for becomes an error, the rest is lost.
  void Salvage(Output turn, const ShardPart::FailedTurn& why);

  void ServeFollowers(Now now);
  // When the background fsync is to begin.
  absl::Duration FsyncDeadline() const;
  void AskForFsync();

  ShardCore core;
  Sealer sealer;
  DeferredAcks acks{core};
  StopNotices stop_notices{core};
  WriteCoordinator writes;
  ReadCoordinator reads;
  SessionWait sessions;
  RemovalWait removals;
  ListCoordinator lists;
  Forwarder forwards;
  SourceChoice sources{core};
  RangeSync ranges;
  RangeSource range_source;
  RepairDiary diary;
  Sync sync;
  Filling filling;
  Hints hints;
  Scrub scrub;
  IndexRebuild index_rebuild{core};
  IndexBuilder index_builder{core};
  LostTables lost_tables;
  Reaper reaper;
  Retirer retirer;
  Follows follows;
  CommandRouter commands;
  ConditionalWrites conditions;
  Abridger abridger;
  PrefetchPlanner prefetch{core};
  LogTruncator truncator{core, sync};
  Folder folder{core, sync};
  // In the order in which they hear of events. By a new placement the first
  // says what this node's word is worth, and the second forgets what peers have
  // said, before anybody asks. What `reaper` begins `writes` does not go on
  // with in the same turn.
  const std::array<ShardPart*, 29> parts = {&filling,
                                            &sync,
                                            &writes,
                                            &sessions,
                                            &reads,
                                            &forwards,
                                            &lists,
                                            &hints,
                                            &lost_tables,
                                            &scrub,
                                            &ranges,
                                            &range_source,
                                            &reaper,
                                            &retirer,
                                            &diary,
                                            &follows,
                                            &abridger,
                                            &sealer,
                                            &commands.homes().doubts(),
                                            &commands.homes(),
                                            &commands.runner(),
                                            &commands,
                                            &removals,
                                            &acks,
                                            &index_rebuild,
                                            &folder,
                                            &index_builder,
                                            &conditions,
                                            &stop_notices};

  // Partitions to be brought up to date by ranges, and by whom, while as many
  // are as may be at once.
  std::set<std::pair<PartitionId, NodeId>> wait_for_room;

  std::optional<NodeId> misplaced_from;  // logged last
  crdt::Timestamp clock_saved;
  // Commits since the last fsync (began), and when the next one is due.
  bool unsynced = false;
  absl::Duration next_fsync = absl::InfiniteDuration();
  // The driver's fsync: to be asked for at the end of this turn; running.
  bool fsync_due = false;
  bool fsync_running = false;
  absl::Duration next_maintenance;
  // Deltas of others that this turn applied: refused if the commit fails.
  struct Applied {
    NodeId from{};
    PartitionId partition{};
    crdt::DotRun events;
    std::vector<crdt::ObservedToken> conflicts;  // as in Ack
  };
  std::vector<Applied> applied_in_turn;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SHARD_SHARD_STATE_H_
