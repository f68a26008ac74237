// The part of Cluster that is about changes which wait for a commit.
#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/text.h"
#include "replica/cluster/cluster.h"

namespace dovetail::replica {
namespace {

bool IsGone(const Member& member) {
  return member.state == MemberState::kDead ||
         member.state == MemberState::kLeft;
}

RingMember MemberOf(const MemberInfo& info) {
  RingMember member;
  member.id = info.id;
  member.name = info.name;
  member.zone = info.zone;
  member.region = info.region;
  return member;
}

absl::Status NotKnown(const std::string& name) {
  return absl::InvalidArgumentError(absl::StrCat(
      "unknown node \"", name, "\"; start it with --join, then stage it"));
}

absl::Status IsMember(const std::string& name) {
  return absl::InvalidArgumentError(
      absl::StrCat("\"", name, "\" is already a member"));
}

// The members vote by themselves on rings that move no data, such as their
// first. That must not fail a commit whose plan was read just before.
bool HasSamePlanAsOn(uint64_t epoch, const ClusterConfig& config) {
  const std::optional<RingBefore>& before = config.ring->before();
  if (!before || config.staged.empty()) return false;
  RingSpec ring = config.ring->ring();
  ring.epoch = epoch;
  return ring == before->ring;
}

}  // namespace

absl::Status Cluster::Stage(StagedChange change, absl::Duration now) {
  DOVETAIL_RETURN_IF_ERROR(config_.staged.Stage(
      AuthorFor(config_.staged.seen()).id, std::move(change)));
  OnChanged(/*new_ring=*/false, std::nullopt, now);
  return absl::OkStatus();
}

const MemberInfo* Cluster::Known(const std::string& name) const {
  for (const auto& [id, member] : membership_.members()) {
    if (member.info.name == name) return &member.info;
  }
  return nullptr;
}

absl::StatusOr<NodeId> Cluster::MemberCalled(const std::string& name) const {
  for (const RingMember& member : ring_->spec().members) {
    if (member.name == name) return member.id;
  }
  if (const auto& voted = config_.ring->voted()) {
    const auto out = std::ranges::find(voted->out, name, &RingMember::name);
    if (out != voted->out.end()) return out->id;
  }
  return absl::InvalidArgumentError(absl::StrCat(
      "\"", name, "\" is not a member",
      Known(name) == nullptr ? ""
                             : "; the node is known but owns no partitions"));
}

absl::StatusOr<StagedChange> Cluster::NamedReplicas(
    const NamedChange& change) const {
  if (change.weight < 1 || change.weight > kReplicasMax) {
    return absl::InvalidArgumentError(absl::StrCat(
        "the replication factor must be from 1 to ", kReplicasMax));
  }
  return SetReplicas(change.name, change.weight);
}

absl::StatusOr<StagedChange> Cluster::Named(const NamedChange& change) const {
  if (change.kind == ChangeKind::kReplicas) return NamedReplicas(change);
  if (change.kind == ChangeKind::kRemove && !settled_) {
    for (const RingMember& owner : ring_before_->spec().members) {
      if (owner.name == change.name) return Remove(owner.id);
    }
  }
  DOVETAIL_ASSIGN_OR_RETURN(const NodeId subject, MemberCalled(change.name));
  switch (change.kind) {
    case ChangeKind::kJoin:
    case ChangeKind::kReplicas:
      break;
    case ChangeKind::kLeave:
      return replica::Leave(subject);
    case ChangeKind::kRemove:
      return Remove(subject);
    case ChangeKind::kWeight:
      if (change.weight > kWeightMax) {
        return absl::InvalidArgumentError(absl::StrCat(
            "weight ", change.weight, " is too high; the limit is ", kWeightMax,
            ", and ", kWeightDefault, " is the default"));
      }
      return SetWeight(subject, change.weight);
    case ChangeKind::kReplace: {
      const MemberInfo* by = Known(change.by);
      if (by == nullptr) return NotKnown(change.by);
      if (ring_->Find(by->id) != nullptr) return IsMember(change.by);
      return Replace(subject, MemberOf(*by));
    }
  }
  return absl::InvalidArgumentError("a member cannot join again");
}

absl::Status Cluster::StageNamed(const NamedChange& change,
                                 absl::Duration now) {
  DOVETAIL_ASSIGN_OR_RETURN(StagedChange staged, Named(change));
  // What could never be committed is not staged.
  ClusterConfig tried = config_;
  DOVETAIL_RETURN_IF_ERROR(
      tried.staged.Stage(AuthorFor(config_.staged.seen()).id, staged));
  DOVETAIL_RETURN_IF_ERROR(replica::MakePlan(tried).status());
  return Stage(std::move(staged), now);
}

absl::StatusOr<std::vector<std::string>> Cluster::StageJoins(
    const std::vector<std::string>& names, absl::Duration now) {
  std::map<std::string, const Member*> known;
  for (const auto& [id, member] : membership_.members()) {
    known.emplace(member.info.name, &member);
  }
  std::vector<const MemberInfo*> joining;
  for (const std::string& name : names) {
    const auto found = known.find(name);
    if (found == known.end()) {
      return NotKnown(name);
    }
    const NodeId id = found->second->info.id;
    if (ring_->Find(id) != nullptr && !voting_.Excluded().contains(id)) {
      return IsMember(name);
    }
    joining.push_back(&found->second->info);
  }
  if (names.empty()) {
    for (const auto& [name, member] : known) {
      if (IsGone(*member) || ring_->Find(member->info.id) != nullptr) continue;
      joining.push_back(&member->info);
    }
  }
  if (joining.empty()) {
    return absl::FailedPreconditionError(
        "every known live node is already a member");
  }
  std::vector<std::string> staged;
  for (const MemberInfo* info : joining) {
    if (ring_->Find(info->id) != nullptr) {
      voting_.CancelDrain(info->id, now);
      continue;
    }
    RingMember member = MemberOf(*info);
    const LoadTable::Known* const asked = loads_.Of(info->id);
    if (asked != nullptr && asked->load.weight > 0)
      member.weight = asked->load.weight;
    DOVETAIL_RETURN_IF_ERROR(config_.staged.Stage(
        AuthorFor(config_.staged.seen()).id, Join(std::move(member))));
    staged.push_back(info->name);
  }
  OnChanged(/*new_ring=*/false, std::nullopt, now);
  return staged;
}

void Cluster::Abort(absl::Duration now) {
  if (config_.staged.empty()) return;
  config_.staged.AbortAll();
  OnChanged(/*new_ring=*/false, std::nullopt, now);
}

void Cluster::PauseTransfers(bool paused, uint64_t wall_ms,
                             absl::Duration now) {
  config_.transfers = {
      StampAfter(config_.transfers.changed, process_.node, wall_ms), paused};
  OnChanged(/*new_ring=*/false, std::nullopt, now);
}

absl::Status Cluster::MarkRestore(const std::string& of_cluster,
                                  bool unfinished, uint64_t wall_ms,
                                  absl::Duration now) {
  if (!config_.complete) return NeedsCompleteConfig("restores");
  DOVETAIL_RETURN_IF_ERROR(
      config_.restores.Set(of_cluster, unfinished, process_.node, wall_ms));
  OnChanged(/*new_ring=*/false, std::nullopt, now);
  return absl::OkStatus();
}

absl::StatusOr<Plan> Cluster::MakePlan(CommitRule rule) const {
  if (config_.staged.empty() && rule != CommitRule::kSafe)
    return PlanChanges(config_, {});
  return replica::MakePlan(config_);
}

absl::Status Cluster::Commit(uint64_t base_epoch, absl::Duration now,
                             CommitRule rule) {
  DOVETAIL_ASSIGN_OR_RETURN(const Plan plan, MakePlan(rule));
  if (base_epoch != 0 && base_epoch != plan.base_epoch &&
      !HasSamePlanAsOn(base_epoch, config_)) {
    return absl::FailedPreconditionError(
        absl::StrCat("the ring is at epoch ", plan.base_epoch,
                     " now; check the plan again"));
  }
  // The origin comes from the members, so the new ones would create another.
  const auto stays = [this](const RingMember& member) {
    return ring_->Find(member.id) != nullptr;
  };
  if (provisional() && std::ranges::none_of(plan.target.members, stays)) {
    DOVETAIL_MARK("cluster: all founders would leave before they have met");
    return absl::FailedPreconditionError(
        "the cluster's initial members have not all met yet, so at least one "
        "of them has to stay; start the others, and commit again");
  }
  for (const RingMember& member : plan.target.members) {
    if (stays(member)) continue;
    DOVETAIL_RETURN_IF_ERROR(
        CheckCompatible(member.id, crdt::Word(member.name)));
  }
  return voting_.Commit(plan, rule, now);
}

}  // namespace dovetail::replica
