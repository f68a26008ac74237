#include "net/rpc/follow_service.h"

#include <optional>
#include <set>

#include "replica/hash.h"

namespace dovetail::net {
namespace {

using replica::FollowAnswer;
using replica::FollowAsk;
using replica::PartitionId;
using replica::Subscription;

std::optional<std::string> RefusalsIn(
    const std::map<size_t, absl::Status>& errors) {
  FollowAnswer answer;
  for (const auto& [place, error] : errors) {
    if (absl::IsPermissionDenied(error))
      answer.refusals.push_back({place, std::string(error.message())});
  }
  if (answer.refusals.empty()) return std::nullopt;
  return answer.Encode();
}

// Takes the partitions whose memberships are unknown out of the call, so that
// they stall no others. The follower asks about them again.
absl::Status LeaveOutUnknown(const std::map<size_t, absl::Status>& errors,
                             uint32_t partitions,
                             std::map<size_t, Subscription>& subscriptions,
                             FollowAsk& ask) {
  if (errors.empty()) return absl::OkStatus();
  std::set<PartitionId> unknown;
  for (const auto& [place, error] : errors) {
    const auto only = subscriptions.at(place).OnlyPartition(partitions);
    if (!only || only == ask.lead) return error;
    unknown.insert(*only);
  }
  const auto is_unknown = [&](const Subscription& subscription) {
    const auto only = subscription.OnlyPartition(partitions);
    return only && unknown.contains(*only);
  };
  std::erase_if(subscriptions,
                [&](const auto& it) { return is_unknown(it.second); });
  if (subscriptions.empty()) return errors.begin()->second;
  std::erase_if(ask.subscriptions, is_unknown);
  std::erase_if(ask.parts, [&](const FollowAsk::Part& part) {
    return unknown.contains(part.partition);
  });
  if (ask.compare) {
    std::erase_if(ask.compare->cuts, [&](const replica::HeldCut& cut) {
      return unknown.contains(
          replica::PartitionOf(cut.object.bucket, cut.object.key, partitions));
    });
  }
  ask.wait = absl::ZeroDuration();
  return absl::OkStatus();
}

}  // namespace

kj::Promise<FollowService::Answer> FollowService::Follow(FollowAsk ask,
                                                         uint8_t watch) {
  while (followers_.size() <= watch) followers_.push_back(share_->NewSource());
  MembershipNeeds needs;
  const bool is_idle = !ask.parts.empty() && !ask.compare;
  for (const Subscription& subscription : ask.subscriptions)
    (is_idle ? needs.idle : needs.recent).merge(gate_.SetsFor(subscription));
  return lookups_.With(
      needs, [this, ask = std::move(ask),
              follower = followers_[watch]](const Memberships& known) mutable {
        return Begin(std::move(ask), follower, known);
      });
}

FollowService::Errors FollowService::Check(const Subscriptions& subscriptions,
                                           const Memberships& known) {
  Errors errors;
  for (const auto& [place, subscription] : subscriptions) {
    if (absl::Status status = gate_.Check(subscription, known); !status.ok())
      errors.emplace(place, std::move(status));
  }
  return errors;
}

// For a call that asks only whether its subscriptions are allowed.
FollowService::Answer FollowService::AnswerInquiry(Errors errors) const {
  // An edge asks about those that are refused already. One that cannot be
  // checked stays so, and does not hold up the others.
  if (connection_.edge_info != nullptr) {
    for (auto& [place, error] : errors)
      error = absl::PermissionDeniedError(error.message());
  }
  if (auto refusals = RefusalsIn(errors)) return *std::move(refusals);
  if (!errors.empty()) return errors.begin()->second;
  return FollowAnswer().Encode();
}

kj::Promise<FollowService::Answer> FollowService::Begin(
    FollowAsk ask, uint64_t follower, const Memberships& known) {
  // The node may have begun to stop during a lookup.
  if (serving_.drains) return Answer(Stopping());
  Subscriptions subscriptions;
  for (const Subscription& subscription : ask.subscriptions)
    subscriptions.emplace(subscriptions.size(), subscription);
  Errors errors = Check(subscriptions, known);
  if (ask.parts.empty()) return AnswerInquiry(std::move(errors));
  if (auto refusals = RefusalsIn(errors)) return Answer(*std::move(refusals));
  const absl::Status lead = LeaveOutUnknown(
      errors, serving_.backend.hello.partitions, subscriptions, ask);
  if (!lead.ok()) return Answer(lead);
  const bool compares = ask.compare.has_value();
  auto allowed = gate_.Pass(std::move(ask), known);
  if (!allowed.ok()) return Answer(allowed.status());
  return serving_.follows.Begin(*std::move(allowed), follower, share_)
      .then([this, subscriptions = std::move(subscriptions),
             compares](Answer&& answer) mutable {
        return Finish(std::move(subscriptions), compares, std::move(answer));
      });
}

MembershipNeeds FollowService::NeedsOf(const Subscriptions& subscriptions,
                                       bool compares, const Answer& answer) {
  MembershipNeeds needs;
  std::optional<absl::StatusOr<FollowAnswer>> decoded;
  for (const auto& [place, subscription] : subscriptions) {
    SetChoices sets = gate_.SetsFor(subscription);
    if (sets.empty()) continue;
    if (!decoded)
      decoded = answer.ok() ? FollowAnswer::Decode(*answer) : FollowAnswer();
    // Even without objects, a comparison confirms what the follower holds.
    bool reveals = compares || !decoded->ok();
    for (size_t i = 0; decoded->ok() && i < (*decoded)->objects.size(); ++i) {
      const crdt::ObjectId& object = (*decoded)->objects[i].object;
      if (!subscription.Has(object.bucket, object.key)) continue;
      reveals = true;
      // The change may be this user's removal.
      if (object.type == crdt::Type::kRemoveSet)
        share_->memberships.Forget({object.bucket, object.key});
    }
    (reveals ? needs.recent : needs.idle).merge(sets);
  }
  return needs;
}

kj::Promise<FollowService::Answer> FollowService::Finish(
    Subscriptions subscriptions, bool compares, Answer answer) {
  const MembershipNeeds needs = NeedsOf(subscriptions, compares, answer);
  return lookups_.With(
      needs,
      [this, subscriptions = std::move(subscriptions),
       answer = std::move(answer)](
          const Memberships& known) mutable -> kj::Promise<Answer> {
        const Errors errors = Check(subscriptions, known);
        if (auto refusals = RefusalsIn(errors))
          return Answer(*std::move(refusals));
        if (!errors.empty()) return Answer(errors.begin()->second);
        return std::move(answer);
      });
}

}  // namespace dovetail::net
