#include "replica/shard/shard.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/type.h"
#include "replica/conditions/member_guard.h"
#include "replica/dispatch.h"
#include "replica/hash.h"
#include "replica/partition/object_rows.h"
#include "replica/protocol/message.h"
#include "replica/repair/misplaced.h"
#include "replica/repair/reused_numbers.h"
#include "replica/request.h"
#include "replica/requests/bucket_defaults.h"
#include "replica/requests/conflicts.h"
#include "replica/requests/digest_read.h"
#include "replica/requests/redis_buckets.h"
#include "replica/requests/relay.h"
#include "replica/requests/request_checks.h"
#include "replica/requests/write_intake.h"
#include "replica/retry_after.h"
#include "replica/shard/shard_state.h"
#include "replica/store/keys.h"
#include "replica/store/removals.h"

namespace dovetail::replica {
namespace {

// Nothing is begun for a client that has given up.
absl::Status Deduct(absl::Duration waited, RequestOptions& options) {
  if (waited >= options.timeout) {
    return absl::DeadlineExceededError(absl::StrCat(
        "overloaded: the request waited ", absl::FormatDuration(waited),
        " in the queue, longer than its timeout of ",
        absl::FormatDuration(options.timeout), "; nothing was done"));
  }
  options.timeout -= waited;
  return absl::OkStatus();
}

}  // namespace

Shard::Shard(const ShardOptions& options, const Placement& placement,
             const Identity& identity, Storage& storage)
    : state_(std::make_unique<State>(options, placement, identity, storage)) {
  DOVETAIL_CHECK(identity.shard < identity.shards);
  const crdt::ActorId actor = DOVETAIL_MUTANT("actor: kept over restarts")
                                  ? crdt::ActorId{Index(identity.self) + 1}
                                  : identity.actor;
  for (uint32_t p = identity.shard; p < placement.partitions();
       p += identity.shards) {
    state_->core.partitions.push_back(std::make_unique<Partition>(
        PartitionId{static_cast<uint16_t>(p)}, placement.partitions(), actor,
        options, state_->core.rows, storage, state_->core.superseded_bytes));
    state_->core.partitions.back()->WriteJournalTo(state_->core.journal);
  }
}

Shard::~Shard() = default;

absl::Status Shard::Open(Now now) {
  for (const auto& partition : state_->core.partitions) {
    const absl::Status loaded = partition->Load();
    if (absl::IsDataLoss(loaded)) {
      return absl::DataLossError(
          absl::StrCat("partition ", Index(partition->id()),
                       " cannot be loaded: ", loaded.message(),
                       "; replace this node's data, as after a disk failure"));
    }
    DOVETAIL_RETURN_IF_ERROR(loaded);
  }
  DOVETAIL_RETURN_IF_ERROR(state_->LoadClock());
  DOVETAIL_RETURN_IF_ERROR(state_->commands.homes().Open());
  DOVETAIL_RETURN_IF_ERROR(state_->scrub.Open());
  DOVETAIL_RETURN_IF_ERROR(state_->index_rebuild.Open());
  state_->index_builder.Open();
  // What was recovered may sit in the operating system's cache alone.
  state_->unsynced = true;
  state_->next_fsync = now.steady + state_->core.options.fsync_period;
  state_->next_maintenance = now.steady + state_->core.options.sync_period_min;
  state_->sync.Open(now);
  state_->core.SetTime(now);
  state_->core.opened = now.steady;
  state_->core.disk.Refresh(now.steady);
  state_->filling.Open();
  for (const auto& partition : state_->core.partitions)
    state_->core.quorum.Publish(partition->id(), /*committed=*/true);
  return absl::OkStatus();
}

void Shard::HandleRequest(ClientRequest request, Now now,
                          absl::Duration waited) {
  State& s = *state_;
  s.core.SetTime(now);
  RequestOptions& options = request.options;
  if (absl::Status valid = CheckRequest(s.core.flags, request); !valid.ok()) {
    return s.core.Reply(request.id, std::move(valid));
  }
  if (absl::Status fits = ApplyBucketDefaults(s.core, request); !fits.ok()) {
    return s.core.Reply(request.id, std::move(fits));
  }
  ApplyLocalDefaults(s.core.options, options);
  if (options.timeout <= absl::ZeroDuration()) {
    options.timeout = s.core.options.request_timeout_default;
  }
  options.timeout = std::min({options.timeout, options.timeout_max,
                              s.core.options.request_timeout_max});
  if (absl::Status left = Deduct(waited, options); !left.ok()) {
    return s.core.Reply(request.id, std::move(left));
  }
  if (DOVETAIL_BUGGIFY("request: almost no time")) {
    options.timeout = std::min(options.timeout, absl::Milliseconds(1));
  }
  if (s.RequestsInFlight() >= s.core.options.requests_in_flight_max ||
      DOVETAIL_BUGGIFY("request: refused as if overloaded")) {
    DOVETAIL_MARK("request: overloaded");
    return s.core.Reply(
        request.id,
        WithRetryAfter(
            absl::ResourceExhaustedError(absl::StrCat(
                "overloaded: ", s.core.options.requests_in_flight_max,
                " requests in flight (requests_in_flight_max); "
                "try again shortly")),
            s.core.options.retry_after_in_flight));
  }
  if (auto* write = std::get_if<WriteRequest>(&request.body)) {
    absl::StatusOr<PartitionId> partition = PartitionOfWrite(s.core, *write);
    if (!partition.ok()) return s.core.Reply(request.id, partition.status());
    if (absl::Status fits = FitGuards(s.core.flags.features, *write);
        !fits.ok())
      return s.core.Reply(request.id, std::move(fits));
    DeleteIfExpiryHasPassed(s.core, *write);
    SetTimesOfExpiry(s.core, *write);
    s.Coordinate(std::move(request), *partition, now);
  } else if (auto* read = std::get_if<ReadRequest>(&request.body)) {
    if (absl::Status valid = crdt::Validate(read->spec); !valid.ok()) {
      return s.core.Reply(request.id, std::move(valid));
    }
    const PartitionId partition =
        s.core.PartitionOf(read->spec.object.bucket, read->spec.object.key);
    if (!s.core.Owns(partition)) {
      return s.core.Reply(request.id, KeyHasMoved(read->spec.object.bucket));
    }
    s.Coordinate(std::move(request), partition, now);
  } else {
    auto& list = std::get<ListRequest>(request.body);
    for (const SessionToken& token : list.session) {
      absl::Status fits =
          token.CheckFits(token.partition, s.core.placement.partitions());
      if (!fits.ok()) return s.core.Reply(request.id, std::move(fits));
    }
    s.lists.Start(request.id, options, std::move(list), now);
  }
}

void Shard::HandleFollow(FollowRequest request, Now now) {
  state_->core.SetTime(now);
  state_->follows.Start(std::move(request));
}

void Shard::HandleCommands(CommandRequest request, Now now,
                           absl::Duration waited) {
  state_->core.SetTime(now);
  state_->commands.Start(std::move(request), waited);
}

size_t Shard::State::RequestsInFlight() const {
  size_t requests = 0;
  for (const ShardPart* part : parts) requests += part->in_flight();
  return requests;
}

void Shard::State::Coordinate(ClientRequest&& request, PartitionId partition,
                              Now now) {
  const absl::Status fits = std::visit(
      [&](const auto& body) {
        using Body = std::decay_t<decltype(body)>;
        if constexpr (std::is_same_v<Body, ListRequest>) {
          return absl::OkStatus();
        } else {
          return CheckSession(body.session, partition);
        }
      },
      request.body);
  if (!fits.ok()) return core.Reply(request.id, fits);
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  if (write != nullptr && write->IsConditional())
    return conditions.Start(std::move(request), partition);
  if (!forwards.Start(request, partition, now))
    CatchUp(std::move(request), partition, now);
}

void Shard::State::StartWrite(SessionWait::Write write, Now now) {
  const absl::Status fits =
      CheckNewRemovals(*core.buckets, core.Get(write.partition), write.request);
  if (!fits.ok()) return core.Reply(write.id, fits);
  if (write.request.IsConditional()) {
    return conditions.Enqueue(
        {write.id, write.options, std::move(write.request)}, write.partition);
  }
  writes.Start(write.id, write.options, write.partition,
               std::move(write.request), now);
}

void Shard::State::Execute(ClientRequest&& request, PartitionId partition,
                           Now now) {
  if (auto* write = std::get_if<WriteRequest>(&request.body)) {
    const bool once = write->id.has_value();
    sessions.Start({request.id, request.options, partition, std::move(*write)},
                   now);
    // Its events may be older than this request: what a session has seen.
    if (once) sessions.OnApplied(partition, now);
  } else {
    reads.Start(request.id, request.options, partition,
                std::get<ReadRequest>(std::move(request.body)), now);
  }
}

absl::Status Shard::State::CheckSession(
    const std::optional<SessionToken>& session, PartitionId partition) const {
  if (!session) return absl::OkStatus();
  return session->CheckFits(partition, core.placement.partitions());
}

void Shard::HandleMessage(NodeId from, Message message, Now now,
                          absl::Duration waited) {
  // A peer with another idea of the cluster: nothing here can answer it.
  if (!state_->core.Owns(message.partition)) return;
  state_->core.SetTime(now);
  if (!state_->abridger.Expand(from, message)) return;
  state_->OnMessage(from, std::move(message), now, waited);
}

void Shard::State::OnMessage(NodeId from, Message&& message, Now now,
                             absl::Duration waited) {
  const PartitionId partition = message.partition;
  DispatchOn(
      message.body,
      [&](const Replicate& m) { OnReplicate(from, partition, m, now); },
      [&](const Ack& m) { writes.OnAck(from, partition, m); },
      [&](const Refuse& m) { writes.OnRefuse(from, partition, m); },
      [&](const Summary& m) {
        folder.OnPeerHas(from, partition, m.applied);
        sealer.OnSummary(from, partition, m);
        commands.homes().OnSummary(from, partition, m);
        sync.OnSummary(from, partition, m, now);
        filling.OnWord(partition);
        if (!m.seals.empty() || HasFolds(m.applied))
          sessions.OnApplied(partition, now);
      },
      [&](const SyncDeltas& m) { OnSyncDeltas(from, partition, m, now); },
      [&](const ReadQuery& m) { reads.OnQuery(from, partition, m); },
      [&](ReadAnswer& m) {
        const bool may_write = !m.same || reads.MayEndOnDisk(m.ticket);
        if (!m.context.applied.empty())
          folder.Fetch(from, partition, m.context.applied);
        reads.OnAnswer(from, partition, std::move(m));
        if (may_write) removals.Proceed(now);
      },
      [&](const ListQuery& m) { lists.OnQuery(from, partition, m); },
      [&](ListAnswer& m) { lists.OnAnswer(from, std::move(m), now); },
      [&](PresenceQuery& m) {
        OnPresenceQuery(from, partition, std::move(m), now);
      },
      [&](const CoverQuery& m) { sessions.OnCoverQuery(from, partition, m); },
      [&](const CoverAnswer& m) { lists.OnCoverAnswer(from, m, now); },
      [&](Forward& m) {
        m.options.client = message.client;
        OnForward(from, partition, std::move(m), now, waited);
      },
      [&](Forwarded& m) {
        forwards.OnForwarded(from, partition, std::move(m));
      },
      [&](RangeQuery& m) {
        range_source.OnQuery(from, partition, std::move(m), now);
      },
      [&](RangeAnswer& m) { OnRangeAnswer(from, partition, m, now); },
      [&](const FoldMessage& m) { folder.OnMessage(from, partition, m); },
      [&](const RollQuestion& m) { retirer.OnQuestion(from, partition, m); },
      [&](const RollAnswer& m) { retirer.OnAnswer(from, partition, m, now); },
      [&](const FollowQuery& m) { follows.OnQuery(from, partition, m); },
      [&](FollowQueryAnswer& m) { follows.OnAnswer(from, std::move(m)); },
      [&](const BaseUnknown& m) { abridger.OnBaseUnknown(from, partition, m); },
      [&](const CommandMessage& m) {
        commands.OnMessage(from, partition, m, message.client, waited);
      },
      [&](const StopNotice& m) { stop_notices.OnNotice(from, partition, m); },
      [&](const PresenceAnswer& m) { lists.OnPresence(m); });
}

void Shard::State::OnRangeAnswer(NodeId from, PartitionId partition,
                                 RangeAnswer& answer, Now now) {
  if (!core.RoomOnDisk(SpaceUse::kRepair).ok() ||
      !folder.Fetch(from, partition, answer.context.applied) ||
      !folder.Fetch(from, partition, answer.ahead))
    return;  // as if it were lost
  if (IsMisplaced(core, from, partition, answer)) RefuseMisplaced(from, answer);
  ranges.OnAnswer(from, partition, std::move(answer), now);
  filling.OnWord(partition);
  sessions.OnApplied(partition, now);
}

void Shard::State::RefuseMisplaced(NodeId from, RangeAnswer& answer) {
  answer.status = absl::FailedPreconditionError(
      absl::StrCat("refused rows from ", core.placement.NameOf(from),
                   " that belong to another partition: Redis is enabled in "
                   "only one of this cluster and the restored backup"));
  if (std::exchange(misplaced_from, from) == from) return;
  core.output.notices.emplace_back(answer.status.message());
}

void Shard::State::OnForward(NodeId from, PartitionId partition,
                             Forward forward, Now now, absl::Duration waited) {
  absl::StatusOr<PartitionId> its = partition;
  if (const auto* write = std::get_if<WriteRequest>(&forward.body)) {
    its = PartitionOfWrite(core, *write);
  } else {
    const auto& read = std::get<ReadRequest>(forward.body);
    absl::Status valid = crdt::Validate(read.spec);
    if (valid.ok()) {
      its = core.PartitionOf(read.spec.object.bucket, read.spec.object.key);
    } else {
      its = valid;
    }
  }
  if (its.ok() && *its != partition) {
    its = absl::InvalidArgumentError(
        "the request refers to an object in another partition");
  }
  std::optional<ClientRequest> request =
      forwards.OnForward(from, partition, std::move(forward));
  if (!request) return;
  if (!its.ok()) return core.Reply(request->id, its.status());
  if (DOVETAIL_BUGGIFY("forward: as if it had waited too long")) {
    waited = request->options.timeout;
  }
  if (absl::Status left = Deduct(waited, request->options); !left.ok()) {
    return core.Reply(request->id, std::move(left));
  }
  if (auto* write = std::get_if<WriteRequest>(&request->body)) {
    SetTimesOfExpiry(core, *write);
  }
  Coordinate(*std::move(request), partition, now);
}

void Shard::State::OnPresenceQuery(NodeId from, PartitionId partition,
                                   PresenceQuery query, Now now) {
  if (query.required == 0) {  // of another shard of this node
    if (from == core.identity.self) scrub.LookAtEntry(query.object);
    return;
  }
  ReadRequest read;
  read.spec.object = std::move(query.object);
  read.spec.limit = 1;
  absl::Status refused = crdt::Validate(read.spec);
  if (refused.ok() && core.PartitionOf(read.spec.object.bucket,
                                       read.spec.object.key) != partition) {
    refused = absl::InvalidArgumentError(
        "the query refers to an object in another partition");
  }
  refused.Update(CheckSession(query.session, partition));
  read.session = std::move(query.session);
  if (reads.in_flight() >= core.options.requests_in_flight_max) {
    refused = absl::UnavailableError(absl::StrCat(
        "overloaded: ", reads.in_flight(), " reads in flight; try again"));
  }
  if (!refused.ok()) {
    return core.Send(
        from, PartitionId{0},
        PresenceAnswer{query.ticket, query.place, std::move(refused), false});
  }
  RequestOptions options;
  options.read = !query.majority ? Level::Count(query.required)
                 : query.local   ? Level::LocalQuorum()
                                 : Level::Quorum();
  // A listing speaks of owners: a stand-in might know nothing of what the page
  // of an owner has shown.
  options.quorums = Quorums::kStrict;
  options.timeout = std::min(query.timeout, core.options.request_timeout_max);
  reads.Start(ReadCoordinator::ForListing{from, query.ticket, query.place},
              options, partition, std::move(read), now);
}

absl::StatusOr<ApplyOutcome> Shard::State::Apply(PartitionId partition,
                                                 const crdt::Delta& delta,
                                                 absl::string_view encoded,
                                                 Now now) {
  absl::StatusOr<ApplyOutcome> outcome =
      core.Get(partition).Apply(delta, encoded);
  if (!outcome.ok()) {
    if (absl::IsDataLoss(outcome.status())) ++core.stats.corruptions;
    return outcome;
  }
  if (*outcome == ApplyOutcome::kDuplicate) {
    DOVETAIL_MARK("apply: a duplicate");
    ++core.stats.deltas_duplicate;
    return outcome;
  }
  ++core.stats.deltas_applied;
  core.touched.push_back(partition);
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    core.ReceiveStamps(leaf.store, now);
  }
  return outcome;
}

