#include "replica/cluster/voting.h"

#include <algorithm>
#include <optional>
#include <set>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/text.h"
#include "replica/cluster/autopilot_survey.h"
#include "replica/cluster/cluster.h"
#include "replica/cluster/ring_proposal.h"

namespace dovetail::replica {

Voting::Voting(Cluster& cluster, VotingOptions options, uint64_t seed,
               absl::Duration now)
    : cluster_(cluster),
      options_(std::move(options)),
      vote_(
          options_.stored,
          [this](const VoteState& state) {
            return !options_.save_vote || NoteSaved(options_.save_vote(state));
          },
          seed),
      next_tick_(now) {}

NodeId Voting::self() const { return cluster_.membership().self().info.id; }

bool Voting::IsDiskAdmitted() const {
  const std::optional<VotedRing>& voted = cluster_.config().ring->voted();
  return !voted || cluster_.ring().Find(self()) == nullptr ||
         voted->DiskOf(self()) == cluster_.announcements().Of(self())->nonce ||
         DOVETAIL_MUTANT("votes: a new disk votes");
}

ClusterSnapshot Voting::Snapshot(absl::Duration now) const {
  ClusterSnapshot snapshot{cluster_.config(), cluster_.ring(), cluster_.loads(),
                           self(), wall_ms_};
  const RingStamp ring = cluster_.ring_stamp();
  for (const RingMember& member : cluster_.ring().spec().members) {
    NodeReport& node = snapshot.nodes[member.id];
    node.member = member;
    node.in_ring = true;
    node.done = cluster_.settled() || cluster_.config().ring_settled;
    // Gossip forgets a dead node when all others restart.
    if (!cluster_.IsReachable(member.id))
      node.down_for = absl::InfiniteDuration();
  }
  for (const auto& [id, known] : cluster_.membership().members()) {
    NodeReport& node = snapshot.nodes[id];
    if (!node.in_ring) {
      const LoadTable::Known* const load = cluster_.loads().Of(id);
      node.member = {id,
                     known.info.zone,
                     known.info.region,
                     load != nullptr ? load->load.weight : 0,
                     0,
                     known.info.name};
    }
    node.down_for = known.state >= MemberState::kDead
                        ? std::optional(now - known.since)
                        : std::nullopt;
    const std::optional<Holdings> said = HoldingsOf(known.info);
    if (said && said->ring.epoch == ring.epoch)
      node.done = said->ring == ring && said->incomplete == 0;
    node.stranded = said && said->ring == ring && said->stranded;
    node.holds_nothing = said && said->ring == ring && !said->data;
  }
  const std::optional<VotedRing>& voted = cluster_.config().ring->voted();
  for (auto& [id, node] : snapshot.nodes) {
    if (id == self() || cluster_.IsReachable(id)) {
      const auto since = up_since_.find(id);
      node.up_for =
          since == up_since_.end() ? absl::ZeroDuration() : now - since->second;
    }
    node.disk = cluster_.announcements().Of(id).value_or(Announcement()).nonce;
    if (!voted || !node.in_ring) continue;
    if (!node.up_for) node.disk = voted->DiskOf(id);  // its hello may be old
    node.new_disk = node.disk != voted->DiskOf(id);
    node.done &= !node.new_disk;
  }
  return snapshot;
}

// --- The operator -----------------------------------------------------------

absl::Status Voting::CheckVoted(absl::Duration now) const {
  const ClusterSnapshot snapshot = Snapshot(now);
  if (cluster_.config().ring->voted() || snapshot.nodes.size() == 1)
    return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(CheckVoteQuorum(snapshot));
  DOVETAIL_RETURN_IF_ERROR(CheckRebalanced(snapshot, {}));
  return absl::FailedPreconditionError(
      "the members have not voted yet; see `dovetail cluster health`");
}

bool Voting::IsAboutToSettle(absl::Duration now) const {
  const ClusterSnapshot snapshot = Snapshot(now);
  const CommittedRing& ring = *cluster_.config().ring;
  if (!ring.voted()) return !SurveyCluster(snapshot).steps.empty();
  return ring.before()->ring.members == ring.ring().members &&
         std::ranges::any_of(snapshot.nodes, [](const auto& entry) {
           const NodeReport& node = entry.second;
           return node.in_ring && node.up_for && !node.done;
         });
}

absl::Status Voting::Commit(const Plan& plan, CommitRule rule,
                            absl::Duration now) {
  const ClusterSnapshot snapshot = Snapshot(now);
  if (absl::Status quorum = CheckVoteQuorum(snapshot); quorum.ok()) {
    rule = std::min(rule, CommitRule::kForce);
  } else if (rule != CommitRule::kWithoutVote) {
    return quorum;
  }
  if (rule == CommitRule::kSafe) {
    const absl::Status done =
        CheckRebalanced(snapshot, LeavingIn(snapshot, plan));
    if (const AwaitedOwners awaited = cluster_.Awaited();
        !done.ok() && !awaited.names.empty()) {
      return absl::FailedPreconditionError(awaited.Describe() +
                                           " with --force");
    }
    DOVETAIL_RETURN_IF_ERROR(done);
  }
  return Propose(snapshot, plan, rule, now);
}

absl::Status Voting::Set(const SetAutopilot& change, absl::Duration now) {
  AutopilotConfig autopilot = cluster_.config().autopilot;
  const bool is_first = autopilot.settings().changed.counter == 0;
  DOVETAIL_RETURN_IF_ERROR(autopilot.Set(change, {self(), wall_ms_}));
  if (is_first && !change.on) return absl::OkStatus();
  if (is_first) {
    // These may have been taken out on purpose.
    for (const auto& [id, node] : Snapshot(now).nodes) {
      if (!node.in_ring) autopilot.Exclude(id, node.disk, {self(), wall_ms_});
    }
  }
  Publish(std::move(autopilot), now);
  return absl::OkStatus();
}

absl::Status Voting::Drain(const std::string& name, absl::Duration now) {
  AutopilotConfig autopilot = cluster_.config().autopilot;
  if (!autopilot.settings().on) {
    return absl::FailedPreconditionError(
        "the autopilot is off; run `dovetail cluster autopilot on`, or use "
        "`dovetail cluster leave` and `commit`");
  }
  for (const auto& [id, node] : Snapshot(now).nodes) {
    if (node.member.name != name) continue;
    if (!cluster_.config().ring->voted() &&
        cluster_.ring().spec().members.size() == 1 && node.in_ring) {
      return absl::FailedPreconditionError(
          absl::StrCat(crdt::Word(name),
                       " is the only node; start another with --join first"));
    }
    autopilot.Drain(id, node.disk, {self(), wall_ms_});
    Publish(std::move(autopilot), now);
    return absl::OkStatus();
  }
  return absl::InvalidArgumentError(
      absl::StrCat("unknown node ", crdt::Word(name),
                   "; `dovetail cluster members` lists the names"));
}

std::set<NodeId> Voting::Excluded() const {
  const ClusterSnapshot snapshot = Snapshot(next_tick_);
  std::set<NodeId> excluded;
  for (const auto& [id, node] : snapshot.nodes) {
    if (snapshot.IsExcluded(id)) excluded.insert(id);
  }
  return excluded;
}

void Voting::CancelDrain(NodeId node, absl::Duration now) {
  AutopilotConfig autopilot = cluster_.config().autopilot;
  autopilot.Include(node, {self(), wall_ms_});
  Publish(std::move(autopilot), now);
}

void Voting::Publish(AutopilotConfig autopilot, absl::Duration now) {
  ClusterConfig change;
  change.autopilot = std::move(autopilot);
  cluster_.MergeConfig(change, std::nullopt, now);
  Tick(now);  // so that the operator sees the new status
}

// --- The vote ---------------------------------------------------------------

void Voting::OnFounded(ClusterConfig& config) const {
  // At time 0, so that any operator's command overrides it.
  if (options_.autopilot) DOVETAIL_CHECK(config.autopilot.Set({}, {}).ok());
}

void Voting::OnRing() {
  RingVote::Electorate electorate{
      cluster_.ring_stamp(), {}, VoteQuorum(*cluster_.config().ring)};
  for (const RingMember& member : cluster_.ring().spec().members)
    electorate.members.insert(member.id);
  electorate.includes_self =
      electorate.members.contains(self()) && IsDiskAdmitted();
  vote_.SetElectorate(std::move(electorate));
  next_tick_ -= kAutopilotPeriod;  // the status is out of date
}

absl::Status Voting::Propose(const ClusterSnapshot& snapshot, const Plan& plan,
                             CommitRule rule, absl::Duration now) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const ClusterConfig proposal,
      MakeProposal(snapshot, plan, rule != CommitRule::kSafe));
  last_proposal_ = proposal.ring->stamp();
  if (rule == CommitRule::kWithoutVote) return Install(proposal, now);
  vote_.Propose(EncodeClusterConfig(proposal), now);
  Flush(now);
  return absl::OkStatus();
}

