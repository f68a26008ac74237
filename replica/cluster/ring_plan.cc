#include "replica/cluster/ring_plan.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/types/span.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "replica/hash.h"

namespace dovetail::replica {
namespace {

using Members = std::map<NodeId, RingMember>;

absl::Status Refusal(NodeId id, const RingMember* member,
                     absl::string_view why) {
  const std::string name =
      member != nullptr && !member->name.empty()
          ? absl::StrCat("\"", member->name, "\"")
          : absl::StrCat("node ", static_cast<uint64_t>(id));
  return absl::InvalidArgumentError(absl::StrCat(name, " ", why));
}

// A new member must not stand where another does: a member that was replaced
// finds its own place taken when it comes back. The next free one by hashing.
uint64_t FreePlace(uint64_t wanted, const Members& members) {
  std::set<uint64_t> taken;
  for (const auto& [id, member] : members) taken.insert(PlaceOf(member));
  uint64_t place = wanted;
  while (place == 0 || taken.contains(place)) {
    std::string bytes;
    crdt::Writer(&bytes).Fixed64(place);
    place = HashBytes(bytes).high;
  }
  return place;
}

absl::Status AddMember(RingMember member, uint64_t place, Members& members) {
  const auto found = members.find(member.id);
  if (found != members.end()) {
    return Refusal(member.id, &found->second, "is already a member");
  }
  member.place = place;
  const NodeId id = member.id;
  members.emplace(id, std::move(member));
  return absl::OkStatus();
}

// All but joins, of whoever is a member now.
absl::Status ApplyToOld(const StagedChange& change, const Members& old,
                        Members& members) {
  if (change.kind == ChangeKind::kJoin || change.kind == ChangeKind::kReplicas)
    return absl::OkStatus();
  const auto found = old.find(change.subject);
  if (found == old.end()) {
    return Refusal(change.subject, nullptr,
                   change.kind == ChangeKind::kLeave
                       ? "cannot leave: it is not a member"
                   : change.kind == ChangeKind::kRemove
                       ? "cannot be removed: it is not a member"
                   : change.kind == ChangeKind::kWeight
                       ? "cannot change its weight: it is not a member"
                       : "cannot be replaced: it is not a member");
  }
  switch (change.kind) {
    case ChangeKind::kJoin:
    case ChangeKind::kReplicas:
      break;
    case ChangeKind::kLeave:
    case ChangeKind::kRemove:
      members.erase(change.subject);
      break;
    case ChangeKind::kWeight:
      members.at(change.subject).weight = change.weight;
      break;
    case ChangeKind::kReplace: {
      const auto by = old.find(change.member.id);
      if (by != old.end()) {
        return Refusal(by->first, &by->second,
                       "cannot replace another member: it is already a member");
      }
      members.erase(change.subject);
      return AddMember(change.member, PlaceOf(found->second), members);
    }
  }
  return absl::OkStatus();
}

// Each new member makes up for one node of its region that is out. Within a
// zone it inherits that node's place, so that no other partitions move. That
// node stays out: it may still return with writes that no other node has.
void FillVacancies(std::map<NodeId, StagedChange>& changes,
                   std::vector<RingMember>& out) {
  std::vector<RingMember*> joining;
  for (auto& [subject, change] : changes) {
    if (change.kind == ChangeKind::kJoin) joining.push_back(&change.member);
  }
  const auto match_by = [&](auto key) {
    std::erase_if(joining, [&](RingMember* member) {
      const auto vacancy = std::ranges::find_if(out, [&](const RingMember& it) {
        return key(it) == key(*member) &&
               (it.weight > 0 || it.id == member->id);
      });
      if (vacancy == out.end()) return false;
      const bool vacant = std::exchange(vacancy->weight, 0) > 0;
      if (vacant && vacancy->zone == member->zone)
        member->place = vacancy->place;
      if (vacancy->id == member->id) out.erase(vacancy);
      return vacant;
    });
  };
  match_by([](const RingMember& it) { return it.id; });
  match_by([](const RingMember& it) { return std::pair(it.region, it.zone); });
  match_by([](const RingMember& it) { return it.region; });
}

// Takes `dead` out, and resolves the changes that concern nodes that are out.
// Those that are replaced are added to `old`.
absl::StatusOr<VotedRing> UpdateOutNodes(
    const CommittedRing& ring, const std::vector<NodeId>& dead,
    std::map<NodeId, StagedChange>& changes, Members& old) {
  VotedRing voted = ring.voted().value_or(VotedRing());
  const auto forget_out = [&voted](NodeId id) {
    voted.full_weights.erase(id);
    return std::erase_if(voted.out, [id](const RingMember& it) {
             return it.id == id;
           }) > 0;
  };
  // Any commit ends the wait for the owners in the ring before. The autopilot
  // may have taken out a node while its departure was staged.
  std::erase_if(changes, [&](const auto& staged) {
    const auto& [id, change] = staged;
    const bool removes = change.kind == ChangeKind::kRemove;
    return ((removes || change.kind == ChangeKind::kLeave) && forget_out(id)) ||
           (removes && FormerMember(ring, id) != nullptr);
  });
  for (const NodeId id : dead) {
    changes[id] = Leave(id);
    RingMember& entry = voted.out.emplace_back(old.at(id));
    if (voted.full_weights.contains(id)) entry.weight = voted.full_weights[id];
  }
  for (auto& [subject, change] : changes) {
    voted.full_weights.erase(subject);
    if (change.kind != ChangeKind::kReplace) continue;
    forget_out(change.member.id);
    if (const RingMember* const replaced = voted.FindOut(subject)) {
      if (replaced->weight == 0) {
        return absl::FailedPreconditionError(
            absl::StrCat(replaced->name,
                         " has no partitions left to take over; use `dovetail "
                         "cluster join` and `remove` instead"));
      }
      old[subject] = *replaced;
      forget_out(subject);
    }
  }
  for (const NodeId id : dead) {
    if (voted.FindOut(id)->weight == 0) voted.full_weights[id] = 0;
  }
  FillVacancies(changes, voted.out);
  if (voted.out.size() <= kMembersMax) return voted;
  return absl::ResourceExhaustedError(
      absl::StrCat("more than ", kMembersMax,
                   " dead nodes would be out; run `dovetail cluster remove` "
                   "for those that will not return"));
}

absl::Status ApplyReplicas(const ClusterConfig& config,
                           const std::map<NodeId, StagedChange>& changes,
                           RingSpec& target) {
  if (config.origin && !config.ring->voted()) {
    target.replicas = std::max(target.replicas, config.origin->replicas_goal);
  }
  std::map<std::string, uint32_t> wanted;  // "everywhere" sorts first
  for (const auto& [subject, change] : changes) {
    if (change.kind == ChangeKind::kReplicas)
      wanted[change.member.region] = change.weight;
  }
  if (wanted.empty()) return absl::OkStatus();
  for (const auto& [region, replicas] : wanted) {
    if (region.empty()) {
      target.replicas = replicas;
      target.replicas_in_region.clear();
    } else if (std::ranges::count(target.members, region, &RingMember::region) >
               0) {
      target.replicas_in_region[region] = replicas;
    } else {
      return absl::InvalidArgumentError(
          absl::StrCat("no member is in region ", crdt::Word(region)));
    }
  }
  for (const auto& [bucket, info] : config.buckets.All()) {
    const absl::Status fits = CheckSettings(info.settings, target);
    if (fits.ok()) continue;
    return absl::InvalidArgumentError(
        absl::StrCat("bucket ", crdt::Word(bucket), " needs more replicas (",
                     fits.message(), "); update it first"));
  }
  return absl::OkStatus();
}

std::map<NodeId, NodeChange> CountNodes(const Ring& before, const Ring& after) {
  std::map<NodeId, NodeChange> nodes;
  for (const Ring* ring : {&before, &after}) {
    for (const RingMember& member : ring->spec().members) {
      nodes[member.id].id = member.id;
      nodes[member.id].name = member.name;
    }
    for (uint32_t p = 0; p < ring->partitions(); ++p) {
      for (const NodeId owner : ring->Owners(static_cast<PartitionId>(p))) {
        ++(ring == &before ? nodes[owner].before : nodes[owner].after);
      }
    }
  }
  return nodes;
}

// Who is in `these` and not in `those`, in order.
std::vector<NodeId> Without(absl::Span<const NodeId> these,
                            absl::Span<const NodeId> those) {
  std::vector<NodeId> rest;
  for (const NodeId id : these) {
    if (std::find(those.begin(), those.end(), id) == those.end()) {
      rest.push_back(id);
    }
  }
  std::sort(rest.begin(), rest.end());
  return rest;
}

void FindShortfalls(const Ring& ring, Plan& plan) {
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    const auto partition = static_cast<PartitionId>(p);
    for (const std::string& region : ring.regions()) {
      std::set<std::string> zones;
      uint32_t owners = 0;
      for (const NodeId owner : ring.Owners(partition)) {
        const RingMember* member = ring.Find(owner);
        if (member->region != region) continue;
        ++owners;
        zones.insert(member->zone);
      }
      const Shortfall found{partition, region, ring.replicas_wanted(region),
                            owners, static_cast<uint32_t>(zones.size())};
      if (found.owners < found.wanted) plan.below_n.push_back(found);
      if (found.zones < found.owners) plan.zones_shared.push_back(found);
    }
  }
}

std::vector<Hash128> AncestorsOfNext(const CommittedRing& ring) {
  std::vector<Hash128> ancestors = {ring.digest()};
  for (const Hash128& older : ring.ancestors()) {
    if (ancestors.size() < kAncestorsMax) ancestors.push_back(older);
  }
  return ancestors;
}

}  // namespace

