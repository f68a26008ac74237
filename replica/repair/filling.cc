#include "replica/repair/filling.h"

#include <algorithm>
#include <string>
#include <vector>

#include "crdt/hooks.h"
#include "replica/lease_extension.h"

namespace dovetail::replica {
namespace {

// Whether the partition has had all of that; not if nothing has been said.
bool Covers(const Partition& partition, const Sync::Word& word) {
  return word.events != nullptr && partition.applied().Covers(*word.events);
}

}  // namespace

// A ring without another before it asks nothing to be written down. The next
// one has to find it.
void Filling::BeforePlacement(const Placement& next) {
  if (!next.moves()) return;
  for (const auto& partition : core_.partitions) {
    partition->repair().ForgetLook();
    const PartitionId id = partition->id();
    if (!core_.IsOwner(id) || partition->state().emptying()) continue;
    const bool complete = core_.quorum.StandingOf(id) == Standing::kComplete;
    if (complete && !partition->tenure()) WriteDown(*partition, true);
  }
}

void Filling::Open() {
  opened_at_ = core_.steady;
  OnPlacement(core_.time);
}

void Filling::OnPeers() {
  for (const auto& partition : core_.partitions) LookAtNewborn(*partition);
}

void Filling::OnWord(PartitionId partition) {
  LookAtNewborn(core_.Get(partition));
}

bool Filling::HasCaughtUp(const Partition& partition, NodeId node,
                          const Sync::Word& word) {
  const std::pair named(partition.id(), node);
  if (caught_up_.contains(named)) return true;
  // Under a newer ring it may have handed the partition to nodes that this
  // node's ring does not name.
  if (word.has_newer_ring &&
      !DOVETAIL_MUTANT("moves: a former owner completes a new disk"))
    return false;
  if (!Covers(partition, word)) return false;
  caught_up_.insert(named);
  return true;
}

void Filling::LookAtNewborn(Partition& partition) {
  if (!partition.state().newborn() && !partition.state().unheard()) return;
  const bool waits = partition.state().newborn() &&
                     !partition.state().emptying() && WaitsForAWord(partition);
  if (partition.state().unheard() == waits) return;
  DOVETAIL_MARK_IF("filling: who began with nothing waits for a word", waits);
  core_.touched.push_back(partition.id());
  partition.SetUnheard(waits);
}

bool Filling::WaitsForAWord(Partition& partition) {
  const PartitionId id = partition.id();
  if (core_.placement.moves()) {  // until its tenure says otherwise
    return core_.placement.Concerns(core_.identity.self, id);
  }
  if (!core_.IsOwner(id)) return false;
  const bool early = core_.steady < opened_at_ + core_.options.newborn_patience;
  bool all = true, waits = false;
  for (NodeId node : core_.OtherOwners(id)) {
    const Sync::Word word = sync_.WordOfAny(node, id);
    if (HasCaughtUp(partition, node, word)) continue;
    all = false;
    // Of who has spoken and is gone again it knows that it lacks something.
    const bool spoken = word.events != nullptr;
    waits = waits || early || spoken || core_.peers.IsUp(node);
  }
  const bool complete = all && partition.state().May(Use::kHold) &&
                        partition.repair().exact() &&
                        partition.repair().progress().lost.empty();
  if (complete) {
    DOVETAIL_MARK("filling: who began with nothing has all");
    std::erase_if(caught_up_,
                  [&](const auto& named) { return named.first == id; });
    core_.turn_synced = true;
  }
  WriteDown(partition, complete);
  return waits;
}

void Filling::OnPlacement(Now /*now*/) {
  for (const auto& partition : core_.partitions) LookAtNewborn(*partition);
  if (!core_.placement.moves()) return;
  for (const auto& partition : core_.partitions) {
    const PartitionId id = partition->id();
    if (!core_.IsOwner(id) || partition->state().emptying()) continue;
    if (core_.quorum.StandingOf(id) == Standing::kComplete) {
      WriteDown(*partition, true);
    } else if (!partition->tenure()) {
      // What it takes from now on, it takes as an owner: no budget of hints is
      // to apply to it when it is one no longer.
      WriteDown(*partition, false);
    }
  }
}

// Who is to be filled is so whatever it takes before the next try: it must not
// be known by holding nothing. The next turn that changes the partition writes
// that down beside it; alone it would make turns fail that write nothing.
void Filling::OnTurnFailed(const FailedTurn& /*why*/) {
  stranded_.clear();
  for (const PartitionId id : core_.touched) {
    Partition& partition = core_.Get(id);
    if (!core_.placement.moves() && !partition.state().newborn()) continue;
    // An empty owner that reaches no other serves reads, but is not complete.
    const bool is_complete =
        core_.quorum.StandingOf(id) == Standing::kComplete &&
        (core_.placement.moves() ||
         DOVETAIL_MUTANT("moves: a full disk completes a new disk"));
    if (!core_.IsOwner(id) || partition.state().emptying() ||
        partition.tenure() || is_complete) {
      continue;
    }
    DOVETAIL_MARK("filling: to be filled, though that cannot be written down");
    partition.SetTenure(
        {core_.placement.ring(), core_.placement.parent(), false});
  }
}

void Filling::WriteDown(Partition& partition, bool complete) {
  const Tenure tenure{core_.placement.ring(), core_.placement.parent(),
                      complete};
  if (partition.tenure() == tenure) return;
  core_.touched.push_back(partition.id());
  partition.SetTenure(tenure);
  core_.turn_synced |= complete && core_.placement.voted();
  if (complete && partition.state().unheard()) partition.SetUnheard(false);
}

void Filling::Round(Now now) {
  OnPlacement(now);  // again, where its turn failed
  if (!core_.placement.moves()) return;
  for (const auto& partition : core_.partitions) {
    const PartitionId id = partition->id();
    if (partition->tenure_unwritten()) core_.touched.push_back(id);
    if (!core_.IsOwner(id) ||
        core_.quorum.StandingOf(id) == Standing::kComplete ||
        !partition->state().May(Use::kHold) || !partition->repair().exact() ||
        !partition->repair().progress().lost.empty() || !HasAll(*partition)) {
      continue;
    }
    if (MustAskAllMembers(*partition) && !HasHeardAllMembers(*partition))
      continue;
    // Others drop what they hold on the strength of its word.
    if (partition->state().look() != Look::kDone &&
        !DOVETAIL_MUTANT("moves: complete unseen")) {
      partition->repair().AskForLook();
      ++core_.stats.bootstrap_steps;
      continue;
    }
    if (!HaveOldLeasesEnded(id)) continue;
    if (DOVETAIL_BUGGIFY("filling: complete a round later")) continue;
    DOVETAIL_MARK("filling: complete");
    ++core_.stats.filled;
    WriteDown(*partition, true);
    core_.turn_synced = true;
    sync_.TellAll(id);
  }
}

bool Filling::HaveOldLeasesEnded(PartitionId partition) {
  const absl::Duration since =
      has_all_since_.try_emplace(partition, core_.steady).first->second;
  return !core_.flags.redis ||
         core_.steady >= since + LeaseExtensionMax(core_.placement);
}

std::optional<Standing> Filling::CoveredStanding(const Partition& partition,
                                                 NodeId node) const {
  const PartitionId id = partition.id();
  if (node == core_.identity.self) return core_.quorum.ExactStandingOf(id);
  const std::optional<Standing> said = core_.quorum.ExactReportOf(id, node);
  if (!said || !Covers(partition, sync_.WordOfAny(node, id)))
    return std::nullopt;
  return said;
}

bool Filling::HasHeardRestOfRegion(const Partition& partition) const {
  const PartitionId id = partition.id();
  const Placement& placement = core_.placement;
  if (placement.FindGap(id, core_.peers.Region()) == nullptr) return false;
  uint32_t present = 0;
  uint32_t heard = 0;
  for (const NodeId node : placement.Before(id)) {
    const auto is_its_gap = [&](const RegionalGap& gap) {
      return gap.node == node && gap.disk == placement.Find(node)->disk &&
             gap.partitions.contains(id);
    };
    if (core_.peers.IsRemote(node) ||
        std::ranges::any_of(placement.gaps(), is_its_gap))
      continue;
    ++present;
    // One that is not whole was stranded, and has all that it could get.
    heard += CoveredStanding(partition, node) ? 1 : 0;
  }
  return heard >=
         std::min(HalfOf(placement.replicas_before(id, &core_.peers.Region())),
                  present);
}

std::vector<NodeId> Filling::CoveredWhole(const Partition& partition) const {
  std::vector<NodeId> whole = core_.OwnersAndBefore(partition.id());
  whole.push_back(core_.identity.self);
  std::erase_if(whole, [&](NodeId node) {
    return CoveredStanding(partition, node).value_or(Standing::kPartial) ==
           Standing::kPartial;
  });
  return whole;
}

bool Filling::HasHeardHalf(const Partition& partition) {
  const PartitionId id = partition.id();
  const Placement& placement = core_.placement;
  const std::vector<NodeId> whole = CoveredWhole(partition);
  // Fewer than half are left only if an operator has accepted that.
  const auto has_half = [&](const std::string* region) {
    return placement.CountIn(region, whole) >=
           std::min(HalfOf(placement.replicas_before(id, region)),
                    placement.CountIn(region, placement.Before(id)));
  };
  if (whole.empty() || !has_half(nullptr)) return false;
  if (has_half(&core_.peers.Region()) || HasHeardRestOfRegion(partition) ||
      DOVETAIL_MUTANT("votes: any region completes an owner"))
    return true;
  MarkStranded(id);
  return false;
}

void Filling::MarkStranded(PartitionId partition) {
  // The next ring may rely on what has arrived so far.
  if (stranded_.insert(partition).second) core_.turn_synced = true;
}

bool Filling::MustAskAllMembers(const Partition& partition) const {
  const PartitionId id = partition.id();
  const Placement& placement = core_.placement;
  if (!placement.voted() || placement.one_region() ||
      DOVETAIL_MUTANT("votes: any region completes an owner"))
    return false;
  const std::string& region = core_.peers.Region();
  const uint32_t half = HalfOf(placement.replicas_before(id, &region));
  return (placement.FindGap(id, region) != nullptr ||
          placement.CountIn(&region, placement.Before(id)) < half) &&
         placement.CountIn(&region, CoveredWhole(partition)) < half &&
         !DOVETAIL_MUTANT("votes: only previous owners are asked");
}

bool Filling::HasHeardAllMembers(const Partition& partition) {
  const PartitionId id = partition.id();
  bool is_receiving = false;
  bool lacks_absent = false;
  for (const auto& [node, member] : core_.placement.members()) {
    if (node == core_.identity.self || member.is_former ||
        member.region != core_.peers.Region() ||
        CoveredStanding(partition, node))
      continue;
    if (core_.peers.IsUp(node)) sync_.PullFrom(node, id);
    if (core_.peers.IsUp(node) &&
        !Covers(partition, sync_.WordOfAny(node, id))) {
      is_receiving = true;
    } else {
      lacks_absent = true;  // down, or on a disk that the ring does not name
    }
  }
  if (is_receiving) return false;
  if (!lacks_absent ||
      core_.placement.commit() == Placement::Commit::kVotedForced)
    return true;
  MarkStranded(id);
  return false;
}

bool Filling::HasAll(const Partition& partition) {
  const PartitionId id = partition.id();
  const Placement& placement = core_.placement;
  const absl::Span<const NodeId> before = placement.Before(id);
  const auto others_before = static_cast<uint32_t>(
      std::count_if(before.begin(), before.end(),
                    [&](NodeId node) { return node != core_.identity.self; }));
  const uint32_t majority = placement.replicas_before(id) / 2 + 1;
  const uint32_t wanted = DOVETAIL_MUTANT("moves: one word is enough")
                              ? std::min(1u, others_before)
                              : std::min(majority, others_before);
  uint32_t whole = 0;
  bool heard_all = true;
  for (NodeId node : core_.OwnersAndBefore(id)) {
    const Sync::Word word = sync_.WordOfAny(node, id);
    const bool covered = Covers(partition, word);
    // One that is out of reach may have been handed more since its last word.
    heard_all =
        heard_all && covered &&
        (core_.peers.IsUp(node) ||
         DOVETAIL_MUTANT("moves: the last word of a lost peer will do"));
    // What a new owner lacks itself is no reason to wait for its word.
    const bool matters =
        placement.OwnedBefore(node, id) || word.standing == Standing::kComplete;
    if (!covered && matters && core_.peers.IsUp(node)) return false;
    whole += covered && word.standing != Standing::kPartial ? 1 : 0;
  }
  DOVETAIL_MARK_IF("filling: complete, though few are whole",
                   whole < wanted && heard_all);
  // Of those of before nobody else may be left: then it is for this node to
  // say, if its own disk has what it had.
  const bool enough =
      wanted > 0 || core_.quorum.StandingOf(id) != Standing::kPartial;
  if (placement.voted() ? HasHeardHalf(partition) : whole >= wanted && enough)
    return true;
  if (placement.commit() == Placement::Commit::kVoted &&
      !DOVETAIL_MUTANT("votes: partial copies complete an owner"))
    return false;
  // Of those of before too many have lost their disks, or never got it all
  // before the next ring came: then it is with owners of a still older one.
  if (!heard_all) return false;
  const std::vector<NodeId> ahead = sync_.OutsidersAhead(id);
  for (NodeId node : ahead) {
    DOVETAIL_MARK("filling: asks an outsider whether it still has that");
    sync_.PullFrom(node, id);
  }
  return ahead.empty();
}

}  // namespace dovetail::replica
