#include "net/admin/ring_admin.h"

#include <algorithm>
#include <utility>
#include <variant>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "net/admin/cluster_view.h"
#include "net/io/steady_now.h"
#include "replica/maybe.h"

namespace dovetail::net {

void RingAdmin::Run(const ClusterAdmin& admin, const Done& done) {
  absl::StatusOr<PlanView> plan = PlanView();
  const absl::Status stored =
      driver_.Do([&](replica::Cluster& cluster, absl::Duration now) {
        plan = Administer(cluster, admin, WallMs(), now);
        return absl::OkStatus();
      });
  if (plan.ok() && !stored.ok()) plan = stored;
  const replica::Voting& voting = driver_.cluster().voting();
  const auto* const set = std::get_if<replica::SetAutopilot>(&admin);
  const bool commits = std::holds_alternative<CommitPlan>(admin);
  const bool enables = std::holds_alternative<EnableVotes>(admin) ||
                       (set != nullptr && voting.proposing());
  if (!plan.ok() || !voting.required() || !(commits || enables))
    return done(plan);
  Await({commits ? std::optional(voting.last_proposal()) : std::nullopt,
         driver_.now() + replica::kVoteTimeout, *std::move(plan), done});
}

void RingAdmin::Await(Vote vote) {
  const replica::CommittedRing& ring = *driver_.cluster().config().ring;
  if (vote.ring
          ? ring.stamp() == *vote.ring ||
                std::ranges::count(ring.ancestors(), vote.ring->digest) > 0
          : ring.voted().has_value()) {
    RefreshPlan(driver_.cluster(), vote.plan);
    return vote.done(vote.plan);
  }
  if (vote.ring && ring.epoch() >= vote.ring->epoch) {
    return vote.done(absl::FailedPreconditionError(
        absl::StrCat("the members chose an earlier or concurrent proposal as "
                     "the ring of epoch ",
                     vote.ring->epoch,
                     "; `dovetail cluster plan` shows what is still staged")));
  }
  if (driver_.now() >= vote.deadline) {
    return vote.done(
        replica::MarkMaybe(absl::DeadlineExceededError(absl::StrCat(
            "the vote is undecided after ",
            absl::FormatDuration(replica::kVoteTimeout),
            " and may still succeed; see `dovetail cluster status`"))));
  }
  loop_.After(absl::Milliseconds(10),
              [weak = weak_from_this(), vote = std::move(vote)] {
                if (const auto self = weak.lock()) self->Await(vote);
              });
}

}  // namespace dovetail::net