absl::StatusOr<CommittedRing> FirstRing(RingSpec ring, NodeId committed_by) {
  ring.epoch = 1;
  return CommittedRing::Make(std::move(ring), committed_by, {});
}

const RingMember* FormerMember(const CommittedRing& ring, NodeId id) {
  if (!ring.before() || FindMember(ring.ring(), id) != nullptr) return nullptr;
  return FindMember(ring.before()->ring, id);
}

absl::StatusOr<Plan> PlanFor(const CommittedRing& current, RingSpec target) {
  if (target.partitions != current.ring().partitions) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the cluster has ", current.ring().partitions, " partitions, not ",
        target.partitions,
        "; the number cannot change after the cluster was created"));
  }
  target.epoch = current.epoch() + 1;
  DOVETAIL_ASSIGN_OR_RETURN(const CommittedRing next,
                            CommittedRing::Make(std::move(target), NodeId{},
                                                AncestorsOfNext(current)));
  DOVETAIL_ASSIGN_OR_RETURN(const Ring before, Ring::Compute(current.ring()));
  DOVETAIL_ASSIGN_OR_RETURN(const Ring after, Ring::Compute(next.ring()));
  Plan plan;
  plan.base_epoch = current.epoch();
  plan.base_digest = current.digest();
  plan.target = next.ring();
  auto nodes = CountNodes(before, after);
  for (uint32_t p = 0; p < after.partitions(); ++p) {
    const auto partition = static_cast<PartitionId>(p);
    PartitionMove move{
        partition, Without(after.Owners(partition), before.Owners(partition)),
        Without(before.Owners(partition), after.Owners(partition))};
    for (const NodeId id : move.gains) ++nodes[id].gained;
    for (const NodeId id : move.losses) ++nodes[id].lost;
    if (!move.gains.empty() || !move.losses.empty()) {
      plan.moves.push_back(std::move(move));
    }
  }
  for (auto& [id, change] : nodes) plan.nodes.push_back(std::move(change));
  FindShortfalls(after, plan);
  return plan;
}

