#include "replica/repair/sync.h"

#include <algorithm>
#include <map>
#include <utility>
#include <vector>

#include "crdt/hooks.h"
#include "replica/measure/sync_lag.h"
#include "replica/shard/round_slices.h"

namespace dovetail::replica {
namespace {

// Before the same is streamed again, at the least: for a summary that was not
// on its way yet when it was streamed.
constexpr absl::Duration kStreamPauseMin = absl::Milliseconds(10);

// What a planted bug takes a peer for: one that has all events up to the last.
crdt::EventSet UpToTheLast(const crdt::EventSet& events) {
  crdt::EventSet all;
  events.ForEachRun([&](const crdt::DotRun& run) {
    all.InsertRun({run.actor, 1, run.last()});
    return true;
  });
  return all;
}

// A peer that is no owner has no fold table, so the folded part of what it
// holds is listed for it. `durable` may predate a fold, and has to be a subset.
void AdaptToFolds(const Partition& partition,
                  const crdt::EventSet& held_by_peer, Summary& summary) {
  summary.applied.UnionWith(partition.applied().Covered(held_by_peer));
  summary.durable = partition.log().durable().Covered(summary.applied);
}

// A write that waits for half a second gets several attempts.
constexpr absl::Duration kRequestPullPauseMax = absl::Milliseconds(100);

}  // namespace

void Sync::Open(Now now) {
  next_round_ = now.steady + core_.options.sync_period_min;
}

bool Sync::Concerns(NodeId peer, const Partition& partition) const {
  const PartitionId id = partition.id();
  if (core_.placement.Owns(peer, id)) {
    // Strict writes wait to hear that previous owners use a voted ring.
    return core_.IsOwner(id) || !partition.empty() ||
           (core_.placement.voted() &&
            core_.placement.OwnedBefore(core_.identity.self, id));
  }
  if (!core_.placement.OwnedBefore(peer, id) || !core_.IsOwner(id)) {
    return false;
  }
  // Who holds it until others have all of it has to hear when they do.
  const auto known = peers_.find({id, peer});
  return core_.quorum.StandingOf(id) != Standing::kComplete ||
         (known != peers_.end() && known->second.told_of_less);
}

void Sync::OnPlacement(Now now) {
  std::erase_if(peers_, [&](const auto& entry) {
    return !core_.placement.Concerns(entry.first.second, entry.first.first);
  });
  for (auto& [name, peer] : peers_) peer.heard = false;
  core_.quorum.ForgetReports();
  sources_.OnPlacement();
  remote_.OnPlacement();
  for (const auto& [peer, incarnation] : core_.peers.linked())
    OnPeerUp(peer, now);
}

void Sync::OnPeerUp(NodeId peer, Now now) {
  for (const auto& partition : core_.partitions) {
    // It may have lost what it was sent.
    const auto known = peers_.find({partition->id(), peer});
    if (known != peers_.end()) known->second.stream_again_at = now.steady;
    if (!Concerns(peer, *partition)) continue;
    PeerState& state = peers_[{partition->id(), peer}];
    state.period = core_.options.sync_period_min;
    state.next_send = now.steady + state.period;
    // Or all owners of a region that returns would stream the same backlog.
    SendSummary(peer, partition->id(), /*answer=*/true, /*periodic=*/false,
                Fetch::kNever);
  }
}

void Sync::Start(NodeId peer) {
  for (const auto& partition : core_.partitions) {
    if (!Concerns(peer, *partition)) continue;
    SendSummary(peer, partition->id(), /*answer=*/true, /*periodic=*/false);
  }
}

void Sync::SendSummary(NodeId peer, PartitionId id, bool answer, bool periodic,
                       Fetch fetch) {
  const Partition& partition = core_.Get(id);
  DOVETAIL_MARK_IF("sync: nothing is said of what is damaged",
                   partition.state().quarantined());
  if (partition.state().quarantined()) return;
  const Standing standing = core_.quorum.StandingOf(id);
  PeerState& state = peers_[{id, peer}];
  state.sent_version = partition.version();
  state.told_of_less = standing != Standing::kComplete;
  crdt::EventSet applied = partition.applied().compact();
  if (DOVETAIL_MUTANT("sync: compares contexts")) {
    applied.UnionWith(partition.context().superseded().dots());
  }
  Summary summary{std::move(applied),
                  partition.log().durable().compact(),
                  answer && !DOVETAIL_BUGGIFY("sync: wants no answer"),
                  core_.IsOwner(id),
                  periodic,
                  core_.quorum.AnswerStamp(),
                  partition.StateDigest(),
                  standing,
                  core_.time.wall_ms};
  if (!partition.folds().empty())
    AdaptToFolds(partition,
                 state.owner ? crdt::EventSet() : state.applied.compact(),
                 summary);
  summary.seals = partition.seals();
  summary.declines = fetch != Fetch::kAlways && core_.peers.IsRemote(peer) &&
                     (fetch == Fetch::kNever || HasNearerSource(peer, id) ||
                      sources_.IsStreamingFromAnother(peer, id));
  core_.Send(peer, id, std::move(summary));
}

void Sync::TellAll(PartitionId partition) {
  for (NodeId node : core_.OwnersAndBefore(partition)) {
    if (!core_.peers.IsUp(node)) continue;
    SendSummary(node, partition, /*answer=*/false, /*periodic=*/false);
  }
}

void Sync::OnSummary(NodeId from, PartitionId id, const Summary& summary,
                     Now now) {
  Partition& partition = core_.Get(id);
  core_.peers.clocks().Heard(from, summary.wall_ms, now,
                             now.steady - core_.opened);
  if (partition.state().quarantined()) return;
  PeerState& state = peers_[{id, from}];
  const Coverage theirs(summary.applied, partition.folds());
  DOVETAIL_MARK_IF("sync: a peer has less than it once said",
                   !theirs.Covers(state.applied.compact()));
  // Replaced, not joined: a peer that was restored from an old backup has
  // less than it once said.
  state.applied = FoldedSet(summary.applied);
  state.durable = FoldedSet(summary.durable);
  state.heard = true;
  state.heard_at = now.steady;
  state.owner = summary.pull;
  state.ring = summary.ring;
  state.standing = summary.standing;
  core_.quorum.OnReport(id, from, summary.ring, summary.standing);
  state.lag.OnTheirs();
  remote_.OnSummary(from, partition, theirs);

  // Unite() leaves it alone if nothing can be said of the rows here.
  if (summary.pull && core_.IsOwner(id) && summary.state != Hash128{} &&
      summary.applied == partition.applied().compact() &&
      summary.state != partition.StateDigest() &&
      !DOVETAIL_MUTANT("sync: equal events are taken for equal rows")) {
    unite_(from, id, now);
  }

  const bool held_back =
      summary.periodic && !DOVETAIL_BUGGIFY("sync: nothing is held back");
  crdt::EventSet missing = theirs.Missing(
      held_back ? partition.log().settled() : partition.applied().compact());
  if (DOVETAIL_MUTANT("sync: a peer has all up to its last event")) {
    missing.Subtract(UpToTheLast(summary.applied));
  }
  DOVETAIL_MARK_IF("sync: what may be on its way is held back",
                   held_back && missing.empty() &&
                       !theirs.Covers(partition.applied().compact()));
  DOVETAIL_MARK_IF(
      "sync: each lacks something of the other",
      !missing.empty() && !partition.applied().Covers(summary.applied));
  if (!missing.empty() && summary.pull && !summary.declines &&
      !DOVETAIL_BUGGIFY("sync: a summary is answered without deltas")) {
    Stream(from, id, std::move(missing));
  }
  Answer(from, partition, summary);
}

void Sync::Answer(NodeId from, const Partition& partition,
                  const Summary& summary) {
  const PartitionId id = partition.id();
  // It has to know what there is, even if that is nothing.
  const bool filled = summary.pull && summary.standing != Standing::kComplete;
  if (!core_.IsOwner(id)) {  // it hands over, and takes nothing
    if (!filled || !summary.answer) return;
    DOVETAIL_MARK("sync: an owner of before says what it has");
    return SendSummary(from, id, /*answer=*/false, summary.periodic);
  }
  if (!summary.answer) return;
  const bool lacks = !partition.applied().Covers(summary.applied);
  const bool wants_seals = !partition.seals().IsSubsetOf(summary.seals);
  if (!lacks && summary.pull && !filled && !wants_seals) return;
  DOVETAIL_MARK_IF("sync: a stand-in hears that all is here",
                   !lacks && !summary.pull);
  if (!lacks || MayPullFrom(from, id)) {
    SendSummary(from, id, /*answer=*/false, summary.periodic);
  }
}

bool Sync::HasNearerSource(NodeId peer, PartitionId id) {
  return sources_.HasNearer(peer, id, [&](NodeId near) {
    const auto state = peers_.find({id, near});
    return state == peers_.end() || !state->second.heard
               ? core_.quorum.StandingOf(id) == Standing::kPartial
               : !core_.Get(id).applied().Covers(
                     state->second.applied.compact());
  });
}

void Sync::NoteStreamed(PeerState& peer, const crdt::EventSet& events) {
  const absl::Duration now = core_.steady;
  // Less than the pause of rounds: the next one is answered.
  const absl::Duration max =
      std::max(kStreamPauseMin, core_.options.sync_period_min / 2);
  const bool quiet = now >= peer.stream_again_at + peer.stream_pause;
  const bool again = !quiet && !peer.streamed.Intersect(events).empty();
  peer.stream_pause =
      again ? std::min(2 * peer.stream_pause, max) : kStreamPauseMin;
  if (now >= peer.stream_again_at) peer.streamed = {};
  peer.streamed.UnionWith(events);
  peer.stream_again_at = now + peer.stream_pause;
}

void Sync::Stream(NodeId peer, PartitionId id, crdt::EventSet missing) {
  const Partition& partition = core_.Get(id);
  PeerState& state = peers_[{id, peer}];
  if (core_.steady < state.stream_again_at &&
      !DOVETAIL_MUTANT("sync: each summary is answered")) {
    missing.Subtract(state.streamed);
    DOVETAIL_MARK_IF("sync: it is on its way already", missing.empty());
  }
  const crdt::EventSet logged = missing.Intersect(partition.log().events());
  if (!logged.empty() && !state.waits && pace().free_at() > core_.steady) {
    DOVETAIL_MARK("sync: a stream waits for its time");
    state.waits = true;
    waiting_.push_back({id, peer});
  }
  if (!logged.empty() && state.waits) return;
  if (log_reader_.Defers(peer, id, missing)) return;
  auto [chunk, found, rows, bytes] = log_reader_.Read(id, logged);
  chunk.unlogged = missing.Minus(partition.log().events());
  if (!chunk.unlogged.empty()) {
    DOVETAIL_MARK("sync: a peer lacks what the log here has lost");
    ++core_.stats.log_gaps;
  }
  if (chunk.deltas.empty() && chunk.unlogged.empty()) return;
  found.UnionWith(chunk.unlogged);
  NoteStreamed(state, found);
  state.stream_again_at += core_.peers.RoundTripTo(peer);
  if (DOVETAIL_BUGGIFY("sync: more, though that was all")) chunk.more = true;
  core_.stats.sync_deltas_sent += chunk.deltas.size();
  pace().Moved(rows, bytes, core_.steady);
  core_.Send(peer, id, std::move(chunk));
}

void Sync::ResumeStream(NodeId peer, PartitionId id,
                        const crdt::EventSet& missing) {
  const Partition& partition = core_.Get(id);
  const auto state = peers_.find({id, peer});
  if (state == peers_.end() || !core_.peers.IsUp(peer) ||
      partition.state().quarantined())
    return;
  Stream(peer, id,
         state->second.applied.In(partition.folds())
             .Missing(partition.applied().Covered(missing)));
}

void Sync::StreamWaiting(Now now) {
  while (!waiting_.empty() && pace().free_at() <= now.steady) {
    const auto [id, peer] = waiting_.front();
    waiting_.pop_front();
    const auto state = peers_.find({id, peer});
    if (state == peers_.end() || !state->second.waits) continue;
    state->second.waits = false;
    // What is newer than that the next summary is answered with.
    ResumeStream(peer, id, core_.Get(id).log().settled());
  }
}

void Sync::OnChunkApplied(NodeId from, PartitionId partition, bool progress,
                          bool more, Now now) {
  if (progress) {  // to ask it again is worth while
    remote_.OnRepaired(partition);
    PeerState& state = peers_[{partition, from}];
    state.nudge_pause = kNudgePauseMin;
    state.next_nudge = std::min(state.next_nudge, now.steady + kNudgePauseMin);
  }
  // The next chunk comes in answer to what is applied now: flow control.
  if (more && MayPullFrom(from, partition)) {
    SendSummary(from, partition, /*answer=*/false, /*periodic=*/false);
  }
  sources_.OnChunk(from, partition, more);
}

void Sync::OnUnlogged(NodeId from, PartitionId id,
                      const crdt::EventSet& unlogged, Now now) {
  const Partition& partition = core_.Get(id);
  peers_[{id, from}].unlogged = unlogged;
  if (unlogged.empty() || !core_.IsOwner(id) || partition.state().quarantined())
    return;
  const crdt::EventSet lacking = partition.applied().Missing(unlogged);
  // The fold table comes first (folder.h).
  if (lacking.empty() || HasNearerSource(from, id) ||
      !FoldsIn(lacking).IsSubsetOf(partition.folds().known()))
    return;
  crdt::EventSet out_of_reach = lacking;
  std::vector<NodeId> sources = {from};
  for (NodeId owner : core_.OwnersAndBefore(id)) {
    if (owner == from || !core_.peers.IsUp(owner) || HasNearerSource(owner, id))
      continue;
    const PeerState& peer = peers_[{id, owner}];
    if (peer.heard && core_.quorum.IsProbablyWhole(owner, id) &&
        peer.applied.In(partition.folds()).Covers(lacking))
      sources.push_back(owner);
    // What it has folded it does not stream.
    const crdt::EventSet there = peer.applied.compact().Intersect(lacking);
    if (there.empty() && peer.heard) continue;
    if (!peer.heard || !there.IsSubsetOf(peer.unlogged)) {
      DOVETAIL_MARK("sync: what one log has lost another may have");
      PullFrom(owner, id);
    }
    out_of_reach.Subtract(there.Minus(peer.unlogged));
  }
  if (out_of_reach.empty() &&
      !DOVETAIL_BUGGIFY("sync: ranges though a log would do")) {
    return;
  }
  if (DOVETAIL_MUTANT("sync: what no log has is not missed")) return;
  DOVETAIL_MARK_IF("sync: who is being filled is no source",
                   !MayBeSource(from, id));
  if (MayBeSource(from, id)) start_ranges_(sources, id, now);
}

void Sync::LookForRanges(NodeId from, PartitionId id, Now now) {
  const auto peer = peers_.find({id, from});
  if (peer == peers_.end() || !core_.peers.IsUp(from)) return;
  const crdt::EventSet unlogged = peer->second.unlogged;
  OnUnlogged(from, id, unlogged, now);
}

bool Sync::MayBeSource(NodeId node, PartitionId partition) const {
  if (!core_.placement.moves() ||
      core_.quorum.IsProbablyWhole(node, partition)) {
    return true;
  }
  // It may have what is nowhere else: an owner that lost its place while it
  // took writes, or where rings followed one another before anything had come.
  if (core_.quorum.IsProbablyWhole(core_.identity.self, partition) ||
      !core_.quorum.AnotherIsWhole(partition)) {
    return true;
  }
  // Who has nothing but a part is asked last.
  return HasAllOfWhole(core_.identity.self, partition);
}

bool Sync::HasAllOfWhole(NodeId node, PartitionId partition) const {
  const auto applied_at = [&](NodeId at) -> const crdt::EventSet* {
    if (at == core_.identity.self) {
      return &core_.Get(partition).applied().compact();
    }
    const auto peer = peers_.find({partition, at});
    return peer == peers_.end() ? nullptr : &peer->second.applied.compact();
  };
  const crdt::EventSet* const its = applied_at(node);
  if (its == nullptr) return false;
  const std::vector<NodeId> nodes = core_.OwnersAndBefore(partition);
  return std::none_of(nodes.begin(), nodes.end(), [&](NodeId whole) {
    const crdt::EventSet* const there = applied_at(whole);
    return there != nullptr && core_.peers.IsUp(whole) &&
           core_.quorum.IsProbablyWhole(whole, partition) &&
           !Coverage(*its, core_.Get(partition).folds()).Covers(*there);
  });
}

void Sync::OnTimers(Now now) {
  StreamWaiting(now);
  if (now.steady < next_round_) return;
  // Each partition once a period, and so few in a turn that no request waits
  // long.
  const size_t count = core_.partitions.size();
  if (slices_done_ == slices_) {
    slices_done_ = 0;
    slices_ = RoundSlices::CountFor(core_.partitions);
    budget_.BeginRound(core_);
  }
  next_round_ = now.steady +
                core_.options.sync_period_min / static_cast<int64_t>(slices_);
  for (size_t i = slices_done_++; i < count; i += slices_) {
    if (budget_.Defers(i)) continue;
    const auto& partition = core_.partitions[i];
    const PartitionId id = partition->id();
    for (NodeId peer : core_.placement.Owners(id)) {
      if (peer == core_.identity.self) continue;
      LookAtLag(peer, *partition, now);
      if (!core_.peers.IsUp(peer)) continue;
      if (Concerns(peer, *partition)) RoundWith(peer, *partition, now);
    }
    for (NodeId peer : core_.placement.Before(id)) {
      if (core_.placement.Owns(peer, id) || !core_.peers.IsUp(peer)) continue;
      if (Concerns(peer, *partition)) RoundWith(peer, *partition, now);
    }
    if (DOVETAIL_BUGGIFY("sync: settled a round later")) continue;
    partition->log().MarkSettled();
    if (DOVETAIL_BUGGIFY("sync: settled a round early")) {
      partition->log().MarkSettled();
    }
  }
}

void Sync::RoundWith(NodeId peer, Partition& partition, Now now) {
  PeerState& state = peers_[{partition.id(), peer}];
  const bool changed = state.sent_version != partition.version();
  const bool equal =
      state.heard && state.applied.compact() == partition.applied().compact();
  if (DOVETAIL_BUGGIFY("sync: a round is left out")) return;
  if (!changed && now.steady < state.next_send &&
      !DOVETAIL_BUGGIFY("sync: a summary though nothing changed")) {
    return;
  }
  if (!remote_.TakeTurn(peer, partition.id())) return;
  if (changed) {
    state.period = core_.options.sync_period_min;
  } else {
    DOVETAIL_MARK_IF("sync: an unequal peer is asked less often", !equal);
    state.period = std::min(2 * state.period, core_.options.sync_period_max);
  }
  state.period = std::max(state.period, core_.options.sync_period_min);
  state.next_send = now.steady + state.period;
  if (equal && !changed) {
    state.period = core_.options.sync_period_max;
    state.next_send = now.steady + state.period;
  }
  SendSummary(
      peer, partition.id(),
      /*answer=*/!equal || !core_.IsOwner(partition.id()) ||
          core_.quorum.StandingOf(partition.id()) != Standing::kComplete,
      /*periodic=*/true);
}

const Sync::PeerState* Sync::WordOf(NodeId owner, PartitionId partition) const {
  const auto peer = peers_.find({partition, owner});
  if (peer == peers_.end() || !peer->second.heard) return nullptr;
  const PeerState& state = peer->second;
  const bool by_this_ring =
      state.owner && !IsNewerRing(core_.placement.ring(), state.ring);
  DOVETAIL_MARK_IF("sync: the word of an owner by another ring", !by_this_ring);
  if (!by_this_ring &&
      !DOVETAIL_MUTANT("sync: takes the word of an old ring")) {
    return nullptr;
  }
  return &state;
}

crdt::EventSet Sync::StableEvents(PartitionId partition,
                                  KeptFor kept_for) const {
  if (DOVETAIL_BUGGIFY("sync: nothing is stable yet")) return {};
  const bool hasty = DOVETAIL_MUTANT("truncate: on what is not durable");
  const Partition& mine = core_.Get(partition);
  // What stands here for owners goes all at once (hints.h).
  if (!core_.IsOwner(partition)) return {};
  crdt::EventSet stable =
      hasty ? mine.applied().compact() : mine.log().DurableEvents();
  for (NodeId owner : core_.OtherOwners(partition)) {
    if (kept_for == KeptFor::kReachable && !core_.peers.IsUp(owner)) continue;
    const PeerState* peer = WordOf(owner, partition);
    DOVETAIL_MARK_IF("truncate: waits for an owner never heard of",
                     peer == nullptr);
    if (peer == nullptr) {
      if (DOVETAIL_MUTANT("truncate: waits for nobody")) continue;
      return {};
    }
    stable = (hasty ? peer->applied : peer->durable)
                 .In(mine.folds())
                 .Covered(stable);
  }
  return stable;
}

Sync::Word Sync::WordOfAny(NodeId node, PartitionId partition) const {
  const auto peer = peers_.find({partition, node});
  if (peer == peers_.end() || !peer->second.heard ||
      IsNewerRing(core_.placement.ring(), peer->second.ring)) {
    return {};
  }
  return {&peer->second.applied.compact(), peer->second.standing,
          IsNewerRing(peer->second.ring, core_.placement.ring())};
}

std::vector<NodeId> Sync::OutsidersAhead(PartitionId partition) const {
  const Coverage mine = core_.Get(partition).applied();
  std::vector<NodeId> ahead;
  for (auto peer = peers_.lower_bound({partition, NodeId{}});
       peer != peers_.end() && peer->first.first == partition; ++peer) {
    const NodeId node = peer->first.second;
    if (core_.placement.Concerns(node, partition) || !core_.peers.IsUp(node)) {
      continue;
    }
    const Word word = WordOfAny(node, partition);
    if (word.events != nullptr && !mine.Covers(*word.events)) {
      ahead.push_back(node);
    }
  }
  return ahead;
}

crdt::EventSet Sync::SaidByOwners(PartitionId partition) const {
  crdt::EventSet there;
  for (NodeId node : core_.OwnersAndBefore(partition)) {
    const Word word = WordOfAny(node, partition);
    if (word.events != nullptr) there.UnionWith(*word.events);
  }
  return there;
}

uint64_t Sync::LackingOf(PartitionId partition) const {
  crdt::EventSet there;
  for (auto peer = peers_.lower_bound({partition, NodeId{}});
       peer != peers_.end() && peer->first.first == partition; ++peer) {
    there.UnionWith(peer->second.applied.compact());
  }
  return core_.Get(partition).applied().Missing(there).dot_count();
}

uint32_t Sync::CompleteOwnersThatHave(PartitionId partition,
                                      const crdt::EventSet& events) const {
  uint32_t owners = 0;
  for (NodeId owner : core_.placement.Owners(partition)) {
    const PeerState* peer = WordOf(owner, partition);
    const bool has =
        peer != nullptr &&
        (peer->standing == Standing::kComplete ||
         DOVETAIL_MUTANT("moves: handed over to who is filled")) &&
        peer->durable.In(core_.Get(partition).folds()).Covers(events);
    owners += has ? 1 : 0;
  }
  return owners;
}

uint32_t Sync::OwnersThatHave(PartitionId partition,
                              const crdt::EventSet& events) const {
  uint32_t owners = 0;
  for (NodeId owner : core_.placement.Owners(partition)) {
    const PeerState* peer = WordOf(owner, partition);
    const bool hasty = DOVETAIL_MUTANT("hints: dropped when applied");
    const bool has = peer != nullptr && (hasty ? peer->applied : peer->durable)
                                            .In(core_.Get(partition).folds())
                                            .Covers(events);
    owners += has ? 1 : 0;
  }
  return owners;
}

void Sync::Nudge(NodeId peer, PartitionId partition) {
  if (Concerns(peer, core_.Get(partition))) PullFrom(peer, partition);
}

void Sync::PullFrom(NodeId peer, PartitionId partition) {
  if (!core_.IsOwner(partition) && !Concerns(peer, core_.Get(partition)))
    return;
  if (!TakeNudge(peer, partition)) return;
  const bool is_whole =
      core_.quorum.IsProbablyWhole(core_.identity.self, partition);
  SendSummary(peer, partition, /*answer=*/true, /*periodic=*/false,
              is_whole ? Fetch::kAlways : Fetch::kIfBestSource);
}

void Sync::PullForRequest(NodeId peer, PartitionId partition) {
  PeerState& state = peers_[{partition, peer}];
  if (core_.steady >= state.next_pull_for_request)
    state.next_nudge = std::min(state.next_nudge, core_.steady);
  PullFrom(peer, partition);
}

bool Sync::TakeNudge(NodeId peer, PartitionId partition) {
  PeerState& state = peers_[{partition, peer}];
  const absl::Duration now = core_.steady;
  DOVETAIL_MARK_IF("sync: nudged a moment ago", now < state.next_nudge);
  if (now < state.next_nudge &&
      !DOVETAIL_MUTANT("sync: every nudge is an exchange")) {
    return false;
  }
  // Nobody wanted one for as long again: whatever was in the way is over.
  if (now >= state.next_nudge + state.nudge_pause) {
    state.nudge_pause = kNudgePauseMin;
  }
  const absl::Duration answered = now + core_.peers.RoundTripTo(peer);
  state.next_nudge = answered + state.nudge_pause;
  state.next_pull_for_request = answered + kRequestPullPauseMax;
  state.nudge_pause =
      std::min(2 * state.nudge_pause,
               std::max(kNudgePauseMin, core_.options.sync_period_min));
  return true;
}

void LagMark::Look(const crdt::EventSet& mine, uint64_t version,
                   const crdt::EventSet& theirs, absl::Duration now) {
  Look(
      mine, version,
      [&](const crdt::EventSet& some) { return some.IsSubsetOf(theirs); }, now);
}

void LagMark::Look(const crdt::EventSet& mine, uint64_t version,
                   absl::FunctionRef<bool(const crdt::EventSet&)> has,
                   absl::Duration now) {
  if (!looked_) has_all_until_ = now;  // of before nothing is known
  looked_ = true;
  level_ = IsLevelAt(version) || has(mine);
  version_ = version;
  if (level_) {
    has_all_until_ = now;
    marked_ = false;
    mark_ = {};
    return;
  }
  if (marked_ && !has(mark_)) return;
  if (marked_) has_all_until_ = marked_at_;
  marked_ = true;
  mark_ = mine;
  marked_at_ = now;
}

void Sync::LookAtLag(NodeId peer, const Partition& partition, Now now) {
  const auto it = peers_.find({partition.id(), peer});
  if (it == peers_.end() || !it->second.heard) return;
  it->second.lag.Look(
      partition.applied().compact(), partition.version(),
      [&](const crdt::EventSet& some) {
        return it->second.applied.In(partition.folds()).Covers(some);
      },
      now.steady);
}

std::vector<SyncLag> Sync::Lags() const {
  std::map<NodeId, SyncLag> lags;
  for (const auto& partition : core_.partitions) {
    for (NodeId peer : core_.placement.Owners(partition->id())) {
      if (peer == core_.identity.self || !Concerns(peer, *partition)) continue;
      SyncLag& lag = lags[peer];
      lag.peer = peer;
      const auto it = peers_.find({partition->id(), peer});
      if (it == peers_.end() || !it->second.heard) {
        ++lag.partitions_unheard;
        continue;
      }
      const crdt::EventSet& mine = partition->applied().compact();
      const Coverage theirs = it->second.applied.In(partition->folds());
      if (it->second.lag.IsLevelAt(partition->version()) || theirs.Covers(mine))
        continue;
      ++lag.partitions_behind;
      lag.events += theirs.Missing(mine).dot_count();
      if (remote_.KeepsUp(peer, partition->id())) continue;
      lag.has_all_until =
          std::min(lag.has_all_until, it->second.lag.has_all_until());
    }
  }
  std::vector<SyncLag> all;
  for (const auto& [peer, lag] : lags) all.push_back(lag);
  return all;
}

crdt::EventSet Sync::Backlog(PartitionId partition) const {
  crdt::EventSet backlog;
  if (!core_.RoomOnDisk(SpaceUse::kRepair).ok() ||
      DOVETAIL_MUTANT("ttl: a backlog is not awaited"))
    return backlog;
  const Coverage applied = core_.Get(partition).applied();
  for (auto it = peers_.lower_bound({partition, NodeId{}});
       it != peers_.end() && it->first.first == partition; ++it) {
    const NodeId node = it->first.second;
    const PeerState& peer = it->second;
    // A fallback node repeats its summary while it holds anything. If it drops
    // or loses its hints, it only falls silent.
    const bool is_outdated =
        !core_.placement.Owns(node, partition) &&
        core_.steady - peer.heard_at > 2 * core_.options.sync_period_max &&
        !DOVETAIL_MUTANT("ttl: lost hints are awaited forever");
    if (peer.heard && core_.peers.IsUp(node) && !is_outdated)
      backlog.UnionWith(applied.Missing(peer.applied.compact()));
  }
  return backlog;
}

}  // namespace dovetail::replica
