#include "src/client/routing/failover.h"

#include <algorithm>

#include "absl/status/status.h"
#include "src/client/connection/steady_clock.h"

namespace dovetail::internal {
namespace {

// Between the checks that failed requests cause.
constexpr absl::Duration kCheckPause = absl::Milliseconds(200);
constexpr absl::Duration kSearchPause = absl::Seconds(2);
// Members that a search asks in addition to the listed nodes.
constexpr size_t kProbedMembersMax = 8;

std::string RegionOfNode(const net::ClusterView& view) {
  const auto self =
      std::ranges::find(view.members, view.node, &net::ClusterMember::id);
  return self == view.members.end() ? "" : self->region;
}

// A region's only member is its own majority, which serves local levels alone.
bool IsGoodNode(const net::ClusterView& view, bool needs_other_regions) {
  struct Count {
    size_t members = 0;
    size_t reachable = 0;
    bool IsMajority() const { return 2 * reachable > members; }
  } all, local;
  const std::string region = RegionOfNode(view);
  for (const net::ClusterMember& member : view.members) {
    if (!member.in_ring || member.weight == 0) continue;
    ++all.members;
    all.reachable += member.reachable ? 1 : 0;
    if (member.region != region) continue;
    ++local.members;
    local.reachable += member.reachable ? 1 : 0;
  }
  return all.members == 0 || all.IsMajority() ||
         (local.IsMajority() && (local.members > 1 || !needs_other_regions));
}

}  // namespace

void Failover::Await(absl::Duration until, Resume resume) {
  const absl::Duration now = SteadyNow();
  const bool starts_check = !checking_ && now >= check_at_;
  checking_ |= starts_check;
  has_failures_ = true;
  const bool waits = checking_ && !is_stranded_;
  waiting_.emplace(next_id_, std::move(resume));
  platform_.After(waits ? until - now : absl::ZeroDuration(),
                  [this, in_time = !waits && now < until, id = next_id_++] {
                    if (auto found = waiting_.extract(id))
                      found.mapped()(in_time);
                  });
  if (starts_check) events_.refresh();
}

void Failover::OnView(const absl::StatusOr<net::ClusterView>& view) {
  if (closed_ || unanswered_ > 0) return;
  if (view.ok() && !keeps_node_ && !IsGoodNode(*view, MayLeaveRegion()))
    return Search(*view);
  is_stranded_ = has_failures_ = false;
  if (std::exchange(checking_, false)) check_at_ = SteadyNow() + kCheckPause;
  ResumeAll(true);
}

void Failover::Search(const net::ClusterView& view) {
  checking_ = true;
  region_ = RegionOfNode(view);
  cluster_ = view.cluster;
  origin_ = view.origin;
  std::vector<net::Endpoint> candidates = nodes_;
  for (const bool is_near : {true, false}) {
    for (const net::ClusterMember& member : view.members) {
      const auto address = net::ParseEndpoint(member.client_address);
      if (options_.route && address.ok() && !member.reachable &&
          (member.region == region_) == is_near &&
          candidates.size() < nodes_.size() + kProbedMembersMax &&
          std::ranges::count(candidates, *address) == 0)
        candidates.push_back(*address);
    }
  }
  unanswered_ = candidates.size();
  for (const net::Endpoint& address : candidates) Ask(address);
}

void Failover::Ask(const net::Endpoint& address) {
  // Posted, because the end of a search destroys the connection.
  const auto report = [this, address, search = search_,
                       done = std::make_shared<bool>(false)](
                          const absl::StatusOr<net::ClusterView>& view) {
    if (search != search_ || std::exchange(*done, true)) return;
    platform_.After(absl::ZeroDuration(), [this, address, search, view] {
      if (search == search_) OnAnswer(address, view);
    });
  };
  ConnectionEvents events;
  events.is_secondary = true;
  events.first = [report](const absl::Status& status) {
    if (!status.ok()) report(status);
  };
  probes_.push_back(std::make_unique<Dispatcher>(
      platform_, writes_, std::vector{address}, options_, std::move(events)));
  probes_.back()->Add(ViewLookup(2 * options_.connect_timeout, report));
  probes_.back()->Pump();
}

// A node that was wiped may have founded a cluster of its own.
bool Failover::IsSameCluster(const net::ClusterView& view) const {
  if (view.cluster != cluster_ || view.members.size() < 2) return false;
  if (!origin_ || !view.origin) return true;
  return std::ranges::find_first_of(origin_->ids, view.origin->ids) !=
         origin_->ids.end();
}

void Failover::OnAnswer(const net::Endpoint& address,
                        const absl::StatusOr<net::ClusterView>& view) {
  const bool is_good =
      view.ok() && IsSameCluster(*view) && IsGoodNode(*view, true);
  const bool is_near = is_good && RegionOfNode(*view) == region_;
  if (is_near || (is_good && !found_ && MayLeaveRegion()))
    found_ = {address, *view};
  if (--unanswered_ == 0 || is_near) EndSearch();
}

void Failover::EndSearch() {
  CloseProbes();
  if (keeps_node_) found_.reset();
  checking_ = has_failures_ = false;
  is_stranded_ = !found_;
  check_at_ = SteadyNow() + (is_stranded_ ? kSearchPause : kCheckPause);
  if (const auto found = std::exchange(found_, std::nullopt))
    events_.move_to(found->address, found->view);
  ResumeAll(true);
}

void Failover::CloseProbes() {
  ++search_;
  unanswered_ = 0;
  for (const auto& probe : std::exchange(probes_, {})) probe->Shutdown();
}

void Failover::ResumeAll(bool in_time) {
  for (auto& [id, resume] : std::exchange(waiting_, {})) resume(in_time);
}

void Failover::Shutdown() {
  closed_ = true;
  CloseProbes();
  ResumeAll(false);
}

}  // namespace dovetail::internal
