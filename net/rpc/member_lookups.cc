#include "net/rpc/member_lookups.h"

#include <memory>
#include <ranges>
#include <utility>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/steady_now.h"
#include "replica/retry_after.h"

namespace dovetail::net {
namespace {

// Small, so that all reads of a lookup begin at once (read_window.h).
constexpr size_t kLookupAnswerBytes = 64;

// The cause is left out: it could tell a stranger about the set. No timeout is
// passed on either, because the call itself has had no effect.
absl::StatusOr<bool> MembershipIn(const ClientResult& result) {
  if (result.ok())
    return std::get<replica::ReadReply>(*result).result.view.flag;
  if (replica::RetryAfterOf(result.status()) &&
      absl::IsResourceExhausted(result.status()))
    return result.status();
  return absl::UnavailableError(
      "cannot check the user's membership: a majority of the partition's "
      "owners did not answer");
}

}  // namespace

LookupPlan MemberLookups::Plan(const MembershipNeeds& needs) const {
  return share_.memberships.Plan(needs, SteadyNow());
}

absl::Status MemberLookups::ChargeLookup() {
  ClientRates& rates = serving_.user_rates;
  if (!rates.Limits(share_)) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(rates.Admit(share_.who(), SteadyNow()));
  rates.Charge(share_.who(), {.operations = 1}, SteadyNow());
  return absl::OkStatus();
}

kj::Promise<Memberships> MemberLookups::Read(LookupPlan plan) {
  absl::Status rate;
  std::vector<MemberSet> sets;
  for (MemberSet& set : plan.unknown) {
    if (rate.ok()) rate = ChargeLookup();
    if (rate.ok()) {
      sets.push_back(std::move(set));
    } else {
      plan.known.emplace(std::move(set), rate);
    }
  }
  serving_.users.membership_lookups += sets.size();
  auto results = serving_.calls.Execute(
      gate_.LookupOf(sets),
      std::make_shared<CallSource>(CallSource{line_, kLookupAnswerBytes}));
  return results.then([this, plan = std::move(plan), sets = std::move(sets)](
                          std::vector<ClientResult>&& answers) mutable {
    Memberships read;
    for (size_t i = 0; i < sets.size(); ++i) {
      if (!answers[i].ok()) {
        serving_.log.Say(
            "membership",
            absl::StrCat("cannot check a membership of ", share_.who(), ": ",
                         answers[i].status().message()));
      }
      read.emplace(std::move(sets[i]), MembershipIn(answers[i]));
    }
    return share_.memberships.Complete(std::move(plan), std::move(read),
                                       SteadyNow());
  });
}

kj::Promise<void> MemberLookups::InOrderGuarded(
    const SetChoices& sets, SetChoices guards,
    kj::Function<kj::Promise<void>(const Memberships&)> go) {
  auto answered = kj::newPromiseAndFulfiller<void>();
  auto before = std::exchange(last_guarded_, kj::mv(answered.promise));
  last_turn_ =
      last_turn_
          .then([before = kj::mv(before)]() mutable { return kj::mv(before); })
          .then([this, guards = std::move(guards)] {
            for (const MemberSet& set : std::views::join(guards))
              share_.memberships.Forget(set);
          });
  return Enqueue({sets}, kj::mv(go))
      .attach(kj::defer(
          [done = kj::mv(answered.fulfiller)]() mutable { done->fulfill(); }));
}

kj::Promise<void> MemberLookups::Enqueue(
    MembershipNeeds needs,
    kj::Function<kj::Promise<void>(const Memberships&)> go) {
  auto next = kj::newPromiseAndFulfiller<void>();
  ++waiting_;
  // Also if the call is cancelled.
  auto end_of_turn =
      kj::heap(kj::defer([this, done = kj::mv(next.fulfiller)]() mutable {
        --waiting_;
        done->fulfill();
      }));
  auto run = [go = kj::mv(go), end_of_turn = kj::mv(end_of_turn)](
                 const Memberships& known) mutable {
    const auto ends = kj::mv(end_of_turn);
    return go(known);
  };
  return std::exchange(last_turn_, kj::mv(next.promise))
      .then([this, needs = std::move(needs), run = kj::mv(run)]() mutable {
        return With(needs, kj::mv(run));
      });
}

}  // namespace dovetail::net
