// The end of a turn, and what time makes a shard do by itself.
#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "crdt/limits.h"
#include "replica/shard/request_owner.h"
#include "replica/shard/shard_state.h"
#include "replica/store/keys.h"

namespace dovetail::replica {

Output Shard::EndTurn(Now now) {
  State& s = *state_;
  ShardCore& core = s.core;
  core.SetTime(now);
  s.commands.BeforeCommit(
      [&s](const auto& changed) { s.conditions.BeforeCommit(changed); });
  while (!core.to_self.empty()) {
    Message message = std::move(core.to_self.front());
    core.to_self.pop_front();
    s.OnMessage(core.identity.self, std::move(message), now);
  }
  if (core.rows.dirty() && DOVETAIL_BUGGIFY("turn: fsynced unasked")) {
    core.turn_synced = true;
  }
  // Before it is known whether there is anything to commit: a sync by ranges
  // may have ended, or damage have been mended, without changing a row.
  for (PartitionId partition : core.touched) {
    core.Get(partition).FlushTurn();
    if (core.quorum.IsUnlisted(partition)) core.unlisted->Set(partition, true);
  }
  if (core.rows.dirty() || core.turn_synced) {
    s.SaveClock();
    const bool synced = core.turn_synced;
    const absl::Status status =
        core.rows.Commit(synced && !DOVETAIL_MUTANT("turn: never fsynced")
                             ? CommitMode::kSynced
                             : CommitMode::kWritten);
    ++core.stats.commits;
    if (status.ok()) {
      s.OnTurnCommitted(synced, now);
    } else {
      s.FailTurn(status);
      // A full disk may have refused the turn before it wrote any of it; then
      // the log still works, and what was committed earlier can be synced. Of
      // any other failure nobody knows what a restart will find: neither "done"
      // nor "without effect" would be true.
      const absl::Status log =
          absl::IsResourceExhausted(status) ? SyncToDisk() : status;
      DOVETAIL_MARK_IF("turn: the log is broken", !log.ok());
      if (!log.ok()) core.output = {};
      core.output.fatal.Update(log);
    }
  } else {
    s.writes.OnTurnCommitted();
  }
  if (core.output.fatal.ok()) s.ServeFollowers(now);
  if (core.output.fatal.ok()) s.AskForFsync();
  core.output.reads.swap(core.reads);
  for (auto& line : s.diary.EndTurn()) core.output.notices.push_back(line);
  for (PartitionId partition : core.touched) {
    core.Get(partition).OnTurnEnded();
    core.quorum.Publish(partition, /*committed=*/true);
  }
  if (core.output.fatal.ok()) s.index_builder.OnTurnEnded();
  core.touched.clear();
  core.turn_synced = false;
  s.applied_in_turn.clear();
  core.stats.cache_hits = core.rows.hits();
  core.stats.cache_misses = core.rows.misses();
  s.DeliverInternalReplies();
  Output out = std::exchange(core.output, {});
  // They are dear to move, and the next turn with any is mostly like this one.
  if (out.replies.empty()) core.output.replies.swap(out.replies);
  core.output.replies.reserve(out.replies.size());
  s.abridger.Abridge(out.messages);
  return out;
}

void Shard::State::DeliverInternalReplies() {
  InternalReplies replies(core.output.replies);
  if (core.output.fatal.ok()) {
    commands.AfterCommit(replies.Take(RequestOwner::kCommands), core.output);
    conditions.AfterCommit(replies.Take(RequestOwner::kIntents));
    reaper.OnReplies(replies.Take(RequestOwner::kReaper));
  }
  // Last: the others may have completed a request that was forwarded here.
  forwards.OnReplies(replies.Take(RequestOwner::kPeer));
}

void Shard::Recycle(std::vector<Envelope> sent) {
  constexpr size_t kKeptMax = 1024;
  std::vector<Envelope>& next = state_->core.output.messages;
  if (!next.empty() || sent.capacity() > kKeptMax) return;
  sent.clear();
  next = std::move(sent);
}

void Shard::State::OnTurnCommitted(bool synced, Now now) {
  if (synced) {
    ++core.stats.fsyncs;
    for (const auto& partition : core.partitions) partition->log().AllSynced();
    range_source.OnFsynced();
    acks.OnFsynced();
    unsynced = false;
    next_fsync = absl::InfiniteDuration();
  } else if (!unsynced) {
    unsynced = true;
    next_fsync = now.steady + core.options.fsync_period;
  }
  if (DOVETAIL_MUTANT("durable: as soon as written")) {
    for (const auto& p : core.partitions) p->log().AllSynced();
  }
  core.disk.Refresh(now.steady);
  truncator.OnTurnCommitted(now);
  writes.OnTurnCommitted();
}

void Shard::State::ServeFollowers(Now now) {
  // Changes that come close together share the fsync that their answers need.
  constexpr absl::Duration kGather = absl::Milliseconds(5);
  follows.Serve();
  if (!follows.WaitsForFsync() || fsync_running) return;
  unsynced = true;
  next_fsync = std::min(next_fsync, now.steady + kGather);
}

void Shard::State::FailTurn(const absl::Status& why) {
  DOVETAIL_MARK("turn: failed and reloaded");
  ++core.stats.commits_failed;
  Output turn = std::exchange(core.output, {});
  // What the turn touched goes back to what is on disk; only the mint counters
  // stay, so that the dots of this turn are never used again.
  std::sort(core.touched.begin(), core.touched.end());
  core.touched.erase(std::unique(core.touched.begin(), core.touched.end()),
                     core.touched.end());
  for (PartitionId partition : core.touched) {
    if (DOVETAIL_MUTANT("turn: a failed one keeps its context")) break;
    absl::Status loaded = core.Get(partition).Load();
    if (!loaded.ok()) {
      DOVETAIL_MARK("turn: failed, and what is on disk cannot be read");
      ++core.stats.corruptions;
      core.output.fatal = loaded;
      return;
    }
  }
  clock_saved = {};
  // A read may be tried again, here or elsewhere, whatever ails the disk.
  const ShardPart::FailedTurn failed{
      absl::Status(
          why.code(),
          absl::StrCat("the write could not be committed: ", why.message())),
      absl::UnavailableError(
          absl::StrCat("this read may have seen a write in the same batch that "
                       "could not be committed; try again (",
                       why.message(), ")"))};
  core.disk.OnCommitFailed(failed.of_writes, core.steady);
  if (DOVETAIL_MUTANT("turn: answers though the commit failed")) {
    core.output = std::move(turn);
  } else {
    Salvage(std::move(turn), failed);
  }
  for (ShardPart* part : parts) part->OnTurnFailed(failed);
  core.to_self.clear();  // it was for those
  for (const Applied& applied : applied_in_turn) {
    DOVETAIL_MARK("turn: failed, and takes back acknowledgements");
    if (core.Get(applied.partition).applied().Covers(applied.events)) {
      // A duplicate: an earlier turn committed it.
      core.Send(applied.from, applied.partition,
                Ack{applied.events, false, core.quorum.AnswerStamp(),
                    applied.conflicts});
    } else {
      core.Send(applied.from, applied.partition,
                Refuse{applied.events, failed.of_writes});
    }
  }
}

void Shard::State::Salvage(Output turn, const ShardPart::FailedTurn& why) {
  core.output.follows = std::move(turn.follows);  // none is of this turn's rows
  for (ClientReply& reply : turn.replies) {
    // An error claims nothing. A write that others' acknowledgements completed
    // was committed by an earlier turn. A listing may rest on reads.
    if (reply.body.ok()) {
      if (std::holds_alternative<ReadReply>(*reply.body) ||
          std::holds_alternative<ListReply>(*reply.body)) {
        reply.body = why.of_reads;
      } else if (auto failure = writes.FailureOf(reply.id, why.of_writes)) {
        reply.body = *std::move(failure);
      }
    }
    core.output.replies.push_back(std::move(reply));
  }
  for (Envelope& envelope : turn.messages) {
    auto& body = envelope.message.body;
    if (const auto* answer = std::get_if<ReadAnswer>(&body)) {
      ReadAnswer failed;
      failed.ticket = answer->ticket;
      failed.status = why.of_reads;
      core.Send(envelope.to, envelope.message.partition, std::move(failed));
    } else if (const auto* page = std::get_if<ListAnswer>(&body)) {
      ListAnswer failed;
      failed.ticket = page->ticket;
      failed.status = why.of_reads;
      core.Send(envelope.to, envelope.message.partition, std::move(failed));
    } else if (const auto* presence = std::get_if<PresenceAnswer>(&body)) {
      core.Send(envelope.to, envelope.message.partition,
                PresenceAnswer{presence->ticket, presence->place, why.of_reads,
                               false});
    } else if (auto* cover = std::get_if<CoverAnswer>(&body)) {
      cover->status = why.of_reads;
      core.output.messages.push_back(std::move(envelope));
    } else if (std::holds_alternative<Refuse>(body) ||
               std::holds_alternative<Forward>(body) ||
               std::holds_alternative<FollowQuery>(body)) {
      core.output.messages.push_back(std::move(envelope));
    }
  }
}

void Shard::HandleTimers(Now now) {
  State& s = *state_;
  s.core.SetTime(now);
  if (now.steady >= s.next_maintenance) s.Maintain(now);
  s.truncator.LookAtLogs(now);
  for (ShardPart* part : s.parts) part->OnTimers(now);
  s.StartRangesThatWait(now);
  if (now.steady >= s.FsyncDeadline()) {
    if (DOVETAIL_BUGGIFY("timers: the fsync comes late")) {
      s.next_fsync = now.steady + s.core.options.fsync_period;
    } else if (s.core.options.background_fsync) {
      s.fsync_due = true;
    } else {
      s.core.turn_synced = true;
    }
  }
  if (DOVETAIL_BUGGIFY("timers: a checkpoint now")) CheckpointAll();
  s.truncator.Continue(now);
}

void Shard::State::Maintain(Now now) {
  next_maintenance = now.steady + core.options.sync_period_min;
  core.disk.Refresh(now.steady);
  truncator.BeginRound(now);
  for (ShardPart* part : parts) part->Round(now);
  // Last: what a turn has changed the others leave alone.
  scrub.DivideLeaves();
  for (const auto& partition : core.partitions)
    partition->rows().objects().ForgetLocated();
}

void Shard::State::StartRangesThatWait(Now now) {
  while (!wait_for_room.empty() && ranges.HasRoom()) {
    const auto [partition, source] =
        wait_for_room.extract(wait_for_room.begin()).value();
    DOVETAIL_MARK("ranges: one that waited has room");
    sync.LookForRanges(source, partition, now);
  }
}

void Shard::HandleRequestTimes(const RequestTimes& times) {
  for (ShardPart* part : state_->parts) part->OnRequestTimes(times);
}

absl::Duration Shard::next_deadline() const {
  const State& s = *state_;
  if (!s.wait_for_room.empty() && s.ranges.HasRoom()) {
    return absl::ZeroDuration();
  }
  absl::Duration next = std::min(
      {s.FsyncDeadline(), s.next_maintenance, s.truncator.next_deadline()});
  for (const ShardPart* part : s.parts) {
    next = std::min(next, part->next_deadline());
  }
  return next;
}

void Shard::State::AskWhenExpires(RequestId id, PartitionId partition,
                                  const crdt::ObjectId& object, Now now) {
  ReadRequest read;
  read.spec.object = object;
  // One page of what a delete takes at once; equal pages are not shipped.
  read.spec.limit = crdt::kDotsPerClearDelta;
  RequestOptions options;
  options.read = Level::Quorum();
  if (DOVETAIL_MUTANT("reaper: an extension elsewhere is not asked about")) {
    options.read = Level::One();
  }
  options.quorums = Quorums::kStrict;
  options.timeout = core.options.request_timeout_default;
  reads.Start(ReadCoordinator::ForReaper{id}, options, partition,
              std::move(read), now);
}

void Shard::State::RemoveExpired(RequestId id, PartitionId partition,
                                 crdt::Operation removal, Now now) {
  WriteRequest write;
  write.operations.push_back(std::move(removal));
  write.expiry.confirmed = true;
  RequestOptions options;
  // Who misses it hears of it by the next summary.
  options.write = Level::One();
  options.durability = Durability::kWal;
  options.quorums = Quorums::kStrict;
  options.timeout = core.options.request_timeout_max;
  writes.Start(id, options, partition, std::move(write), now);
}

absl::Duration Shard::State::FsyncDeadline() const {
  return unsynced && !fsync_running ? next_fsync : absl::InfiniteDuration();
}

// After the turn's commit: the fsync covers it, and what is committed later may
// not be covered.
void Shard::State::AskForFsync() {
  if (fsync_running) return;
  const bool due =
      std::exchange(fsync_due, false) || range_source.WaitsForFsync();
  core.output.fsync_urgent = acks.WaitsForFsync();
  // This very turn may have been synced.
  if (!(due && unsynced) && !core.output.fsync_urgent) return;
  unsynced = false;
  next_fsync = absl::InfiniteDuration();
  fsync_running = true;
  for (const auto& partition : core.partitions) partition->log().MarkSyncing();
  core.output.fsync_due = true;
}

void Shard::HandleFsynced() {
  State& s = *state_;
  DOVETAIL_CHECK(s.fsync_running);
  s.fsync_running = false;
  ++s.core.stats.fsyncs;
  for (const auto& partition : s.core.partitions)
    partition->log().MarkedSynced();
  s.range_source.OnFsynced();
  s.acks.OnFsynced();
}

void Shard::TruncateLogs() {
  for (const auto& partition : state_->core.partitions) {
    state_->truncator.Truncate(*partition, partition->log().entries());
  }
}

void Shard::ScrubAll(Now now) {
  state_->scrub.All();
  state_->ranges.Round(now);
}

absl::Status Shard::ForgetLog(PartitionId id, const crdt::EventSet& kept) {
  Partition& partition = state_->core.Get(id);
  state_->core.touched.push_back(id);
  return partition
      .Truncate(partition.log().events().Minus(kept), partition.log().entries())
      .status();
}

void Shard::CheckpointAll() {
  for (const auto& partition : state_->core.partitions) {
    if (partition->log().since_checkpoint() == 0) continue;
    state_->core.touched.push_back(partition->id());
    partition->Checkpoint();
  }
}

void Shard::PrepareToStop() {
  CheckpointAll();
  state_->commands.homes().doubts().RecordCleanStop();
}

absl::Status Shard::SyncToDisk() {
  DOVETAIL_RETURN_IF_ERROR(state_->core.storage.Sync());
  ++state_->core.stats.fsyncs;
  for (const auto& partition : state_->core.partitions)
    partition->log().AllSynced();
  state_->acks.SendDurable();
  state_->unsynced = false;
  state_->next_fsync = absl::InfiniteDuration();
  return absl::OkStatus();
}

absl::Status Shard::State::LoadClock() {
  crdt::Timestamp last;
  absl::Status damage;
  DOVETAIL_RETURN_IF_ERROR(
      core.storage.Scan(Family::kMeta, ClockPrefix(), RangeEnd(ClockPrefix()),
                        [&](absl::string_view, absl::string_view value) {
                          crdt::Reader in(value);
                          in.ExpectVersion();
                          crdt::Timestamp stamp;
                          stamp.wall_ms = in.Fixed64();
                          stamp.logical = static_cast<uint16_t>(in.Varint());
                          damage = in.Finish();
                          last = std::max(last, stamp);
                          return damage.ok();
                        }));
  if (!damage.ok()) {
    return absl::DataLossError(
        absl::StrCat("the stored clock is corrupt: ", damage.message()));
  }
  core.clock = crdt::HybridClock(last);
  clock_saved = last;
  return absl::OkStatus();
}

void Shard::State::SaveClock() {
  if (core.clock.last() == clock_saved) return;
  if (DOVETAIL_MUTANT("clock: not written")) return;
  std::string value;
  crdt::Writer out(&value);
  out.Byte(crdt::kCodecVersion);
  out.Fixed64(core.clock.last().wall_ms);
  out.Varint(core.clock.last().logical);
  core.rows.PutOther(Family::kMeta, ClockKey(core.identity.shard), value);
  clock_saved = core.clock.last();
}

}  // namespace dovetail::replica
