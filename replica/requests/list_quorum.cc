#include "replica/requests/list_quorum.h"

#include <algorithm>
#include <functional>
#include <string>

#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/requests/replica_set.h"

namespace dovetail::replica {

absl::StatusOr<ListQuorum> ListQuorum::Resolve(const ShardCore& core,
                                               const RequestOptions& options,
                                               const ListRequest& request) {
  ListQuorum quorum(core, options);
  // Enabling Redis moves the keys of its databases.
  if (HasTag(request.prefix) && !IsRedisBucket(request.bucket))
    quorum.only_ = core.PartitionOf(request.bucket, request.prefix);
  quorum.asks_all_ = request.index && request.index->progress;
  DOVETAIL_RETURN_IF_ERROR(quorum.ResolveLevel());
  return quorum;
}

absl::Status ListQuorum::ResolveLevel() {
  const Level::Kind level = options_.read.kind;
  for (const RegionalGap& gap : core_->placement.gaps()) {
    if (fenced() && (level == Level::Kind::kEachQuorum ||
                     (level == Level::Kind::kLocalQuorum &&
                      gap.region == core_->peers.Region())))
      return GapError(gap);
  }
  const uint32_t fallback = core_->options.read_default;
  DOVETAIL_ASSIGN_OR_RETURN(
      required_, RequiredOwners(core_->placement, options_.read, fallback,
                                core_->peers.Region()));
  before_ = RequiredBefore(core_->placement, options_.read, fallback,
                           core_->peers.Region());
  for (std::vector<uint32_t>* const counts : {&required_, &before_}) {
    for (uint32_t p = 0; only_ && p < counts->size(); ++p) {
      if (p != Index(*only_)) (*counts)[p] = 0;
    }
  }
  return absl::OkStatus();
}

std::vector<NodeId> ListQuorum::MembersMissingFrom(
    const std::vector<NodeId>& nodes) const {
  std::vector<NodeId> missing;
  for (const auto& [node, member] : core_->placement.members()) {
    if (core_->peers.IsUp(node) && !Has(nodes, node)) missing.push_back(node);
  }
  return missing;
}

absl::Status ListQuorum::Restart() {
  pages_.clear();
  unlisted_.clear();
  return fenced() ? ResolveLevel() : absl::OkStatus();
}

void ListQuorum::NotePage(NodeId node, const RingStamp& ring,
                          const std::vector<PartitionId>& unlisted,
                          std::vector<PartitionId> complete) {
  pages_[node] = {ring, std::move(complete)};
  for (const PartitionId partition : unlisted)
    unlisted_.emplace(node, partition);
}

bool ListQuorum::Counts(CoverOf whose, NodeId node,
                        PartitionId partition) const {
  const Placement& placement = core_->placement;
  if (fenced()) {
    if (node == core_->identity.self &&
        pages_.at(node).ring != placement.ring())
      return false;
    const std::string& here = core_->peers.Region();
    if (IsLocal(options_.read) && placement.RegionOf(node) != here &&
        (whose == CoverOf::kOwners ||
         placement.CountIn(&here, placement.Before(partition)) > 0))
      return false;
  }
  // A bootstrapping owner counts for what was written under this ring.
  return (whose == CoverOf::kOwners && placement.moves()) ||
         !IsUnlisted(node, partition) ||
         DOVETAIL_MUTANT("moves: who lost its disk lists all there is");
}

std::vector<uint32_t> ListQuorum::StillRequiredBefore(
    const std::vector<NodeId>& nodes, bool silent_are_complete) const {
  const Placement& placement = core_->placement;
  std::vector<uint32_t> required = before_;
  for (uint32_t p = 0; p < required.size(); ++p) {
    const auto partition = static_cast<PartitionId>(p);
    const auto is_complete = [&](NodeId node) {
      if (!Has(nodes, node) || !Counts(CoverOf::kOwners, node, partition) ||
          IsUnlisted(node, partition))
        return false;
      const auto page = pages_.find(node);
      if (page == pages_.end()) return silent_are_complete;
      return page->second.ring == placement.ring() &&
             std::ranges::binary_search(page->second.complete, partition);
    };
    if (std::ranges::count_if(placement.Owners(partition), is_complete) >=
        required_[p])
      required[p] = 0;
  }
  return required;
}

bool ListQuorum::IsMetBy(const std::vector<NodeId>& nodes) const {
  if (asks_all_) return MembersMissingFrom(nodes).empty();
  const auto covers = [&](const std::vector<uint32_t>& required,
                          CoverOf whose) {
    return Covers(core_->placement, required, nodes,
                  std::bind_front(&ListQuorum::Counts, this, whose), whose);
  };
  return covers(required_, CoverOf::kOwners) &&
         (!HasBefore() ||
          DOVETAIL_MUTANT("moves: who is filled lists all there is") ||
          covers(StillRequiredBefore(nodes, /*silent_are_complete=*/false),
                 CoverOf::kBefore));
}

Cover ListQuorum::Grow(std::vector<NodeId> nodes,
                       absl::FunctionRef<bool(NodeId)> may_ask) const {
  if (asks_all_) {
    for (const NodeId node : MembersMissingFrom(nodes)) {
      if (may_ask(node)) nodes.push_back(node);
    }
    return {std::move(nodes), {}};
  }
  const Placement& placement = core_->placement;
  const auto grow = [&](const std::vector<uint32_t>& required, CoverOf whose,
                        absl::FunctionRef<bool(NodeId)> usable) {
    Cover cover =
        GrowCover(placement, required, nodes, usable,
                  std::bind_front(&ListQuorum::Counts, this, whose), whose);
    nodes = std::move(cover.nodes);
    return cover.lacking;
  };
  const auto usable = [&](NodeId node) {
    return may_ask(node) && (!IsLocal(options_.read) ||
                             placement.RegionOf(node) == core_->peers.Region());
  };
  // Local levels too may need to know what there was elsewhere.
  absl::Status before;
  if (HasBefore())
    before = grow(StillRequiredBefore(nodes, /*silent_are_complete=*/false),
                  CoverOf::kBefore, may_ask);
  if (!before.ok()) {
    for (const auto& [node, member] : placement.members()) {
      if (usable(node) && !Has(nodes, node)) nodes.push_back(node);
    }
    before = grow(StillRequiredBefore(nodes, /*silent_are_complete=*/true),
                  CoverOf::kBefore, may_ask);
  }
  if (core_->peers.times().any_slow()) {  // slow nodes only as far as needed
    grow(required_, CoverOf::kOwners, [&](NodeId node) {
      return usable(node) && !core_->peers.times().IsSlow(node);
    }).IgnoreError();
  }
  absl::Status lacking = grow(required_, CoverOf::kOwners, usable);
  lacking.Update(before);
  return {std::move(nodes), std::move(lacking)};
}

absl::Duration ListQuorum::Allowance() const {
  absl::Duration longest;
  for (const auto& [node, member] : core_->placement.members()) {
    if (core_->peers.IsUp(node) &&
        !(IsLocal(options_.read) && core_->peers.IsRemote(node)))
      longest = std::max(longest, core_->peers.AllowanceFor(node));
  }
  return longest;
}

void ListQuorum::SetLevel(PartitionId partition, PresenceQuery& query) const {
  query.required = required_[Index(partition)];
  if (!fenced()) return;
  const Level::Kind level = options_.read.kind;
  query.local = level == Level::Kind::kLocalQuorum;
  query.majority =
      query.local || level == Level::Kind::kQuorum ||
      (level == Level::Kind::kDefault && core_->options.read_default == 0);
}

}  // namespace dovetail::replica