void Shard::State::OnReplicate(NodeId from, PartitionId partition,
                               const Replicate& replicate, Now now) {
  absl::StatusOr<crdt::Delta> delta = crdt::Delta::Decode(replicate.delta);
  if (!delta.ok()) {
    // It cannot even be named in an answer; the sender's summary finds it.
    ++core.stats.corruptions;
    return;
  }
  if (replicate.coordinator && core.peers.IsUp(*replicate.coordinator))
    from = *replicate.coordinator;
  absl::Status room = DOVETAIL_BUGGIFY("replicate: refused")
                          ? absl::ResourceExhaustedError("as if full")
                          : absl::OkStatus();
  if (core.disk.is_short()) room.Update(core.RoomOnDisk(SpaceUseOf(*delta)));
  if (room.ok()) room = core.RoomToStandIn(partition);
  absl::StatusOr<ApplyOutcome> outcome =
      room.ok() ? Apply(partition, *delta, replicate.delta, now) : room;
  absl::StatusOr<Conflicts> conflicts = Conflicts();
  if (!outcome.ok()) {
    conflicts = outcome.status();
  } else if (replicate.wants_conflicts) {
    conflicts = FindConflicts(core.Get(partition), *delta, *outcome);
  }
  if (!conflicts.ok()) {
    DOVETAIL_MARK("replicate: refused");
    if (DOVETAIL_MUTANT("ack: also of what cannot be applied")) {
      return core.Send(
          from, partition,
          Ack{delta->events, replicate.sync, core.quorum.AnswerStamp()});
    }
    return core.Send(from, partition,
                     Refuse{delta->events, conflicts.status()});
  }
  RelayDelta(core, from, partition, replicate);
  const bool deferred = replicate.sync &&
                        !DOVETAIL_MUTANT("ack: synced without an fsync") &&
                        acks.Defer(from, partition, delta->events, *conflicts);
  if (!replicate.sync && DOVETAIL_BUGGIFY("replicate: fsynced unasked"))
    core.turn_synced = true;
  applied_in_turn.push_back({from, partition, delta->events, *conflicts});
  if (!deferred) {
    core.Send(from, partition,
              Ack{delta->events, replicate.sync, core.quorum.AnswerStamp(),
                  *conflicts});
  }
  sessions.OnApplied(partition, now);
  removals.OnApplied(partition, now);
}

