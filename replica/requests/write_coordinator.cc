#include "replica/requests/write_coordinator.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "replica/maybe.h"
#include "replica/requests/offline_write.h"
#include "replica/requests/read_first.h"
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
  job.durability =
      options.durability.value_or(core_.options.durability_default);
  if (DOVETAIL_MUTANT("durability: no write waits for an fsync"))
    job.durability = Durability::kWal;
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

bool WriteCoordinator::Mint(RequestId id, Job& job, Now now) {
  const Ran ran{id, job.reply.deltas > 0};  // earlier parts have taken effect
  ran_in_turn_.push_back(ran);
  absl::StatusOr<MutateOutcome> outcome = job.Mutate(core_, id, now);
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
                    (job.expiry.confirmed ? 8u : 0u) +
                    (job.is_rewrite ? 16u : 0u));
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
  job.reply.too_late = std::move(outcome.too_late);
  if (job.reply.not_observed.empty())
    job.reply.not_observed = std::move(outcome.not_observed);
  job.more = outcome.more;
  job.resume_after = std::move(outcome.resume_after);
  job.expired_after = std::move(outcome.expired_after);
  if (job.reply.session) AddToSession(job, outcome.minted);
  DOVETAIL_MARK_IF("write: it changes nothing", !outcome.minted);
  if (!outcome.minted) {
    ReplyUnchanged(id, job, now);
    return false;
  }
  job.NoteMinted(outcome.minted->events);
  by_delta_.insert({{job.partition, job.waiting_for()}, id});
  Spread(id, job, std::move(outcome.minted->delta), now);
  return true;
}

void WriteCoordinator::ReplyUnchanged(RequestId id, Job& job, Now now) {
  job.SetReceipt(core_, {core_.identity.self});
  // The earlier parts of a clear have met W.
  switch (job.reply.deltas > 0 ? Observation::IfUnchanged::kSucceed
                               : job.observation.if_unchanged) {
    case Observation::IfUnchanged::kSucceed:
      return core_.Reply(id, job.reply);
    case Observation::IfUnchanged::kRefuse:
      DOVETAIL_MARK("removal: too few owners to tell that nothing is there");
      return core_.Reply(
          id, absl::UnavailableError(absl::StrCat(
                  core_.placement.NameOf(core_.identity.self),
                  " found nothing to change, but too few owners of partition ",
                  Index(job.partition),
                  " can be reached to confirm that; nothing was written")));
    case Observation::IfUnchanged::kConfirm:
      NoOpCheck::Write write{id,
                             job.options,
                             job.partition,
                             {std::move(job.operations)},
                             job.reply};
      write.options.timeout = job.patience.deadline - now.steady;
      write.request.id = job.once;
      write.request.observation = job.observation;
      return confirm_no_op_(std::move(write));
  }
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
  if (core_.Get(job.partition).applied().Covers(job.waiting_for())) {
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
    if (!core_.peers.IsUp(owner)) job.tally.AddFailure(owner);
    if (sent + 1 >= job.set.required() &&
        DOVETAIL_BUGGIFY("write: to no more owners than W needs")) {
      continue;
    }
    if (!job.relays.IsTarget(owner)) job.SendDelta(core_, owner);
    sent += core_.peers.IsUp(owner) ? 1 : 0;
  }
  job.stand_ins_asked = 0;
  job.awaits_fence = job.owners_are_late = false;
  job.early_stand_ins.clear();
  // This node is one of them already if it owns nothing of the partition.
  const uint32_t stands_in = core_.IsOwner(job.partition) ? 0 : 1;
  for (uint32_t i = stands_in; i < job.set.missing_owners(); ++i) {
    DOVETAIL_MARK("write: a stand-in for an owner out of reach");
    job.AskStandIn(core_);
  }
  if (!AwaitOwnFsync(job) && job.tally.verdict() != Verdict::kPending) return;
  job.stood_in = false;
  alarms_.Set(id, job.patience, now.steady + job.patience.pause);
}

bool WriteCoordinator::AwaitOwnFsync(const Job& job) {
  const crdt::Dot first = job.waiting_for();
  return job.durability == Durability::kFsync &&
         core_.Get(job.partition).applied().Covers(first) &&
         acks_.Defer(core_.identity.self, job.partition,
                     {first.actor, first.counter, 1});
}

