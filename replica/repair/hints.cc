#include "replica/repair/hints.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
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

bool Hints::MayForget(const Partition& partition, Now now) {
  if (partition.empty()) return true;  // it had only fetched the fold table
  const PartitionId id = partition.id();
  const auto since = since_.try_emplace(id, now.steady).first->second;
  const size_t owners = core_.placement.Owners(id).size();
  // What it took as an owner is acknowledged on the strength of it.
  if (partition.tenure() &&
      !DOVETAIL_MUTANT("moves: what a former owner holds are hints")) {
    return owners > 0 && owners == sync_.CompleteOwnersThatHave(
                                       id, partition.applied().compact());
  }
  const uint32_t have = sync_.OwnersThatHave(id, partition.applied().compact());
  if (DOVETAIL_MUTANT("hints: dropped when one owner has them") && have > 0) {
    return true;
  }
  if (have == owners) return owners > 0;
  const bool old = now.steady - since >= core_.options.hint_age_max ||
                   DOVETAIL_BUGGIFY("hints: old already");
  DOVETAIL_MARK_IF("hints: an owner that stays away is given up",
                   old && have > owners / 2);
  return old && have > owners / 2;
}

void Hints::Round(Now now) {
  size_t budget = core_.options.empty_rows_per_turn;
  if (DOVETAIL_BUGGIFY("hints: emptied row by row")) budget = 1;
  next_slice_ = absl::InfiniteDuration();
  for (const auto& partition : core_.partitions) {
    if (budget == 0) break;
    const PartitionId id = partition->id();
    if (partition->state().emptying()) {
      DOVETAIL_MARK("hints: emptied in several turns");
    } else if (core_.IsOwner(id) ||
               (partition->empty() && partition->folds().empty()) ||
               partition->state().quarantined()) {
      since_.erase(id);
      continue;
    } else if (std::count(core_.touched.begin(), core_.touched.end(), id) > 0 ||
               !MayForget(*partition, now)) {
      // What this turn wrote is not on disk yet, where it would be removed.
      continue;
    } else {
      DOVETAIL_MARK("hints: forgotten");
      ++core_.stats.handed_over;
      since_.erase(id);
      partition->BeginEmptying();
    }
    core_.touched.push_back(id);  // even if it fails half-way
    const absl::StatusOr<size_t> removed = partition->EmptySome(budget);
    if (!removed.ok()) {
      ++core_.stats.corruptions;
      continue;
    }
    budget -= std::min(budget, *removed);
    if (core_.background_reads && partition->state().emptying() &&
        !std::exchange(reading_, true)) {
      core_.ReadInBackground(
          partition->NextToEmpty(core_.options.empty_rows_per_turn),
          [this](bool, Now) { reading_ = false; });
    }
  }
  // More of this one, or of those behind it.
  if (budget == 0)
    next_slice_ = now.steady + core_.options.empty_again_after / speedup_;
}

void Hints::OnRequestTimes(const RequestTimes& times) {
  constexpr int kSpeedupMax = 16;
  const bool slow =
      times.requests > 0 && times.p99 > core_.options.transfer_yield_floor;
  const bool emptying = next_slice_ != absl::InfiniteDuration();
  speedup_ = emptying && !slow ? std::min(speedup_ + 1, kSpeedupMax)
                               : std::max(speedup_ / 2, 1);
}

void Hints::OnTimers(Now now) {
  if (now.steady >= next_deadline()) Round(now);
}

absl::Status ShardCore::RoomToStandIn(PartitionId partition) const {
  if (IsOwner(partition) || Get(partition).tenure()) return absl::OkStatus();
  const uint64_t bytes = HintBytes();
  if (bytes < options.hint_bytes_max &&
      !DOVETAIL_BUGGIFY("hints: no room to stand in")) {
    return absl::OkStatus();
  }
  DOVETAIL_MARK("hints: no room");
  return absl::ResourceExhaustedError(absl::StrCat(
      "this node does not own partition ", Index(partition),
      " and already stores ", bytes, " bytes of hints; the limit is ",
      options.hint_bytes_max, " (hint_bytes_max)"));
}

uint64_t ShardCore::HintBytes() const {
  uint64_t bytes = 0;
  for (const auto& partition : partitions) {
    if (IsOwner(partition->id()) || partition->tenure()) continue;
    bytes += partition->log().bytes();
  }
  return bytes;
}

Standing ShardCore::StandingOf(PartitionId partition) const {
  const Partition& mine = Get(partition);
  const std::optional<Tenure>& tenure = mine.tenure();
  const bool owner = IsOwner(partition);
  if (mine.repair().progress().filling || mine.state().unheard())
    return Standing::kPartial;
  if (!placement.moves()) {
    return owner ? Standing::kComplete : Standing::kPartial;
  }
  const bool complete = tenure && tenure->complete;
  // Of a later one: this node's disk kept the tenure and lost the ring.
  if (owner && complete &&
      (SameRing(tenure->ring, placement.ring()) ||
       tenure->ring.epoch > placement.epoch() ||
       (DOVETAIL_MUTANT("moves: complete by any ring of that epoch") &&
        tenure->ring.epoch == placement.epoch()))) {
    return Standing::kComplete;
  }
  if (!placement.OwnedBefore(identity.self, partition)) {
    return Standing::kPartial;
  }
  if (tenure ? !(complete && WasWholeBefore(*tenure, placement))
             // Nothing has to be written down by a first ring, and who was
             // loaded with something was complete.
             : placement.parent().epoch != 1 || mine.state().newborn()) {
    return Standing::kPartial;
  }
  const std::string* const region = &Region();
  const bool fewer =
      (placement.replicas(partition) < placement.replicas_before(partition) ||
       (placement.voted() &&
        placement.CountIn(region, placement.Owners(partition)) <
            placement.replicas_before(partition, region))) &&
      !DOVETAIL_MUTANT("votes: fewer owners need no bootstrap");
  return owner && !fewer ? Standing::kComplete : Standing::kBefore;
}

absl::Status ShardCore::Readable(PartitionId partition) const {
  const Partition& mine = Get(partition);
  DOVETAIL_RETURN_IF_ERROR(mine.state().Allows(Use::kRead));
  if (placement.moves() || !mine.state().unheard() ||
      DOVETAIL_MUTANT("filling: who has heard nobody has all")) {
    return absl::OkStatus();
  }
  DOVETAIL_MARK("read: before it has heard what there is");
  return absl::UnavailableError(
      absl::StrCat("partition ", Index(partition),
                   " is new on this node, which has not synced with the other "
                   "owners yet; try another owner"));
}

bool ShardCore::IsProbablyWhole(NodeId node, PartitionId partition) const {
  if (node == identity.self) {
    return StandingOf(partition) != Standing::kPartial;
  }
  const auto said = standings.find({partition, node});
  if (said != standings.end()) return said->second != Standing::kPartial;
  return placement.moves() ? placement.OwnedBefore(node, partition)
                           : placement.Owns(node, partition);
}

bool ShardCore::AnotherIsWhole(PartitionId partition) const {
  const std::vector<NodeId> others = OwnersAndBefore(partition);
  return std::any_of(others.begin(), others.end(), [&](NodeId node) {
    return IsProbablyWhole(node, partition);
  });
}

bool ShardCore::IsFirstOwner(PartitionId partition) const {
  for (const NodeId owner : placement.Owners(partition)) {
    if (owner == identity.self) return true;
    if (IsUp(owner) && IsProbablyWhole(owner, partition)) return false;
  }
  return false;
}

}  // namespace dovetail::replica
