#include "replica/cluster/ring_vote.h"

#include <algorithm>

#include "crdt/hooks.h"

namespace dovetail::replica {

void RingVote::SetElectorate(Electorate electorate) {
  electorate_ = std::move(electorate);
  proposal_.reset();
  highest_round_ =
      state_.base == electorate_.ring ? state_.promised.counter : 0;
  last_request_ = -absl::InfiniteDuration();
}

const std::string* RingVote::undecided() const {
  return state_.base == electorate_.ring && !state_.value.empty()
             ? &state_.value
             : nullptr;
}

absl::Duration RingVote::next_deadline() const {
  return proposal_ ? proposal_->retry_at : absl::InfiniteDuration();
}

void RingVote::Propose(std::string value, absl::Duration now) {
  proposal_ = Proposal{std::move(value), now + kVoteTimeout};
  Prepare(now);
}

void RingVote::Prepare(absl::Duration now) {
  proposal_->phase = Phase::kPrepare;
  highest_round_ = std::min(highest_round_ + 1, kCounterMax);
  proposal_->ballot = {highest_round_, process_};
  proposal_->adopted = {};
  proposal_->agreed.clear();
  SendRequests(now);
}

void RingVote::SendRequests(absl::Duration now) {
  constexpr absl::Duration kResendAfter = absl::Milliseconds(500);
  VoteMessage request{Kind::kPrepare, {electorate_.ring, proposal_->ballot}};
  if (proposal_->phase == Phase::kAccept) {
    request.kind = Kind::kAccept;
    request.state.accepted = proposal_->ballot;
    request.state.value = proposal_->value;
  }
  for (const NodeId member : electorate_.members) {
    if (!proposal_->agreed.contains(member))
      outbox_.emplace_back(member, request);
  }
  proposal_->retry_at = now + kResendAfter;
}

void RingVote::HandleTimers(absl::Duration now) {
  if (now < next_deadline()) return;
  if (now >= proposal_->deadline) return proposal_.reset();
  proposal_->phase == Phase::kBackoff ? Prepare(now) : SendRequests(now);
}

void RingVote::OnRequest(NodeId from, const VoteMessage& request) {
  const RingStamp& ring = electorate_.ring;
  // A node that lost its configuration has forgotten its earlier votes.
  if (!electorate_.includes_self || state_.base.epoch > ring.epoch) return;
  VoteState next = state_.base == ring ? state_ : VoteState{ring};
  if (request.state.promised < next.promised &&
      !DOVETAIL_MUTANT("votes: a promise is broken")) {
    outbox_.push_back({from, {Kind::kReject, {ring, next.promised}}});
    return;
  }
  const bool accepts = request.kind == Kind::kAccept;
  if (accepts) next = request.state;
  next.promised = request.state.promised;
  if (next != state_ && !DOVETAIL_MUTANT("votes: a vote is not stored") &&
      !save_(next))
    return;
  state_ = std::move(next);
  outbox_.emplace_back(
      from, accepts ? VoteMessage{Kind::kAccepted, {ring, state_.promised}}
                    : VoteMessage{Kind::kPromise, state_});
}

std::optional<std::string> RingVote::Handle(NodeId from,
                                            const VoteMessage& message,
                                            absl::Duration now) {
  const VoteState& theirs = message.state;
  if (theirs.base != electorate_.ring) return std::nullopt;
  highest_round_ = std::max(highest_round_, theirs.promised.counter);
  if (message.kind == Kind::kPrepare || message.kind == Kind::kAccept) {
    last_request_ = now;
    OnRequest(from, message);
    return std::nullopt;
  }
  if (!proposal_ || proposal_->phase == Phase::kBackoff ||
      !electorate_.members.contains(from))
    return std::nullopt;
  Proposal& proposal = *proposal_;
  if (proposal.ballot < theirs.promised) {
    proposal.phase = Phase::kBackoff;
    proposal.retry_at = now + absl::Milliseconds(200 + random_.Below(1'000));
  }
  const bool prepares = proposal.phase == Phase::kPrepare;
  if (theirs.promised != proposal.ballot ||
      message.kind != (prepares ? Kind::kPromise : Kind::kAccepted))
    return std::nullopt;
  if (prepares && proposal.adopted < theirs.accepted &&
      !DOVETAIL_MUTANT("votes: an accepted ring is ignored")) {
    proposal.adopted = theirs.accepted;
    proposal.value = theirs.value;
  }
  proposal.agreed.insert(from);
  if (proposal.agreed.size() < electorate_.quorum) return std::nullopt;
  if (!prepares) return std::exchange(proposal_, std::nullopt)->value;
  proposal.phase = Phase::kAccept;
  proposal.agreed.clear();
  SendRequests(now);
  return std::nullopt;
}

}  // namespace dovetail::replica