void Shard::State::OnSyncDeltas(NodeId from, PartitionId partition,
                                const SyncDeltas& chunk, Now now) {
  if (!core.RoomOnDisk(SpaceUse::kRemoval).ok()) return;  // as if it were lost
  const bool only_removals = !core.RoomOnDisk(SpaceUse::kRepair).ok();
  bool progress = false;
  crdt::EventSet unlogged = chunk.unlogged;
  for (const std::string& encoded : chunk.deltas) {
    absl::StatusOr<crdt::Delta> delta = crdt::Delta::Decode(encoded);
    if (!delta.ok()) {
      ++core.stats.corruptions;
      continue;
    }
    if (only_removals && SpaceUseOf(*delta) != SpaceUse::kRemoval) continue;
    // Its values may have been deleted since: hash-tree repair finds out.
    if (IsMisplaced(core, from, partition, *delta)) {
      unlogged.InsertRun(delta->events);
      continue;
    }
    absl::StatusOr<ApplyOutcome> outcome =
        Apply(partition, *delta, encoded, now);
    progress |= outcome.ok() && *outcome == ApplyOutcome::kApplied;
    DOVETAIL_MARK_IF("sync: a delta that cannot be applied", !outcome.ok());
    if (absl::IsInvalidArgument(outcome.status())) {
      for (const crdt::Delta& blank :
           BlanksFor(*delta, core.Get(partition).applied())) {
        progress |= Apply(partition, blank, blank.Encode(), now).ok();
      }
    }
    if (DOVETAIL_BUGGIFY("sync: the rest of a chunk is lost")) break;
  }
  if (progress && core.quorum.StandingOf(partition) != Standing::kComplete)
    ++core.stats.bootstrap_steps;
  // Without progress asking for more would only repeat this chunk; the next
  // round starts afresh.
  DOVETAIL_MARK_IF("sync: a chunk without progress", chunk.more && !progress);
  const bool more =
      chunk.more && progress && !DOVETAIL_BUGGIFY("sync: asks for no more");
  sync.OnChunkApplied(from, partition, progress, more, now);
  folder.OnPeerHas(from, partition, unlogged);
  sync.OnUnlogged(from, partition, unlogged, now);
  filling.OnWord(partition);
  sessions.OnApplied(partition, now);
  removals.OnApplied(partition, now);
}