absl::Status Voting::HandleMessage(NodeId from, absl::string_view bytes,
                                   absl::Duration now) {
  DOVETAIL_ASSIGN_OR_RETURN(const VoteMessage message,
                            VoteMessage::Decode(bytes));
  if (!cluster_.IsAdmitted(from)) return absl::OkStatus();
  if (!message.state.value.empty()) {
    DOVETAIL_RETURN_IF_ERROR(
        cluster_.DecodeConfig(message.state.value).status());
  }
  if (message.state.base != cluster_.ring_stamp())
    cluster_.MeetConfig(from, message.state.base, now);
  Receive(from, message, now);
  Flush(now);
  return absl::OkStatus();
}

void Voting::Receive(NodeId from, const VoteMessage& message,
                     absl::Duration now) {
  const std::optional<std::string> chosen = vote_.Handle(from, message, now);
  if (!chosen) return;
  const absl::StatusOr<ClusterConfig> proposal = DecodeClusterConfig(*chosen);
  DOVETAIL_CHECK(proposal.ok());  // made here, or checked on arrival
  // A failure is logged, and the members that accepted the ring finish the
  // vote.
  Install(*proposal, now).IgnoreError();
}

void Voting::Flush(absl::Duration now) {
  for (auto outbox = vote_.TakeMessages(); !outbox.empty();
       outbox = vote_.TakeMessages()) {
    for (const auto& [to, message] : outbox) {
      to == self() ? Receive(to, message, now)
                   : cluster_.SendVote(to, message.Encode());
    }
  }
}