absl::StatusOr<Plan> MakePlan(const ClusterConfig& config) {
  if (!config.ring.has_value()) {
    return absl::FailedPreconditionError(
        "this node has not received a committed ring yet");
  }
  if (config.staged.empty()) {
    return absl::InvalidArgumentError("nothing is staged");
  }
  DOVETAIL_ASSIGN_OR_RETURN(Plan plan,
                            PlanChanges(config, config.staged.Effective()));
  for (const auto& [key, change] : config.staged.entries()) {
    plan.included.insert(key);
  }
  return plan;
}

absl::StatusOr<Plan> PlanChanges(const ClusterConfig& config,
                                 std::map<NodeId, StagedChange> changes,
                                 const std::vector<NodeId>& dead) {
  Members old;
  for (const RingMember& member : config.ring->ring().members) {
    old.emplace(member.id, member);
  }
  std::set<NodeId> removed;
  for (const auto& [subject, change] : changes) {
    if (change.kind == ChangeKind::kRemove) removed.insert(subject);
  }
  DOVETAIL_ASSIGN_OR_RETURN(VotedRing voted,
                            UpdateOutNodes(*config.ring, dead, changes, old));
  // Joins come last: the name or place of one who leaves may be taken.
  Members members = old;
  for (const auto& [subject, change] : changes) {
    DOVETAIL_RETURN_IF_ERROR(ApplyToOld(change, old, members));
  }
  for (const auto& [subject, change] : changes) {
    if (change.kind != ChangeKind::kJoin) continue;
    const uint64_t place = FreePlace(PlaceOf(change.member), members);
    DOVETAIL_RETURN_IF_ERROR(AddMember(change.member, place, members));
  }
  RingSpec target = config.ring->ring();
  target.members.clear();
  for (auto& [id, member] : members) target.members.push_back(member);
  DOVETAIL_RETURN_IF_ERROR(ApplyReplicas(config, changes, target));
  DOVETAIL_ASSIGN_OR_RETURN(Plan plan,
                            PlanFor(*config.ring, std::move(target)));
  plan.removed = std::move(removed);
  plan.out = std::move(voted.out);
  plan.full_weights = std::move(voted.full_weights);
  for (const auto& [subject, change] : changes) {
    // In vain where it has joined again by the same commit.
    const bool joined = members.contains(subject);
    if (change.kind == ChangeKind::kRemove && !joined) {
      plan.gone.push_back(subject);
    }
  }
  return plan;
}

absl::Status Commit(ClusterConfig& config, const Plan& plan,
                    NodeId committed_by) {
  if (!config.ring.has_value() || config.epoch() != plan.base_epoch) {
    return absl::FailedPreconditionError(absl::StrCat(
        "the ring is at epoch ", config.epoch(), " now; check the plan again"));
  }
  if (config.ring->digest() != plan.base_digest) {
    return absl::FailedPreconditionError(absl::StrCat(
        "another ring of epoch ", config.epoch(),
        " has been committed in the meantime; check the plan again"));
  }
  for (const StagedChanges::Key& key : plan.included) {
    if (config.staged.entries().contains(key)) continue;
    return absl::FailedPreconditionError(
        "the staged changes were modified; check the plan again");
  }
  DOVETAIL_ASSIGN_OR_RETURN(
      config.ring, CommittedRing::Make(
                       plan.target, committed_by, AncestorsOfNext(*config.ring),
                       RingBefore{config.ring->ring(), plan.gone}));
  config.staged.Clear(plan.included);
  return absl::OkStatus();
}

}  // namespace dovetail::replica