void Shard::HandlePeerUp(NodeId peer, Now now, crdt::ActorId incarnation) {
  state_->core.SetTime(now);
  state_->core.peers.OnUp(peer, incarnation);
  for (ShardPart* part : state_->parts) part->OnPeerUp(peer, now);
}

void Shard::HandlePeerDown(NodeId peer, Now now) {
  state_->core.SetTime(now);
  state_->core.peers.OnDown(peer);
  for (ShardPart* part : state_->parts) part->OnPeerDown(peer, now);
}

void Shard::HandleRoundTrip(NodeId peer, absl::Duration time) {
  state_->core.peers.times().SetRoundTrip(peer, time);
}

void Shard::HandlePlacement(Placement placement, Now now) {
  DOVETAIL_CHECK(placement.partitions() == state_->core.placement.partitions());
  state_->core.SetTime(now);
  const RingStamp ring = state_->core.placement.ring();
  state_->filling.BeforePlacement(placement);
  state_->core.placement = std::move(placement);
  for (ShardPart* part : state_->parts) part->OnPlacement(now);
  for (const auto& partition : state_->core.partitions) {
    if (state_->core.placement.ListsCompleteness())
      state_->core.quorum.Publish(partition->id(),
                                  /*committed=*/!state_->core.rows.dirty() &&
                                      !partition->tenure_unwritten());
  }
  // Two rings of one epoch are two.
  if (state_->core.placement.ring() == ring) return;
  for (ShardPart* part : state_->parts) part->OnRing(now);
}