void WriteCoordinator::GoOn(RequestId id, Job& job, Now now) {
  if (job.tally.verdict() == Verdict::kMet) {  // awaits the fence or an fsync
    alarms_.Set(id, job.patience, absl::InfiniteDuration());
    if (job.awaits_fence)
      OnVerdict(jobs_.find(id), Verdict::kMet, absl::OkStatus());
    return;
  }
  job.owners_are_late = true;
  if (job.CountStandIns() == Verdict::kMet) {
    alarms_.Set(id, job.patience, absl::InfiniteDuration());
    return OnVerdict(jobs_.find(id), Verdict::kMet, absl::OkStatus());
  }
  const bool is_link_busy =
      now.steady + 3 * job.patience.pause < job.patience.deadline &&
      remote_acks_.AllAckedSince(job.tally.Silent(),
                                 now.steady - job.patience.pause) &&
      ++job.waits <= AckFlow::kWaitsMax;
  if (is_link_busy || job.BypassRelays(core_))
    return alarms_.Set(id, job.patience, now.steady + job.patience.pause);
  for (NodeId silent : job.tally.Silent()) {
    if (job.stood_in) {
      // Who has it already acknowledges it once more, and counts once.
      if (!core_.peers.IsUp(silent)) continue;
      DOVETAIL_MARK("write: who is silent is sent it again");
      job.SendDelta(core_, silent);
    } else if (core_.placement.Owns(silent, job.partition)) {
      DOVETAIL_MARK("write: a stand-in for an owner that is slow");
      job.AskStandIn(core_);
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
  if (core_.peers.IsRemote(from)) remote_acks_.OnAck(from, core_.steady);
  const std::vector<RequestId> waiting = Waiting(partition, ack.events);
  // Met long ago, or from before a restart.
  DOVETAIL_MARK_IF("write: nobody waits for this ack", waiting.empty());
  for (const RequestId id : waiting) {
    const auto job = jobs_.find(id);
    // A plain acknowledgement of a write that asked for stable storage proves
    // nothing; the synced one is still to come.
    if (job->second.durability == Durability::kFsync && !ack.synced) continue;
    if (!job->second.set.Ignores(ack.ring)) {
      if (job->second.wants_conflicts() && !ack.conflicts.empty()) {
        job->second.conflicts.append_range(ack.conflicts);
        conflicted_.insert(id);
      }
      OnVerdict(job, job->second.CountAck(core_, from), absl::OkStatus());
      continue;
    }
    const absl::Status disk =
        CheckDiskAdmitted(core_.placement, from, ack.ring);
    if (!disk.ok()) OnVerdict(job, job->second.CountFailure(from), disk);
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
    job->second.CountFailure(from);
    job->second.BypassRelay(core_, from);
    job->second.AskStandInFor(core_, from);
    OnVerdict(job, tally.verdict(), refuse.reason);
  }
}

void WriteCoordinator::OnPeerDown(NodeId peer, Now /*now*/) {
  remote_acks_.OnPeerDown(peer);
  std::vector<RequestId> concerned;
  for (const auto& [id, job] : jobs_) {
    // One whose next part is due has what it needs: it would go on twice.
    if (!job.has_delta()) continue;
    if (job.tally.WasAsked(peer) && !job.tally.Answered(peer)) {
      concerned.push_back(id);
    }
  }
  for (RequestId id : concerned) {
    auto job = jobs_.find(id);
    if (job == jobs_.end() || !job->second.has_delta()) continue;
    DOVETAIL_MARK("write: an owner that was asked goes down");
    job->second.CountFailure(peer);
    job->second.BypassRelay(core_, peer);
    job->second.AskStandInFor(core_, peer);
    OnVerdict(job, job->second.tally.verdict(),
              absl::UnavailableError(absl::StrCat(core_.placement.NameOf(peer),
                                                  " cannot be reached")));
  }
}

void WriteCoordinator::OnRing(Now now) {
  std::vector<RequestId> waiting;
  for (const auto& [id, job] : jobs_) {
    if (job.has_delta() || job.set.fenced()) waiting.push_back(id);
  }
  for (const RequestId id : waiting) {
    if (!jobs_.contains(id)) continue;  // it has shared another's outcome
    Job& job = jobs_.at(id);
    absl::StatusOr<ReplicaSet> set =
        ReplicaSet::Resolve(core_, job.partition, job.options.write,
                            core_.options.write_default, job.options, "W");
    if (!set.ok() && job.set.fenced())
      OnVerdict(jobs_.find(id), Verdict::kImpossible, set.status());
    if (!set.ok()) continue;  // it goes on with whom it has asked
    DOVETAIL_MARK("write: sent again by a newer ring");
    job.set = *std::move(set);
    if (!job.has_delta()) continue;  // between two parts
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
        ForgetDelta(it);
        to_continue_.push_back(id);
        return;
      }
      if (job.conflicts.empty() || !ResolveConflicts(it)) Succeed(it);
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

bool WriteCoordinator::ResolveConflicts(Jobs::iterator it) {
  auto& [id, job] = *it;
  conflicted_.erase(id);
  absl::StatusOr<Rewrite> rewrite = PlanRewrite(
      core_.Get(job.partition), job.operations, job.events, job.conflicts);
  if (!rewrite.ok()) {
    core_.Reply(id, MarkMaybe(rewrite.status()));
    End(it);
    return true;
  }
  if (rewrite->operations.empty()) {
    const auto later = rewrite->replaced_by
                           ? JobOf(job.partition, *rewrite->replaced_by)
                           : jobs_.end();
    if (later == jobs_.end()) return false;
    DOVETAIL_MARK("overwrite: shares the outcome of the one that replaced it");
    ForgetDelta(it);
    later->second.replaced.push_back(id);
    later->second.replaced.append_range(std::exchange(job.replaced, {}));
    return true;
  }
  DOVETAIL_MARK("overwrite: runs again, over what its coordinator had missed");
  ForgetDelta(it);
  job.operations = std::move(rewrite->operations);
  job.is_rewrite = true;
  // If the object has expired by now, then by this write's own TTL.
  job.expiry.confirmed = false;
  job.expiry.in_doubt = IfExpired::kIgnore;
  Proceed(it, Mint(id, job, core_.time));
  return true;
}

WriteCoordinator::Jobs::iterator WriteCoordinator::JobOf(PartitionId partition,
                                                         crdt::Dot event) {
  const auto next = by_delta_.lower_bound(
      {{partition, {event.actor, event.counter + 1}}, RequestId{}});
  if (next == by_delta_.begin()) return jobs_.end();
  const auto job = jobs_.find(std::prev(next)->second);
  return job->second.partition == partition &&
                 job->second.events.Contains(event)
             ? job
             : jobs_.end();
}

void WriteCoordinator::ForgetDelta(Jobs::iterator it) {
  auto& [id, job] = *it;
  by_delta_.erase({{job.partition, job.waiting_for()}, id});
  job.events = {};
  alarms_.Set(id, job.patience, absl::InfiniteDuration());
}

void WriteCoordinator::Succeed(Jobs::iterator it) {
  auto& [id, job] = *it;
  for (const RequestId other : std::exchange(job.replaced, {})) {
    const auto replaced = jobs_.find(other);
    if (replaced == jobs_.end()) continue;  // its deadline has passed
    crdt::DotRun& events = replaced->second.reply.events;
    events.count = job.events.last() + 1 - events.first;
    Succeed(replaced);
  }
  job.SetReceipt(core_, job.tally.succeeded());
  core_.Reply(id, std::move(job.reply));
  End(it);
}

void WriteCoordinator::End(Jobs::iterator it) {
  auto& [id, job] = *it;
  for (const RequestId other : job.replaced) {
    const auto replaced = jobs_.find(other);
    if (replaced == jobs_.end()) continue;
    core_.Reply(other, MarkMaybe(absl::UnavailableError(
                           "a later write has replaced this one, and has "
                           "failed; both may still take effect")));
    End(replaced);
  }
  by_delta_.erase({{job.partition, job.waiting_for()}, id});
  if (!job.conflicts.empty()) conflicted_.erase(id);
  alarms_.Clear(id, job.patience);
  jobs_.erase(it);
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
    core_.Reply(job->first, job->second.TooLate());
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