absl::Status Voting::Install(const ClusterConfig& change, absl::Duration now) {
  DOVETAIL_RETURN_IF_ERROR(StoreRingOf(change));
  cluster_.MergeConfig(change, std::nullopt, now);
  return absl::OkStatus();
}

absl::Status Voting::StoreRingOf(const ClusterConfig& theirs) {
  if (!options_.save_config || !theirs.ring->voted() ||
      !Precedes(*cluster_.config().ring, *theirs.ring) ||
      DOVETAIL_MUTANT("votes: a ring is used before it is stored")) {
    return absl::OkStatus();
  }
  ClusterConfig merged = cluster_.config();
  Merge(merged, theirs);
  absl::Status saved = options_.save_config(merged);
  NoteSaved(saved);
  return saved;
}

bool Voting::NoteSaved(const absl::Status& saved) {
  if (!std::exchange(save_failed_, !saved.ok()) && !saved.ok()) {
    cluster_.Log(
        absl::StrCat("this node cannot vote, and stays on the ring of epoch ",
                     cluster_.config().epoch(), ": ", saved.message()));
  }
  return saved.ok();
}

// --- Timers -----------------------------------------------------------------

absl::Duration Voting::next_deadline() const {
  return std::min(next_tick_, vote_.next_deadline());
}

void Voting::HandleTimers(absl::Duration now) {
  vote_.HandleTimers(now);
  Flush(now);
  if (now >= next_tick_) Tick(now);
}

void Voting::Tick(absl::Duration now) {
  next_tick_ = now + kAutopilotPeriod;
  if (const ClusterConfig& config = cluster_.config();
      cluster_.settled() && config.ring->voted() && !config.ring_settled) {
    ClusterConfig change{config.ring, {}, {}, {}, {}};
    change.ring_settled = true;
    cluster_.MergeConfig(change, std::nullopt, now);
  }
  const ClusterSnapshot snapshot = Snapshot(now);
  for (const auto& [id, node] : snapshot.nodes) {
    if (node.up_for) up_since_.try_emplace(id, now);
  }
  const std::string last_reason = status().reason;
  const std::optional<Plan> plan = autopilot_.Tick(snapshot, now);
  // Every node is in a minority until its links are up, which is not worth a
  // line.
  const absl::Duration connected_for =
      now - up_since_.at(self()) - absl::Seconds(5);
  if (!status().reason.empty() && connected_for >= absl::ZeroDuration() &&
      (status().reason != last_reason || connected_for < kAutopilotPeriod)) {
    cluster_.Log(absl::StrCat("autopilot: waiting: ", status().waiting));
  }
  if (!snapshot.nodes.at(self()).in_ring || vote_.proposing() ||
      now < vote_.last_request() + 2 * kAutopilotPeriod +
                ProposalDelay(snapshot)) {
    return;
  }
  if (vote_.undecided() != nullptr && CheckVoteQuorum(snapshot).ok()) {
    cluster_.Log("finishing an interrupted vote on the next ring");
    vote_.Propose(*vote_.undecided(), now);
    Flush(now);
  } else if (plan) {
    cluster_.Log(absl::StrCat("autopilot: proposing the ring of epoch ",
                              plan->target.epoch, ": ", status().next));
    const absl::Status proposed =
        Propose(snapshot, *plan, CommitRule::kSafe, now);
    if (!proposed.ok())
      cluster_.Log(absl::StrCat("autopilot: ", proposed.message()));
  }
}

}  // namespace dovetail::replica