void Shard::HandleBuckets(std::shared_ptr<const BucketDefaults> buckets) {
  state_->core.buckets = std::move(buckets);
}

void Shard::HandleIndexes(std::vector<IndexDefinition> indexes, Now now) {
  state_->core.SetTime(now);
  state_->core.indexes = std::move(indexes);
  state_->index_builder.Define();
}

void Shard::HandleFullPeers(std::map<NodeId, SpaceUse> peers) {
  state_->core.disk.SetFullPeers(std::move(peers));
}

void Shard::SetBackgroundReads(bool enabled) {
  state_->core.background_reads = enabled;
}

void Shard::HandleReadDone(const ReadCompletion& completion, Now now) {
  state_->core.SetTime(now);
  completion(now);
}

bool Shard::LeaveHomes() {
  const bool is_quiet = state_->conditions.IsQuiet();
  const bool peers_are_done =
      DOVETAIL_MUTANT("stop: forwarded writes are left in doubt") ||
      (state_->stop_notices.Announce() && !state_->forwards.serves_peers());
  return state_->commands.Leave() && is_quiet && peers_are_done;
}

void Shard::HandleFlags(const ClusterFlags& flags) {
  state_->core.flags = flags;
}

void Shard::SetRestoring(bool restoring) {
  for (const auto& partition : state_->core.partitions)
    partition->SetRestoring(restoring);
}

