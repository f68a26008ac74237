#include "replica/shard/quorum_rules.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

// Whether who was complete by the ring of `tenure`, and owns the partition by
// the ring before that of `placement`, has what its word as such an owner is
// taken for.
bool WasWholeBefore(const Tenure& tenure, const Placement& placement) {
  const RingStamp& before = placement.parent();
  if (placement.voted() &&
      placement.commit() != Placement::Commit::kVotedForced &&
      !DOVETAIL_MUTANT("votes: a skipped ring does not matter")) {
    return tenure.ring == before;
  }
  // By that ring; or by the one before it, if it slept through one that left
  // the partition with it.
  if (SameRing(tenure.ring, before) ||
      SameRing(tenure.ring, placement.grandparent())) {
    return true;
  }
  // By one that lost to this ring or to the one before, and grew from the same:
  // what it had by that, it still has, and has acknowledged nothing since by
  // the ring that it had not heard of.
  if (tenure.parent.epoch == 0) {
    return tenure.ring.epoch >= before.epoch;  // of an earlier version
  }
  return SameRing(tenure.parent, before) ||
         SameRing(tenure.parent, placement.grandparent());
}

}  // namespace

const Partition& QuorumRules::Get(PartitionId partition) const {
  DOVETAIL_CHECK(Index(partition) % identity_.shards == identity_.shard);
  return *partitions_.at(Index(partition) / identity_.shards);
}

bool QuorumRules::IsDiskAdmitted() const {
  const Placement::Member* const self =
      placement_.voted() ? placement_.Find(identity_.self) : nullptr;
  return self == nullptr || self->disk == identity_.disk ||
         DOVETAIL_MUTANT("votes: a new disk counts for quorums");
}

std::optional<Standing> QuorumRules::ExactStandingOf(
    PartitionId partition) const {
  if (!placement_.voted() || !IsDiskAdmitted()) return std::nullopt;
  return StandingOf(partition);
}

absl::Status QuorumRules::MayAnswer(PartitionId partition) const {
  const Partition& mine = Get(partition);
  const RangeProgress& progress = mine.repair().progress();
  const bool part =
      placement_.moves() && !progress.mending && progress.lost.empty();
  return part ? mine.state().Allows(Use::kHold) : Readable(partition);
}

bool QuorumRules::IsUnlisted(PartitionId partition) const {
  return Get(partition).state().unlisted() ||
         (placement_.voted() &&
          placement_.Concerns(identity_.self, partition) &&
          StandingOf(partition) == Standing::kPartial);
}

void QuorumRules::Publish(PartitionId partition, bool committed) {
  const bool lacks = IsUnlisted(partition);
  if (lacks || committed) board_.Set(partition, lacks);
  if (!placement_.ListsCompleteness()) return;
  board_.SetRing(partition, placement_.ring(),
                 committed && StandingOf(partition) == Standing::kComplete);
}

Standing QuorumRules::StandingOf(PartitionId partition) const {
  const Partition& mine = Get(partition);
  const std::optional<Tenure>& tenure = mine.tenure();
  const bool owner = placement_.Owns(identity_.self, partition);
  if (mine.repair().progress().filling || mine.state().unheard())
    return Standing::kPartial;
  if (!placement_.moves()) {
    return owner ? Standing::kComplete : Standing::kPartial;
  }
  const bool complete = tenure && tenure->complete;
  // Of a later one: this node's disk kept the tenure and lost the ring.
  if (owner && complete &&
      (SameRing(tenure->ring, placement_.ring()) ||
       tenure->ring.epoch > placement_.epoch() ||
       (DOVETAIL_MUTANT("moves: complete by any ring of that epoch") &&
        tenure->ring.epoch == placement_.epoch()))) {
    return Standing::kComplete;
  }
  if (!placement_.OwnedBefore(identity_.self, partition)) {
    return Standing::kPartial;
  }
  if (tenure ? !(complete && WasWholeBefore(*tenure, placement_))
             // Nothing has to be written down by a first ring, and who was
             // loaded with something was complete.
             : placement_.parent().epoch != 1 || mine.state().newborn()) {
    return Standing::kPartial;
  }
  const std::string* const region = &peers_.Region();
  const bool fewer =
      (placement_.replicas(partition) < placement_.replicas_before(partition) ||
       (placement_.voted() &&
        placement_.CountIn(region, placement_.Owners(partition)) <
            placement_.replicas_before(partition, region))) &&
      !DOVETAIL_MUTANT("votes: fewer owners need no bootstrap");
  return owner && !fewer ? Standing::kComplete : Standing::kBefore;
}

absl::Status QuorumRules::Readable(PartitionId partition) const {
  const Partition& mine = Get(partition);
  DOVETAIL_RETURN_IF_ERROR(mine.state().Allows(Use::kRead));
  if (placement_.moves() || !mine.state().unheard() ||
      DOVETAIL_MUTANT("filling: who has heard nobody has all")) {
    return absl::OkStatus();
  }
  DOVETAIL_MARK("read: before it has heard what there is");
  return absl::UnavailableError(
      absl::StrCat("partition ", Index(partition),
                   " is new on this node, which has not synced with the other "
                   "owners yet; try another owner"));
}

bool QuorumRules::IsProbablyWhole(NodeId node, PartitionId partition) const {
  if (node == identity_.self) {
    return StandingOf(partition) != Standing::kPartial;
  }
  const auto said = reports_.find({partition, node});
  if (said != reports_.end()) return said->second != Standing::kPartial;
  return placement_.moves() ? placement_.OwnedBefore(node, partition)
                            : placement_.Owns(node, partition);
}

bool QuorumRules::IsFirstOwner(PartitionId partition) const {
  for (const NodeId owner : placement_.Owners(partition)) {
    if (owner == identity_.self) return true;
    if (peers_.IsUp(owner) && IsProbablyWhole(owner, partition)) return false;
  }
  return false;
}

bool QuorumRules::AnotherIsWhole(PartitionId partition) const {
  const auto is_whole = [&](NodeId node) {
    return node != identity_.self && IsProbablyWhole(node, partition);
  };
  return std::ranges::any_of(placement_.Owners(partition), is_whole) ||
         std::ranges::any_of(placement_.Before(partition), is_whole);
}

void QuorumRules::OnReport(PartitionId partition, NodeId node,
                           const RingStamp& ring, Standing standing) {
  if (!IsNewerRing(placement_.ring(), ring))
    reports_[{partition, node}] = standing;
  if (!placement_.voted() || !placement_.moves()) return;
  exact_reports_.erase({partition, node});
  if (ring == placement_.ring()) exact_reports_[{partition, node}] = standing;
}

void QuorumRules::ForgetReports() {
  reports_.clear();
  exact_reports_.clear();
}

std::vector<NodeId> QuorumRules::ReportersOf(PartitionId partition) const {
  std::vector<NodeId> nodes;
  for (auto it = reports_.lower_bound({partition, NodeId{}});
       it != reports_.end() && it->first.first == partition; ++it)
    nodes.push_back(it->first.second);
  return nodes;
}

std::optional<Standing> QuorumRules::ExactReportOf(PartitionId partition,
                                                   NodeId node) const {
  const auto it = exact_reports_.find({partition, node});
  if (it == exact_reports_.end()) return std::nullopt;
  return it->second;
}

}  // namespace dovetail::replica
