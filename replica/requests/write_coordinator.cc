#include "replica/requests/write_coordinator.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "replica/maybe.h"
#include "replica/requests/expiry_check.h"
#include "replica/requests/offline_write.h"
#include "replica/requests/removal_wait.h"
#include "replica/shard/request_owner.h"
#include "replica/store/removals.h"

namespace dovetail::replica {

absl::StatusOr<ReplicaSet> WriteCoordinator::Admit(
    const RequestOptions& options, PartitionId partition,
    const WriteRequest& request) const {
  absl::StatusOr<ReplicaSet> set =
      ReplicaSet::Resolve(core_, partition, options.write,
                          core_.options.write_default, options, "W");
  if (!set.ok()) return set;
  absl::Status possible = set->CheckReachable("; nothing was written");
  if (possible.ok() && DOVETAIL_BUGGIFY("write: refused as if out of reach")) {
    possible =
        absl::UnavailableError("as if out of reach; nothing was written");
  }
  if (possible.ok() && core_.disk.is_short())
    possible = core_.RoomOnDisk(SpaceUseOf(request.operations));
  if (possible.ok()) possible = core_.RoomToStandIn(partition);
  if (possible.ok() && !request.id)
    possible = decommission_.Admit(partition, request.operations);
  DOVETAIL_MARK_IF("write: too few owners reachable", !possible.ok());
  if (!possible.ok()) set = std::move(possible);
  return set;
}

WriteCoordinator::Jobs::iterator WriteCoordinator::NewJob(
    RequestId id, ReplicaSet set, const RequestOptions& options,
    PartitionId partition, const WriteRequest& request, Now now) {
  const auto [it, inserted] = jobs_.try_emplace(id, std::move(set));
  DOVETAIL_CHECK(inserted);
  Job& job = it->second;
  job.partition = partition;
  job.options = options;
  job.durability = options.durability.value_or(Durability::kWal);
  job.patience.deadline = now.steady + options.timeout;
  if (!request.session) return it;
  job.reply.session =
      SessionToken{core_.placement.partitions(), partition, {}, {}};
  // Beyond the allowed drift it moves no clock, as in Mint().
  if (!core_.clock.Receive(request.session->stamp, now.wall_ms))
    ++core_.stats.clock_refusals;
  return it;
}

void WriteCoordinator::Start(RequestId id, const RequestOptions& options,
                             PartitionId partition, WriteRequest request,
                             Now now) {
  absl::StatusOr<ReplicaSet> set = Admit(options, partition, request);
  if (!set.ok()) return core_.Reply(id, set.status());
  const auto it = NewJob(id, *std::move(set), options, partition, request, now);
  Job& job = it->second;
  job.Take(request);
  if (job.once && !job.is_upload &&
      NeedsCorrections(core_.Get(partition), *core_.buckets, job.operations))
    job.offline.emplace();
  Proceed(it, Mint(id, job, now));
}

void WriteCoordinator::Finish(RequestId id, const RequestOptions& options,
                              PartitionId partition,
                              const WriteRequest& request,
                              MutateOutcome outcome, Now now) {
  absl::StatusOr<ReplicaSet> set =
      ReplicaSet::Resolve(core_, partition, options.write,
                          core_.options.write_default, options, "W");
  if (!set.ok()) return core_.Reply(id, MarkMaybe(set.status()));
  const auto it = NewJob(id, *std::move(set), options, partition, request, now);
  ran_in_turn_.push_back({id, true});
  Proceed(it, Publish(id, it->second, std::move(outcome), now));
}

void WriteCoordinator::Proceed(Jobs::iterator job, bool waits) {
  if (!waits) return End(job);
  OnVerdict(job, job->second.tally.verdict(), absl::OkStatus());
}

absl::StatusOr<MutateOutcome> WriteCoordinator::Mutate(RequestId id, Job& job,
                                                       Now now) {
  Partition& partition = core_.Get(job.partition);
  ExpiryClock clock = core_.ExpiryClockOf(job.partition, job.expiry.now_ms);
  clock.Adopt(job.expiry);
  clock.expired_after = job.expired_after;
  clock.schemas = {clock.buckets, job.subject, job.search};
  if (job.once) {
    const auto stamp = [&](crdt::Timestamp) {
      if (!core_.clock.Receive(job.once->stamp, now.wall_ms)) {
        ++core_.stats.clock_refusals;
      }
      return job.once->stamp;
    };
    if (!job.offline) {
      return partition.MutateOnce(job.operations, *job.once, stamp, clock,
                                  job.author);
    }
    const Upload upload{job.operations, *job.once, *job.offline, !job.is_upload,
                        job.author};
    OfflineWrite write(core_, partition, clock, upload);
    absl::StatusOr<MutateOutcome> outcome = write.Run(stamp, job.lost_edits);
    job.corrections = write.corrections();
    core_.stats.operations_minted += job.corrections.size();
    core_.stats.deltas_applied += job.corrections.size();
    if (!outcome.ok() || !outcome->minted) SendCorrections(job);
    if (!job.corrections.empty() || MayHaveTakenEffect(outcome.status()))
      core_.touched.push_back(job.partition);
    job.reply.too_late = write.too_late();
    return outcome;
  }
  DOVETAIL_RETURN_IF_ERROR(PrepareExpiry(partition, id, job.operations, clock));
  return partition.Mutate(
      job.operations, job.resume_after,
      [&](crdt::Timestamp observed) {
        // Beyond the allowed drift `observed` stays behind on purpose: then
        // causality alone puts the new write above it.
        if (!core_.clock.Receive(observed, now.wall_ms)) {
          ++core_.stats.clock_refusals;
        }
        const bool ahead =
            DOVETAIL_BUGGIFY("clock: as far ahead as is allowed");
        return core_.clock.Next(now.wall_ms +
                                (ahead ? crdt::HybridClock::kDriftMaxMs : 0));
      },
      clock, job.author);
}

void WriteCoordinator::SendCorrections(const Job& job) {
  for (const std::string& delta : job.corrections) {
    for (const NodeId owner : job.set.other_owners())
      core_.Send(owner, job.partition, Replicate{delta, false});
  }
}

bool WriteCoordinator::Mint(RequestId id, Job& job, Now now) {
  const Ran ran{id, job.reply.deltas > 0};  // earlier parts have taken effect
  ran_in_turn_.push_back(ran);
  absl::StatusOr<MutateOutcome> outcome = Mutate(id, job, now);
  if (!outcome.ok()) {
    if (absl::IsDataLoss(outcome.status())) ++core_.stats.corruptions;
    core_.Reply(
        id, ran.Failed(QualifyPatchError(core_, job.partition, job.operations,
                                         outcome.status())));
    return false;
  }
  const crdt::DotRun events =
      outcome->minted ? outcome->minted->events : crdt::DotRun{};
  DOVETAIL_TELL("write: ran", static_cast<uint64_t>(id), Index(job.partition),
                crdt::ActorBits(events.actor), events.first, events.count,
                (outcome->duplicate ? 1u : 0u) + (outcome->more ? 2u : 0u) +
                    (outcome->resume_after.bytes().empty() ? 0u : 4u) +
                    (job.expiry.confirmed ? 8u : 0u));
  core_.stats.deltas_duplicate += outcome->duplicate ? 1 : 0;
  if (outcome->minted && !outcome->duplicate) {
    core_.touched.push_back(job.partition);
    ++core_.stats.operations_minted;
    ++core_.stats.deltas_applied;
  }
  return Publish(id, job, *std::move(outcome), now);
}

bool WriteCoordinator::Publish(RequestId id, Job& job, MutateOutcome outcome,
                               Now now) {
  job.reply.first_edit = outcome.first_edit;
  job.reply.lost_entries = std::move(outcome.lost_entries);
  if (job.reply.not_observed.empty())
    job.reply.not_observed = std::move(outcome.not_observed);
  job.more = outcome.more;
  job.resume_after = std::move(outcome.resume_after);
  job.expired_after = std::move(outcome.expired_after);
  if (job.reply.session) AddToSession(job, outcome.minted);
  DOVETAIL_MARK_IF("write: it changes nothing", !outcome.minted);
  if (!outcome.minted) {  // nothing to make durable, so nobody to wait for
    job.reply.receipt = core_.ReceiptOf(job.partition, {core_.identity.self},
                                        job.set.required(), job.durability);
    core_.Reply(id, job.reply);
    return false;
  }
  ++job.reply.deltas;
  const crdt::DotRun& events = outcome.minted->events;
  job.waiting_for = {events.actor, events.first};
  by_delta_.insert({{job.partition, job.waiting_for}, id});
  Spread(id, job, std::move(outcome.minted->delta), now);
  return true;
}

void WriteCoordinator::AddToSession(
    Job& job, const std::optional<MutateOutcome::Minted>& minted) {
  SessionToken& session = *job.reply.session;
  session.stamp = core_.clock.last();
  const std::vector<bool>& missed = job.reply.not_observed;
  if (!minted ||
      std::find(missed.begin(), missed.end(), true) != missed.end()) {
    // It says that something is not there, as this replica knows it.
    session.events.UnionWith(sealer_.Shorten(
        job.partition, core_.Get(job.partition).applied().compact()));
  }
  if (minted && !DOVETAIL_MUTANT("session: a write is not in its token")) {
    session.events.InsertRun(minted->events);
  }
}

void WriteCoordinator::Spread(RequestId id, Job& job, std::string delta,
                              Now now) {
  const bool sync = job.durability == Durability::kFsync;
  const NodeId self = core_.identity.self;
  job.tally = job.set.NewTally();
  if (DOVETAIL_MUTANT("write: one answer too few") && job.set.required() > 1) {
    job.tally = Tally(job.set.required() - 1);
  }
  job.tally.Ask(self, job.set.DemandOf(self));
  if (core_.Get(job.partition).applied().Covers(job.waiting_for)) {
    job.tally.AddSuccess(self);
  } else {
    DOVETAIL_MARK("write: given up here since it was made");
    ran_in_turn_.push_back({id, true});
    core_.Send(self, job.partition, Replicate{delta, sync});
  }
  job.delta = std::move(delta);
  job.patience.pause = job.set.HedgeWriteAfter(job.delta.size());
  job.relays = {};
  if (!core_.placement.one_region()) {
    // If the relay fails, there must be time left to do without it.
    const bool has_time =
        now.steady + 2 * job.patience.pause < job.patience.deadline;
    job.relays =
        Relays(core_, job.partition, job.set.other_owners(), [&](NodeId owner) {
          return has_time || job.set.DemandOf(owner) == Tally::kNoDemand;
        });
  }
  uint32_t sent = 0;
  for (NodeId owner : job.set.other_owners()) {
    job.tally.Ask(owner, job.set.DemandOf(owner));
    // It may be back in time for the delta; nobody waits for that.
    if (!core_.IsUp(owner)) job.tally.AddFailure(owner);
    if (sent + 1 >= job.set.required() &&
        DOVETAIL_BUGGIFY("write: to no more owners than W needs")) {
      continue;
    }
    if (!job.relays.IsTarget(owner)) SendDelta(job, owner);
    sent += core_.IsUp(owner) ? 1 : 0;
  }
  job.stand_ins_asked = 0;
  job.awaits_fence = false;
  // This node is one of them already if it owns nothing of the partition.
  const uint32_t stands_in = core_.IsOwner(job.partition) ? 0 : 1;
  for (uint32_t i = stands_in; i < job.set.missing_owners(); ++i) {
    DOVETAIL_MARK("write: a stand-in for an owner out of reach");
    AskStandIn(job);
  }
  if (!AwaitOwnFsync(job) && job.tally.verdict() != Verdict::kPending) return;
  job.stood_in = false;
  alarms_.Set(id, job.patience, now.steady + job.patience.pause);
}

bool WriteCoordinator::AwaitOwnFsync(const Job& job) {
  const crdt::Dot first = job.waiting_for;
  return job.durability == Durability::kFsync &&
         core_.Get(job.partition).applied().Covers(first) &&
         acks_.Defer(core_.identity.self, job.partition,
                     {first.actor, first.counter, 1});
}

void WriteCoordinator::AskStandIn(Job& job) {
  if (job.stand_ins_asked >= job.set.stand_ins().size()) return;
  const NodeId node = job.set.stand_ins()[job.stand_ins_asked++];
  job.tally.Ask(node, job.set.DemandOf(node));
  SendDelta(job, node);
}

void WriteCoordinator::SendDelta(const Job& job, NodeId node) {
  for (const std::string& delta : job.corrections)
    core_.Send(node, job.partition,
               Replicate{delta, false, job.relays.TargetsOf(node)});
  core_.Send(node, job.partition,
             Replicate{job.delta, job.durability == Durability::kFsync,
                       job.relays.TargetsOf(node)});
}

void WriteCoordinator::BypassRelay(Job& job, NodeId relay) {
  for (const NodeId target : job.relays.Bypass(relay)) {
    if (!job.tally.Answered(target)) SendDelta(job, target);
  }
}

bool WriteCoordinator::BypassRelays(Job& job) {
  const Relays relays = std::exchange(job.relays, {});
  bool any = false;
  for (const NodeId silent : job.tally.Silent()) {
    if (!relays.IsTarget(silent)) continue;
    DOVETAIL_MARK("write: a late relay is bypassed");
    SendDelta(job, silent);
    any = true;
  }
  return any;
}

void WriteCoordinator::AskStandInFor(NodeId absent, Job& job) {
  if (job.set.DemandOf(absent) != Tally::kNoDemand) AskStandIn(job);
}

void WriteCoordinator::GoOn(RequestId id, Job& job, Now now) {
  if (job.tally.verdict() == Verdict::kMet) {  // awaits the fence or an fsync
    alarms_.Set(id, job.patience, absl::InfiniteDuration());
    if (job.awaits_fence)
      OnVerdict(jobs_.find(id), Verdict::kMet, absl::OkStatus());
    return;
  }
  const bool is_link_busy =
      now.steady + 3 * job.patience.pause < job.patience.deadline &&
      remote_acks_.AllAckedSince(job.tally.Silent(),
                                 now.steady - job.patience.pause) &&
      ++job.waits <= AckFlow::kWaitsMax;
  if (is_link_busy || BypassRelays(job))
    return alarms_.Set(id, job.patience, now.steady + job.patience.pause);
  for (NodeId silent : job.tally.Silent()) {
    if (job.stood_in) {
      // Who has it already acknowledges it once more, and counts once.
      if (!core_.IsUp(silent)) continue;
      DOVETAIL_MARK("write: who is silent is sent it again");
      SendDelta(job, silent);
    } else if (core_.placement.Owns(silent, job.partition)) {
      DOVETAIL_MARK("write: a stand-in for an owner that is slow");
      AskStandIn(job);
    }
  }
  if (job.stood_in) job.patience.pause *= 2;
  job.stood_in = true;
  alarms_.Set(id, job.patience, now.steady + job.patience.pause);
}

std::vector<RequestId> WriteCoordinator::Waiting(
    PartitionId partition, const crdt::DotRun& events) const {
  const DeltaName name(partition, {events.actor, events.first});
  std::vector<RequestId> waiting;
  for (auto it = by_delta_.lower_bound({name, RequestId{}});
       it != by_delta_.end() && it->first == name; ++it) {
    waiting.push_back(it->second);
  }
  DOVETAIL_MARK_IF("once: two requests wait for one delta", waiting.size() > 1);
  return waiting;
}

void WriteCoordinator::OnAck(NodeId from, PartitionId partition,
                             const Ack& ack) {
  // It goes by a ring that this node has not heard of yet. Were its word
  // counted, those who must know of the write by that ring might not. The write
  // is sent again when the ring comes. Or it has not heard of this one: then
  // the write is sent again until it has.
  const bool ahead = IsNewerRing(ack.ring, core_.placement.ring());
  const bool counts = core_.placement.Counts(ack.ring);
  DOVETAIL_MARK_IF("write: acknowledged by a newer ring", ahead);
  DOVETAIL_MARK_IF("write: acknowledged by a ring that is void or long past",
                   !counts && !ahead);
  if (!counts &&
      !(ahead && DOVETAIL_MUTANT("moves: an ack by a newer ring counts")) &&
      !(!ahead && DOVETAIL_MUTANT("moves: an ack by a void ring counts"))) {
    return;
  }
  if (core_.IsRemote(from)) remote_acks_.OnAck(from, core_.steady);
  const std::vector<RequestId> waiting = Waiting(partition, ack.events);
  // Met long ago, or from before a restart.
  DOVETAIL_MARK_IF("write: nobody waits for this ack", waiting.empty());
  for (const RequestId id : waiting) {
    const auto job = jobs_.find(id);
    // A plain acknowledgement of a write that asked for stable storage proves
    // nothing; the synced one is still to come.
    if (job->second.durability == Durability::kFsync && !ack.synced) continue;
    Tally& tally = job->second.tally;
    if (!job->second.set.Ignores(ack.ring)) {
      OnVerdict(job, tally.AddSuccess(from), absl::OkStatus());
      continue;
    }
    const absl::Status disk =
        CheckDiskAdmitted(core_.placement, from, ack.ring);
    if (!disk.ok()) OnVerdict(job, tally.AddFailure(from), disk);
  }
}

void WriteCoordinator::OnRefuse(NodeId from, PartitionId partition,
                                const Refuse& refuse) {
  for (const RequestId id : Waiting(partition, refuse.events)) {
    const auto job = jobs_.find(id);
    DOVETAIL_MARK("write: refused by an owner");
    Tally& tally = job->second.tally;
    if (DOVETAIL_MUTANT("write: a refusal counts")) {
      OnVerdict(job, tally.AddSuccess(from), refuse.reason);
      continue;
    }
    tally.AddFailure(from);
    BypassRelay(job->second, from);
    AskStandInFor(from, job->second);
    OnVerdict(job, tally.verdict(), refuse.reason);
  }
}

void WriteCoordinator::OnPeerDown(NodeId peer, Now /*now*/) {
  remote_acks_.OnPeerDown(peer);
  std::vector<RequestId> concerned;
  for (const auto& [id, job] : jobs_) {
    // One whose next part is due has what it needs: it would go on twice.
    if (job.waiting_for.counter == 0) continue;
    if (job.tally.WasAsked(peer) && !job.tally.Answered(peer)) {
      concerned.push_back(id);
    }
  }
  for (RequestId id : concerned) {
    auto job = jobs_.find(id);
    DOVETAIL_MARK("write: an owner that was asked goes down");
    job->second.tally.AddFailure(peer);
    BypassRelay(job->second, peer);
    AskStandInFor(peer, job->second);
    OnVerdict(job, job->second.tally.verdict(),
              absl::UnavailableError(absl::StrCat(core_.placement.NameOf(peer),
                                                  " cannot be reached")));
  }
}

void WriteCoordinator::OnRing(Now now) {
  std::vector<RequestId> waiting;
  for (const auto& [id, job] : jobs_) {
    if (job.waiting_for.counter != 0 || job.set.fenced()) waiting.push_back(id);
  }
  for (const RequestId id : waiting) {
    Job& job = jobs_.at(id);
    if (!job.once &&
        decommission_.MayBeDropped(job.partition, job.operations)) {
      core_.Reply(id, MarkMaybe(absl::UnavailableError(
                          "this node has been removed from the cluster; the "
                          "write may still take effect")));
      End(jobs_.find(id));
      continue;
    }
    absl::StatusOr<ReplicaSet> set =
        ReplicaSet::Resolve(core_, job.partition, job.options.write,
                            core_.options.write_default, job.options, "W");
    if (!set.ok() && job.set.fenced())
      OnVerdict(jobs_.find(id), Verdict::kImpossible, set.status());
    if (!set.ok()) continue;  // it goes on with whom it has asked
    DOVETAIL_MARK("write: sent again by a newer ring");
    job.set = *std::move(set);
    if (job.waiting_for.counter == 0) continue;  // between two parts
    Spread(id, job, std::move(job.delta), now);
    OnVerdict(jobs_.find(id), job.tally.verdict(),
              absl::UnavailableError("too few owners can be reached"));
  }
}

void WriteCoordinator::OnVerdict(Jobs::iterator it, Verdict verdict,
                                 const absl::Status& refusal) {
  Job& job = it->second;
  const RequestId id = it->first;
  switch (verdict) {
    case Verdict::kPending:
      return;
    case Verdict::kMet:
      job.awaits_fence = job.set.AwaitsFence(job.tally.succeeded());
      if (job.awaits_fence)
        return alarms_.Set(id, job.patience,
                           core_.steady + absl::Milliseconds(20));
      if (AwaitOwnFsync(job)) return;
      if (job.more) {  // the next part waits for the next turn
        DOVETAIL_MARK("write: a clear goes on");
        by_delta_.erase({{job.partition, job.waiting_for}, id});
        job.waiting_for = {};
        to_continue_.push_back(id);
        alarms_.Set(id, job.patience, absl::InfiniteDuration());
        return;
      }
      job.reply.receipt = core_.ReceiptOf(job.partition, job.tally.succeeded(),
                                          job.set.required(), job.durability);
      core_.Reply(id, std::move(job.reply));
      End(it);
      return;
    case Verdict::kImpossible:
      DOVETAIL_MARK("write: W cannot be met any more");
      core_.Reply(id,
                  MarkMaybe(absl::UnavailableError(absl::StrCat(
                      "W=", job.set.required(),
                      " cannot be met: ", job.tally.succeeded().size(),
                      " acknowledged, and others failed: ", refusal.message(),
                      "; the write may still take effect"))));
      End(it);
      return;
  }
}

void WriteCoordinator::End(Jobs::iterator job) {
  by_delta_.erase(
      {{job->second.partition, job->second.waiting_for}, job->first});
  alarms_.Clear(job->first, job->second.patience);
  jobs_.erase(job);
}

// One part of one of them: a hundred clears at once would else make turns that
// everybody else waits for.
void WriteCoordinator::ContinueOne(Now now) {
  std::vector<RequestId> others;
  bool went_on = false;
  for (RequestId id : std::exchange(to_continue_, {})) {
    auto job = jobs_.find(id);
    DOVETAIL_MARK_IF("write: a clear whose turn failed", job == jobs_.end());
    if (job == jobs_.end()) continue;  // its turn failed
    if (went_on || DOVETAIL_BUGGIFY("write: the rest of a clear waits")) {
      others.push_back(id);
      continue;
    }
    went_on = true;
    // A Redis client has no timeout, and waits while there is progress.
    if (OwnerOf(id) == RequestOwner::kCommands) {
      Patience& patience = job->second.patience;
      alarms_.Clear(id, patience);
      patience.deadline = now.steady + job->second.options.timeout;
    }
    Proceed(job, Mint(id, job->second, now));
  }
  // Before the one that had its turn.
  to_continue_.insert(to_continue_.begin(), others.begin(), others.end());
}

// Of a clear in parts W was met for all of them but the last.
absl::Status WriteCoordinator::TooLate(const Job& job) {
  if (job.awaits_fence) {
    return absl::DeadlineExceededError(
        "timed out: too few previous owners are known to use the new ring; the "
        "write may still take effect");
  }
  const uint64_t parts =
      job.reply.deltas - (job.waiting_for.counter != 0 ? 1 : 0);
  if (parts > 0) {
    return absl::DeadlineExceededError(
        absl::StrCat("timed out partway through the removal: about ",
                     parts * crdt::kDotsPerClearDelta,
                     " values were removed and stay removed; send the same "
                     "request again to remove the rest"));
  }
  return absl::DeadlineExceededError(
      absl::StrCat("W=", job.set.required(),
                   " not met in time: ", job.tally.succeeded().size(),
                   " acknowledged; the write may still take effect"));
}

void WriteCoordinator::OnTimers(Now now) {
  ContinueOne(now);
  while (const auto id = alarms_.Take(now)) {
    const auto job = jobs_.find(*id);
    DOVETAIL_CHECK(job != jobs_.end());
    if (job->second.patience.deadline > now.steady) {
      GoOn(*id, job->second, now);
      continue;
    }
    DOVETAIL_MARK("write: its deadline passes");
    if (DOVETAIL_MUTANT("write: the deadline is success")) {
      job->second.more = false;
      OnVerdict(job, Verdict::kMet, absl::OkStatus());
      continue;
    }
    core_.Reply(job->first, TooLate(job->second));
    End(job);
  }
}

void WriteCoordinator::OnTurnFailed(const FailedTurn& why) {
  for (const Ran& ran : std::exchange(ran_in_turn_, {})) {
    auto job = jobs_.find(ran.id);
    if (job == jobs_.end()) continue;  // replied to: the turn's own affair
    DOVETAIL_MARK("write: its turn failed");
    core_.Reply(ran.id, ran.Failed(why.of_writes));
    End(job);
  }
}

absl::Status WriteCoordinator::Ran::Failed(const absl::Status& why) const {
  return sent_before ? MarkMaybe(why) : why;
}

std::optional<absl::Status> WriteCoordinator::FailureOf(
    RequestId id, const absl::Status& why) const {
  const auto ran = std::find_if(ran_in_turn_.begin(), ran_in_turn_.end(),
                                [&](const Ran& it) { return it.id == id; });
  if (ran == ran_in_turn_.end()) return std::nullopt;
  return ran->Failed(why);
}

}  // namespace dovetail::replica
