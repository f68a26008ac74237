#include "replica/repair/folder.h"

#include <algorithm>
#include <bit>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/types/span.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/last_word.h"
#include "replica/splitmix.h"

namespace dovetail::replica {
namespace {

// Intervals that one turn folds, adopts or sends: a few milliseconds.
constexpr size_t kFoldRunsPerTurn = 1024;
// Each adoption writes all of E, so a large one is folded in larger steps.
constexpr size_t kLargeContextRuns = 32 * kFoldRunsPerTurn;
constexpr int kMissingFoldRoundsMax = 30;
constexpr size_t kFoldsOfDueWriter = 2;
constexpr size_t kRunsPerDueWriter = 4;
// Between two folds of a backlog, for the sake of requests.
constexpr absl::Duration kFoldAgainAfter = absl::Milliseconds(10);
constexpr absl::Duration kFetchAgainAfter = absl::Milliseconds(100);
// On a full disk each attempt would fail a turn, and the reads in it.
constexpr absl::Duration kFoldingRest = absl::Seconds(5);

size_t CountFolds(absl::Span<const FoldTable::FoldedRun> runs) {
  std::set<crdt::Dot> folds;
  for (const auto& one : runs) folds.insert(one.fold);
  return folds.size();
}

void TellFold(PartitionId id, const Fold& fold) {
  fold.events.ForEachRun([&](const crdt::DotRun& run) {
    DOVETAIL_TELL("fold: stands for", fold.name.counter, Index(id),
                  crdt::ActorBits(run.actor), run.first, run.count,
                  crdt::ActorBits(fold.name.actor));
    return true;
  });
}

}  // namespace

void Folder::Round(Now now) {
  // An idle shard is not woken for partitions that few have written to.
  const bool any =
      std::ranges::any_of(core_.partitions, [this](const auto& one) {
        return !one->folds().empty() ||
               one->applied().compact().client_interval_count() >=
                   core_.options.fold_writers_min;
      });
  if (!any && states_.empty()) return;
  slices_.Begin();
  OnTimers(now);
}

void Folder::OnTimers(Now /*now*/) {
  for (const auto& partition : slices_.Take()) Maintain(*partition);
  if (again_.empty() || core_.steady < again_at_) return;
  again_at_ = core_.steady + kFoldAgainAfter;
  Partition& partition = core_.Get(again_.extract(again_.begin()).value());
  if (MayWrite(partition) && core_.steady >= rests_until_)
    Make(partition, states_[partition.id()]);
}

void Folder::OnTurnFailed(const FailedTurn& /*why*/) {
  rests_until_ = core_.steady + kFoldingRest;
}

bool Folder::MayWrite(const Partition& partition) const {
  return core_.IsOwner(partition.id()) && partition.state().May(Use::kHold) &&
         core_.RoomOnDisk(SpaceUse::kRepair).ok();
}

void Folder::Maintain(Partition& partition) {
  FoldTable& table = partition.folds();
  table.ClearCache();
  if (!table.missing().empty()) FetchMissing(partition);
  if (!MayWrite(partition) || core_.steady < rests_until_) return;
  State& state = states_[partition.id()];
  Ask(partition, state);
  if (state.unconfirmed) Offer(partition, state);
  if (state.untried.empty() &&
      std::exchange(state.tried_version, partition.version()) !=
          partition.version()) {
    state.untried = table.known().Minus(table.own());
  }
  AdoptSome(partition, state.untried);
  Make(partition, state);
}

// --- Making ---

absl::StatusOr<crdt::EventSet> Folder::Choose(Partition& partition,
                                              State& state) const {
  const size_t min = core_.options.fold_writers_min;
  const crdt::EventSet foldable =
      partition.applied().compact().OfClients().Minus(partition.log().events());
  const size_t runs = foldable.interval_count();
  state.not_due = std::min(state.not_due, runs);
  if (runs < state.not_due + min) return crdt::EventSet();
  std::vector<crdt::DotRun> chosen;

  const size_t runs_max =
      runs > kLargeContextRuns ? kFoldRunsMax : kFoldRunsPerTurn;
  absl::Status status;
  size_t due = 0;
  crdt::ActorId writer{};
  foldable.ForEachRun([&](const crdt::DotRun& first) {
    if (std::exchange(writer, first.actor) == first.actor) return true;
    const auto folded = partition.folds().RunsOf(writer);
    status = folded.status();
    if (!status.ok()) return false;
    // Only an administrator gets this far. The rest stays in E.
    if (folded->size() >= 8 * kWriterRunsMax) return true;
    const crdt::EventSet its = foldable.OfActor(writer);
    const size_t folds = CountFolds(*folded);
    bool ended = false;
    its.ForEachRun([&ended](const crdt::DotRun& run) {
      return !(ended = crdt::HasLastWord(run));
    });
    const size_t weight = (ended || folds < kFoldsOfDueWriter ? 1 : 0) +
                          its.interval_count() / kRunsPerDueWriter;
    const uint64_t dice =
        SplitMix(crdt::ActorBits(writer) ^
                 SplitMix(partition.folds().run_count()).Next())
            .Next();
    if (weight == 0 && std::cmp_less(std::countr_zero(dice), folds))
      return true;
    due += weight;
    its.ForEachRun([&](const crdt::DotRun& run) {
      chosen.push_back(run);
      return chosen.size() < runs_max;
    });
    return chosen.size() < runs_max;
  });
  DOVETAIL_RETURN_IF_ERROR(status);
  const bool enough = due >= min || chosen.size() >= runs_max;
  state.not_due = enough ? 0 : runs - std::min(runs, due);
  return enough ? crdt::EventSet::OfRuns(std::move(chosen)) : crdt::EventSet();
}

void Folder::Make(Partition& partition, State& state) {
  const PartitionId id = partition.id();
  if (!core_.flags.complete || state.unconfirmed ||
      core_.quorum.StandingOf(id) != Standing::kComplete ||
      !(core_.quorum.IsFirstOwner(id) ||
        DOVETAIL_BUGGIFY("folds: any owner makes one"))) {
    return;
  }
  absl::StatusOr<crdt::EventSet> events = Choose(partition, state);
  if (events.ok() && events->empty()) return;
  const Fold fold{FoldOf(core_.identity.actor, state.made + 1),
                  events.value_or(crdt::EventSet())};
  const absl::Status stored =
      events.ok() ? partition.folds().Learn(fold) : events.status();
  if (absl::IsDataLoss(stored)) ++core_.stats.corruptions;
  if (!stored.ok()) return;  // until the next round
  DOVETAIL_MARK("folds: one is made");
  if (DOVETAIL_SIMULATED) TellFold(id, fold);
  ++state.made;
  core_.touched.push_back(id);
  state.unconfirmed = fold.name;
  Offer(partition, state);
}

void Folder::Offer(Partition& partition, State& state) {
  crdt::EventSet folds;
  folds.Insert(*state.unconfirmed);
  const std::vector<NodeId> others = core_.OtherOwners(partition.id());
  // A failed turn may have taken it back, or hash-tree repair brought it.
  if (!folds.IsSubsetOf(partition.folds().known()) ||
      partition.applied().Covers(folds)) {
    state.unconfirmed.reset();
  } else if (others.empty()) {
    state.unconfirmed.reset();
    if (AdoptSome(partition, folds)) MakeAgainSoon(partition.id());
  } else {
    for (const NodeId owner : others) {
      if (core_.peers.IsLinked(owner)) Answer(owner, partition, folds);
    }
  }
}

void Folder::MakeAgainSoon(PartitionId id) {
  if (again_.empty()) again_at_ = core_.steady + kFoldAgainAfter;
  again_.insert(id);
}

// --- Adopting ---

bool Folder::AdoptSome(Partition& partition, crdt::EventSet& folds) {
  const PartitionId id = partition.id();
  bool adopted = false;
  for (size_t runs = 0; !folds.empty() && runs < kFoldRunsPerTurn;) {
    const crdt::Dot name = PopFirst(folds);
    if (states_[id].unconfirmed == name || partition.applied().Covers(name))
      continue;
    absl::StatusOr<crdt::EventSet> events = partition.folds().Open(name);
    if (!events.ok()) {
      states_[id].tried_version = 0;  // another pass will try it again
      break;
    }
    runs += events->interval_count();
    if (!partition.applied().Covers(*events) &&
        !DOVETAIL_MUTANT("folds: adopted without their events")) {
      DOVETAIL_MARK("folds: one waits for its events");
      continue;
    }
    partition.AdoptFold({name, *std::move(events)});
    adopted = true;
  }
  if (!adopted) return false;
  core_.touched.push_back(id);
  partition.Checkpoint();  // the log does not record folds
  // Not after each fold of a backlog.
  if (states_[id].wanted.IsSubsetOf(partition.folds().known()))
    sync_.TellAll(id);
  return true;
}

void Folder::OnPeerHas(NodeId from, PartitionId id,
                       const crdt::EventSet& events) {
  Partition& partition = core_.Get(id);
  crdt::EventSet folds = FoldsIn(events).Minus(partition.folds().own());
  if (folds.empty() || !MayWrite(partition)) return;
  Fetch(from, id, folds);
  State& state = states_[id];
  if (state.unconfirmed && folds.Contains(*state.unconfirmed)) {
    state.unconfirmed.reset();
    MakeAgainSoon(id);
  }
  folds = folds.Intersect(partition.folds().known());
  AdoptSome(partition, folds);
}

// --- Fetching ---

bool Folder::Fetch(NodeId from, PartitionId id, const crdt::EventSet& events) {
  const Partition& partition = core_.Get(id);
  crdt::EventSet unknown = FoldsIn(events).Minus(partition.folds().known());
  if (unknown.empty()) return true;
  if (!MayWrite(partition)) return false;
  DOVETAIL_MARK("folds: unknown ones are fetched");
  State& state = states_[id];
  state.source = from;
  state.wanted = std::move(unknown);
  Ask(partition, state);
  return false;
}

void Folder::Ask(const Partition& partition, State& state) {
  state.wanted.Subtract(partition.folds().known());
  if (state.wanted.empty() || core_.steady < state.ask_again_at ||
      !core_.peers.IsLinked(state.source))
    return;
  state.ask_again_at =
      core_.steady + kFetchAgainAfter + core_.peers.AllowanceFor(state.source);
  core_.Send(state.source, partition.id(), FoldMessage{state.wanted, {}});
}

void Folder::FetchMissing(Partition& partition) {
  for (const NodeId owner : core_.OwnersAndBefore(partition.id())) {
    if (!core_.peers.IsLinked(owner)) continue;
    core_.Send(owner, partition.id(),
               FoldMessage{partition.folds().missing(), {}});
  }
  int& rounds = states_[partition.id()].rounds_missing;
  if (!core_.options.accept_loss || ++rounds < kMissingFoldRoundsMax) return;
  rounds = 0;
  core_.touched.push_back(partition.id());
  const absl::Status accepted = partition.folds().AcceptLoss();
  if (accepted.ok()) ++core_.stats.losses_accepted;
  if (absl::IsDataLoss(accepted)) ++core_.stats.corruptions;
}

void Folder::Answer(NodeId to, const Partition& partition,
                    const crdt::EventSet& wanted) {
  FoldTable& table = partition.folds();
  crdt::EventSet folds = wanted.Intersect(table.known()).Minus(table.missing());
  FoldMessage answer;
  for (size_t runs = 0; !folds.empty() && runs < kFoldRunsPerTurn;) {
    const crdt::Dot name = PopFirst(folds);
    absl::StatusOr<crdt::EventSet> events = table.Open(name);
    if (!events.ok()) break;  // the peer asks again
    runs += events->interval_count();
    answer.folds.push_back({name, *std::move(events)});
    if (DOVETAIL_BUGGIFY("folds: one in an answer")) break;
  }
  if (!answer.folds.empty()) core_.Send(to, partition.id(), std::move(answer));
}

void Folder::OnMessage(NodeId from, PartitionId id,
                       const FoldMessage& message) {
  Partition& partition = core_.Get(id);
  FoldTable& table = partition.folds();
  Answer(from, partition, message.wanted);
  crdt::EventSet learnt;
  for (const Fold& fold : message.folds) {
    const bool is_new =
        MayWrite(partition) && !table.known().Contains(fold.name);
    if (!is_new && !table.missing().Contains(fold.name)) continue;
    const absl::Status stored = table.Learn(fold);
    if (absl::IsDataLoss(stored)) ++core_.stats.corruptions;
    if (!stored.ok()) break;  // it is fetched again
    learnt.Insert(fold.name);
  }
  if (learnt.empty()) return;
  core_.touched.push_back(id);
  states_[id].rounds_missing = 0;
  if (!table.missing().empty())
    core_.Send(from, id, FoldMessage{table.missing(), {}});
  if (!MayWrite(partition)) return;
  State& state = states_[id];
  const bool was_wanted = !state.wanted.Intersect(learnt).empty();
  AdoptSome(partition, learnt);
  if (!was_wanted) return;
  state.ask_again_at = core_.steady;
  Ask(partition, state);
  // Hash-tree repair may have waited for the table.
  if (state.wanted.empty()) sync_.PullFrom(from, id);
}

}  // namespace dovetail::replica
