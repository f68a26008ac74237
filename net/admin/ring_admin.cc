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
  // Clients allow kVoteTimeout for this and the vote together.
  Try(admin, driver_.now() + replica::kVoteTimeout / 2, done);
}

void RingAdmin::Try(const ClusterAdmin& admin, absl::Duration deadline,
                    const Done& done) {
  const replica::Voting& voting = driver_.cluster().voting();
  const bool may_wait = driver_.now() < deadline;
  const auto try_again = [=, this] { Try(admin, deadline, done); };
  const bool commits = std::holds_alternative<CommitPlan>(admin);
  if (commits && may_wait && voting.IsAboutToSettle(driver_.now()))
    return Later(try_again);
  absl::StatusOr<PlanView> plan = PlanView();
  const absl::Status stored =
      driver_.Do([&](replica::Cluster& cluster, absl::Duration now) {
        plan = Administer(cluster, admin, WallMs(), now);
        return absl::OkStatus();
      });
  if (plan.ok() && !stored.ok()) plan = stored;
  const bool only_waits = std::holds_alternative<EnableVotes>(admin) ||
                          std::holds_alternative<FinishUpgrade>(admin);
  if (only_waits && may_wait && !plan.ok()) return Later(try_again);
  if (!plan.ok() || !commits) return done(plan);
  Await({voting.last_proposal(), deadline + replica::kVoteTimeout / 2,
         *std::move(plan), done});
}

void RingAdmin::Await(Vote vote) {
  const replica::CommittedRing& ring = *driver_.cluster().config().ring;
  if (ring.stamp() == vote.ring ||
      std::ranges::contains(ring.ancestors(), vote.ring.digest)) {
    RefreshPlan(driver_.cluster(), vote.plan);
    return vote.done(vote.plan);
  }
  if (ring.epoch() >= vote.ring.epoch) {
    return vote.done(absl::FailedPreconditionError(
        absl::StrCat("the members chose an earlier or concurrent proposal as "
                     "the ring of epoch ",
                     vote.ring.epoch,
                     "; `dovetail cluster plan` shows what is still staged")));
  }
  if (driver_.now() >= vote.deadline) {
    return vote.done(
        replica::MarkMaybe(absl::DeadlineExceededError(absl::StrCat(
            "the vote is undecided after ",
            absl::FormatDuration(replica::kVoteTimeout),
            " and may still succeed; see `dovetail cluster status`"))));
  }
  Later([this, vote = std::move(vote)] { Await(vote); });
}

void RingAdmin::Later(std::function<void()> task) {
  loop_.After(absl::Milliseconds(10),
              [weak = weak_from_this(), task = std::move(task)] {
                if (const auto self = weak.lock()) task();
              });
}

}  // namespace dovetail::net
