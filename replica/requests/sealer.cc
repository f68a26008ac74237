#include "replica/requests/sealer.h"

#include <algorithm>

#include "crdt/hooks.h"
#include "replica/causality/seal.h"
#include "replica/partition/partition.h"

namespace dovetail::replica {
namespace {

// So many times seal_intervals_min, and a read does not wait for a majority to
// have a seal: 22 KB by default.
constexpr size_t kUrgentFactor = 16;
// So many, and a token is about to exceed kSessionTokenBytesMax. A seal that
// some owner may not know is then better than a read that fails.
constexpr size_t kTokenIntervalsMax = 16'000;
// No seal is written for so long after a failed turn: on a full disk each would
// fail another one, and the reads in it.
constexpr absl::Duration kRestAfterFailure = absl::Seconds(30);

void TellMeaning(PartitionId id, crdt::Dot seal, const crdt::EventSet& events) {
  events.ForEachRun([&](const crdt::DotRun& run) {
    DOVETAIL_TELL("seal: stands for", seal.counter, Index(id),
                  crdt::ActorBits(run.actor), run.first, run.count,
                  crdt::ActorBits(seal.actor));
    return true;
  });
}

}  // namespace

Sealer::Own& Sealer::OwnOf(PartitionId id) {
  Own& own = own_[id];
  const crdt::EventSet& here = core_.Get(id).seals();
  if (own.used && !here.Contains(own.used->seal)) own.used.reset();
  if (own.fresh && !here.Contains(own.fresh->seal)) own.fresh.reset();
  return own;
}

void Sealer::CatchUp(PartitionId id, Own& own) {
  crdt::EventSet now = core_.Get(id).applied().compact().OfClients();
  if (own.used || own.fresh) {
    const crdt::EventSet added = now.Minus(own.recent);
    const crdt::EventSet folded = own.recent.Minus(now);
    for (std::optional<Sealed>* const sealed : {&own.used, &own.fresh}) {
      if (!*sealed) continue;
      (*sealed)->since.UnionWith(added);
      (*sealed)->since.Subtract(folded);
    }
  }
  own.recent = std::move(now);
}

Sealer::Sealed Sealer::Make(PartitionId id, Own& own) {
  const crdt::Dot seal = SealOf(core_.identity.actor, ++own.made);
  if (DOVETAIL_SIMULATED) TellMeaning(id, seal, own.recent);
  crdt::EventSet seals;
  seals.Insert(seal);
  core_.Get(id).AddSeals(seals);
  core_.touched.push_back(id);
  return {seal};
}

size_t Sealer::Unsealed(const Own& own) {
  return (own.used ? own.used->since : own.recent).interval_count();
}

bool Sealer::MayWrite(PartitionId id) const {
  return core_.steady >= rests_until_ && core_.Get(id).state().May(Use::kHold);
}

void Sealer::OnTurnFailed(const FailedTurn& /*why*/) {
  if (DOVETAIL_BUGGIFY("seal: no rest after a failed turn")) return;
  rests_until_ = core_.steady + kRestAfterFailure;
}

bool Sealer::MostHaveFresh(PartitionId id, const Own& own) const {
  const auto owners = core_.placement.Owners(id);
  const auto have = std::ranges::count_if(owners, [&](NodeId owner) {
    return owner == core_.identity.self || own.have_fresh.contains(owner);
  });
  return 2 * static_cast<size_t>(have) > owners.size();
}

void Sealer::Renew(PartitionId id) {
  const Partition& partition = core_.Get(id);
  Own& own = OwnOf(id);
  if (own.fresh && MostHaveFresh(id, own)) {
    own.used = std::exchange(own.fresh, std::nullopt);
  }
  if (std::exchange(own.version, partition.version()) != partition.version()) {
    CatchUp(id, own);
  }
  if (!own.fresh && Unsealed(own) >= core_.options.seal_intervals_min &&
      MayWrite(id)) {
    own.fresh = Make(id, own);
    own.have_fresh.clear();
  }
}

void Sealer::Round(Now now) {
  std::erase_if(offers_, [this](const auto& entry) {
    return Take(entry.first.first, entry.second);
  });
  slices_.Begin();
  OnTimers(now);
}

void Sealer::OnTimers(Now /*now*/) {
  for (const auto& partition : slices_.Take()) {
    const PartitionId id = partition->id();
    if (core_.IsOwner(id)) {
      Renew(id);
    } else if (const auto own = own_.find(id); own != own_.end()) {
      own->second = {.made = own->second.made};
    }
  }
}

crdt::EventSet Sealer::Shorten(PartitionId id, crdt::EventSet answered) {
  // Who has a seal has its events, so these say all that the seals would.
  answered.Subtract(SealsIn(answered));
  const size_t min = core_.options.seal_intervals_min;
  const size_t intervals = answered.interval_count();
  if (intervals < min || !core_.IsOwner(id)) return answered;
  Own& own = OwnOf(id);
  CatchUp(id, own);
  if (Unsealed(own) >= kUrgentFactor * min && MayWrite(id)) {
    DOVETAIL_MARK("seal: used before others have it");
    own.used = Make(id, own);
    own.fresh.reset();
    tell_(id);
  }
  if (!own.used) return answered;
  DOVETAIL_MARK("seal: a token has one");
  // A failed turn may have taken back some of `since`.
  const crdt::EventSet since = own.used->since.Intersect(answered);
  answered.Subtract(own.recent);
  if (!DOVETAIL_MUTANT("seal: stands for what came after it")) {
    answered.UnionWith(since);
  }
  answered.Insert(own.used->seal);
  return answered;
}

bool Sealer::Take(PartitionId id, const Offer& offer) {
  Partition& partition = core_.Get(id);
  if (!core_.IsOwner(id) || offer.seals.IsSubsetOf(partition.seals())) {
    return true;
  }
  if (!MayWrite(id) || (!partition.applied().Covers(offer.events) &&
                        !DOVETAIL_MUTANT("seal: taken without its events"))) {
    return false;
  }
  partition.AddSeals(offer.seals);
  core_.touched.push_back(id);
  return true;
}

void Sealer::OnSummary(NodeId from, PartitionId id, const Summary& summary) {
  if (summary.seals.empty()) return;
  Own& own = own_[id];
  if (own.fresh && summary.seals.Contains(own.fresh->seal)) {
    own.have_fresh.insert(from);
  }
  // Under load each summary names events that are still on their way here; by
  // the next one they have come.
  if (const auto earlier = offers_.extract({id, from})) {
    Take(id, earlier.mapped());
  }
  if (summary.seals.IsSubsetOf(core_.Get(id).seals())) return;
  Offer offer{summary.seals, summary.applied.OfClients()};
  offer.events.UnionWith(FoldsIn(summary.applied));
  if (Take(id, offer)) return;
  DOVETAIL_MARK("seal: waits for its events");
  offers_[{id, from}] = std::move(offer);
}

}  // namespace dovetail::replica