void Shard::StartSync(NodeId peer, Now now) {
  state_->core.SetTime(now);
  state_->sync.Start(peer);
}

void Shard::StartRanges(NodeId source, Now now,
                        const std::optional<std::string>& until) {
  for (const auto& partition : state_->core.partitions) {
    if (state_->core.IsOwner(partition->id()) &&
        state_->core.placement.Owns(source, partition->id())) {
      state_->ranges.Start({source}, partition->id(), now, until);
    }
  }
}

namespace {

bool IsInCache(const ShardCore& core, const crdt::ObjectId& object) {
  // For most buckets the partition makes no difference to the key.
  const PartitionId partition =
      IsRedisBucket(object.bucket) ? core.PartitionOf(object.bucket, object.key)
                                   : PartitionId{0};
  return IsWholeInCache(core.rows, core.KeyOf(partition, object));
}

}  // namespace

// --- Inputs that need only memory ---
// A driver may pass these in on a thread that must never wait for the disk.

bool Shard::IsQuick(const ClientRequest& request) const {
  const auto* read = std::get_if<ReadRequest>(&request.body);
  // With a session it may make a seal.
  return read != nullptr && !read->session &&
         IsInCache(state_->core, read->spec.object);
}

bool Shard::IsQuick(const Message& message) const {
  const auto& body = message.body;
  // The last one of a synced write may have this node fsync, and conflicts make
  // it write again.
  if (const auto* ack = std::get_if<Ack>(&body)) {
    return (!ack->synced || state_->acks.HasRoom()) && ack->conflicts.empty() &&
           !state_->writes.has_conflicts();
  }
  if (const auto* query = std::get_if<ReadQuery>(&body)) {
    const ShardCore& core = state_->core;
    // It is read in the partition that the peer names, right or wrong.
    return core.Owns(message.partition) &&
           (AgreesByDigest(core, message.partition, *query) ||
            IsWholeInCache(core.rows,
                           core.KeyOf(message.partition, query->spec.object)));
  }
  const auto* answer = std::get_if<ReadAnswer>(&body);
  if (answer == nullptr || !answer->same) return false;
  if (state_->reads.MayEndOnDisk(answer->ticket)) return false;
  const crdt::ObjectId* object = state_->reads.ObjectOf(answer->ticket);
  return object == nullptr || IsInCache(state_->core, *object);
}

bool Shard::EndsQuickly() const {
  const State& s = *state_;
  return !s.core.rows.dirty() && !s.core.turn_synced &&
         s.core.touched.empty() && s.core.to_self.empty() &&
         !s.follows.HasCallsInLine() && !s.commands.HasWork() &&
         !s.conditions.HasWork();
}

Prefetch Shard::PrefetchFor(const ClientRequest& request) {
  return state_->prefetch.Plan(request);
}

Prefetch Shard::PrefetchFor(const CommandRequest& request) {
  return state_->prefetch.Plan(request);
}

Prefetch Shard::PrefetchFor(const FollowRequest& request) {
  return state_->prefetch.Plan(request.ask);
}

Prefetch Shard::PrefetchFor(const Message& message) {
  return state_->prefetch.Plan(message);
}

}  // namespace dovetail::replica
