#include "replica/commands/homes.h"

#include <algorithm>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
#include "replica/requests/bucket_defaults.h"

namespace dovetail::replica {
namespace {

using Kind = HomeAnswer::Kind;

// Time for the promises to run out, and for another owner's claim.
constexpr int kLeasesToGiveWay = 10;

// What the timeout of commands must allow for.
constexpr int kLeasesToHandBack = 4;
// After an owner has confirmed new events.
constexpr int kLeasesToBelieveRoom = 4;
// Each try holds commands up. In multiples of home_back_after.
constexpr int kHandBackAgainAfter = 20;

}  // namespace

Homes::Home& Homes::At(PartitionId partition) {
  const auto [home, is_new] = homes_.try_emplace(partition);
  const Term& granted = grants_.granted(partition);
  if (is_new && granted.number > 0) home->second.hint = granted.node;
  return home->second;
}

bool Homes::IsCutOff(PartitionId partition) const {
  return times_.HadTimeToReconnect(partition) &&
         !quorum_.AreMajorities(
             partition, [&](NodeId node) { return core_.peers.IsUp(node); });
}

bool Homes::Serves(PartitionId partition, bool strict) const {
  const auto found = homes_.find(partition);
  if (found == homes_.end()) return false;
  const Home& home = found->second;
  return core_.steady < home.lease_until && (home.sure || !strict) &&
         !home.outbid && core_.quorum.Readable(partition).ok();
}

std::optional<NodeId> Homes::Candidate(PartitionId partition, const Home& home,
                                       const Asker& asker) const {
  const NodeId self = core_.identity.self;
  const auto may_be = [&](NodeId node) {
    if (!core_.placement.Owns(node, partition)) return false;
    if (node == self) return core_.quorum.Readable(partition).ok();
    return asker.may_pass && node != asker.came_from && core_.peers.IsUp(node);
  };
  // In a new cluster the first summary of each owner says that it is not whole.
  // Who really is not passes the command on.
  const bool early =
      core_.steady < core_.opened + 2 * core_.options.sync_period_min &&
      !core_.placement.moves();
  const auto is_whole = [&](NodeId node) {
    return may_be(node) && (core_.quorum.IsProbablyWhole(node, partition) ||
                            (early && node != self));
  };
  const bool gives_way = leaves_ || core_.steady < home.gives_way_until;
  const auto is_best = [&](NodeId node) {
    return is_whole(node) && !(gives_way && node == self) &&
           !leaving_peers_.contains(node) &&
           !core_.AnotherHasMoreRoom(node, partition);
  };
  if (home.hint && is_best(*home.hint)) return home.hint;
  const absl::Span<const NodeId> owners = core_.placement.Owners(partition);
  auto found = std::ranges::find_if(owners, is_best);
  if (found == owners.end()) found = std::ranges::find_if(owners, is_whole);
  if (found == owners.end()) found = std::ranges::find_if(owners, may_be);
  return found == owners.end() ? std::nullopt : std::optional(*found);
}

std::optional<NodeId> Homes::OwnerAhead(PartitionId partition) const {
  const auto is_ahead = [&](NodeId node) {
    return core_.peers.IsUp(node) && lag_.IsBehind(node, partition);
  };
  const auto is_level = [&](NodeId node) {
    return core_.peers.IsUp(node) && !is_ahead(node);
  };
  if (quorum_.IsMajority(partition, is_level)) return std::nullopt;
  const absl::Span<const NodeId> owners = core_.placement.Owners(partition);
  const auto found = std::ranges::find_if(owners, is_ahead);
  return found == owners.end() ? std::nullopt : std::optional(*found);
}

absl::StatusOr<std::optional<NodeId>> Homes::Find(PartitionId partition,
                                                  const Asker& asker) {
  const NodeId self = core_.identity.self;
  Home& home = At(partition);
  if (home.hands_back_until == absl::InfiniteDuration()) {
    BeginOrDropHandBack(partition, home);
  }
  if (core_.steady < home.hands_back_until) {
    const NodeId first = core_.placement.Owners(partition).front();
    const bool passes =
        asker.may_pass && first != self && core_.peers.IsUp(first);
    return passes ? std::optional(first) : std::nullopt;
  }
  if (asker.may_pass && core_.AnotherHasMoreRoom(self, partition))
    home.lease_until = -absl::InfiniteDuration();  // as in HandBack
  if (Serves(partition, asker.strict)) {
    // Reads alone must not let the lease run out.
    const absl::Duration half = times_.Length(partition) / 2;
    if (home.sure && core_.steady > home.called_at + half) {
      to_call_.insert(partition);
    }
    return self;
  }
  const std::optional<NodeId> candidate =
      home.claim ? self : Candidate(partition, home, asker);
  if (!candidate) {
    if (core_.IsOwner(partition)) return core_.quorum.Readable(partition);
    return absl::UnavailableError(absl::StrCat(
        "no owner of partition ", Index(partition), " can be reached"));
  }
  if (*candidate != self) return candidate;
  if (home.drains_until) return std::nullopt;
  if (asker.strict && IsCutOff(partition)) {
    return absl::UnavailableError(absl::StrCat(
        "a majority of the replicas of partition ", Index(partition),
        " cannot be reached, and the quorums are strict"));
  }
  const bool has_lease = !home.claim && core_.steady < home.lease_until;
  if (has_lease && home.outbid && home.marked > 0) return std::nullopt;
  // A home that is not sure tries again when its lease is over.
  if (has_lease && !home.outbid) {
    alarms_.Set(partition, home.patience, home.lease_until);
    return std::nullopt;
  }
  if (!home.claim) {
    if (const std::optional<NodeId> ahead = OwnerAhead(partition)) {
      if (asker.may_pass) return ahead;
      pull_(*ahead, partition);
      return std::nullopt;
    }
    BeginClaim(partition, home);
  }
  home.claim->wanted_until =
      times_.CallAgainAt(partition, 2 * LeaseTimes::kCallAgainMax);
  home.claim->sloppy = home.claim->sloppy || !asker.strict;
  TryToServe(partition, home);
  return Serves(partition, asker.strict) ? candidate : std::nullopt;
}

bool Homes::Leave() {
  if (std::exchange(leaves_, true)) return false;
  for (auto& [partition, home] : homes_) {
    home.lease_until = -absl::InfiniteDuration();
    if (home.claim) StepDown(partition, home);
  }
  return true;
}

void Homes::HeardOf(PartitionId partition, NodeId home) {
  if (core_.peers.IsUp(home) && home != core_.identity.self)
    At(partition).hint = home;
}

void Homes::BeginClaim(PartitionId partition, Home& home) {
  const Term& granted = grants_.granted(partition);
  if (home.term.number == 0 || home.term != granted ||
      home.greatest > home.term.number) {
    StepDown(partition, home);
    home.greatest = std::max(home.greatest, granted.number) + 1;
    home.term = {home.greatest, core_.identity.self, core_.identity.actor};
  }
  home.claim = Claim{home.round + 1, core_.steady, core_.steady, false, {}};
  home.patience.pause = LeaseTimes::kCallAgainMin;
  to_call_.insert(partition);
}

void Homes::TryToServe(PartitionId partition, Home& home) {
  const NodeId self = core_.identity.self;
  if (!home.claim || grants_.Judge(partition, home.term) != Kind::kGranted) {
    return;
  }
  const Coverage applied = core_.Get(partition).applied();
  // Who has granted it, and has nothing that is lacking here; and its doubt.
  std::map<NodeId, bool> caught_up = {{self, doubts_.Has(partition)}};
  const absl::Duration extension = times_.Extension(partition);
  absl::Duration until = times_.EndOf(core_.steady, extension);
  for (const auto& [node, peer] : home.peers) {
    if (!peer.grant) continue;
    if (applied.Covers(peer.grant->applied) ||
        DOVETAIL_MUTANT("home: serves before it has caught up")) {
      caught_up[node] = peer.grant->doubts;
      const HomeCall& call = peer.grant->call;
      until = std::min(until, times_.EndOf(call.sent, call.extension));
    }
  }
  const auto counts = [&](NodeId node) { return caught_up.contains(node); };
  const std::vector<NodeId> others = core_.OwnersAndBefore(partition);
  const bool all = std::ranges::all_of(others, counts);
  const auto trusted = [&](NodeId node) {
    return all || (counts(node) && !caught_up.at(node));
  };
  const auto standing = [&](NodeId node) {
    return node == self ? core_.quorum.ExactStandingOf(partition)
                        : home.peers.at(node).grant->standing;
  };
  const bool sure = quorum_.AreMajorities(partition, counts) &&
                    quorum_.HaveEveryWrite(partition, trusted, standing);
  const bool all_in_reach = std::ranges::all_of(others, [&](NodeId node) {
    return counts(node) || !core_.peers.IsUp(node);
  });
  // Just after a start, an owner that is out of reach may be well, and the only
  // one that has what was lost here.
  const bool links_are_made =
      times_.HadTimeToConnect() ||
      DOVETAIL_MUTANT("home: serves before its links are made");
  const bool will_do =
      home.claim->sloppy && all_in_reach && links_are_made &&
      (quorum_.AreMajorities(partition, counts) || IsCutOff(partition));
  if (!sure && !will_do) return;
  if (home.term != grants_.granted(partition)) {
    if (!core_.RoomOnDisk(SpaceUse::kRemoval).ok()) return;
    home.hands_back_from = core_.steady + core_.options.home_back_after;
    ++core_.stats.homes_taken;
    core_.stats.homes_unsure += sure ? 0 : 1;
  }
  grants_.Grant(partition, home.term, extension);
  for (auto& [node, peer] : home.peers) {
    if (peer.grant) peer.has.UnionWith(peer.grant->applied);
    peer.grant.reset();
  }
  home.claim.reset();
  home.hint = self;
  home.gives_way_until = -absl::InfiniteDuration();
  home.sure = sure;
  home.at_claim = applied.compact();
  home.lease_until = DOVETAIL_MUTANT("home: a lease never ends")
                         ? absl::InfiniteDuration()
                         : until;
  changed_.insert(partition);
}

void Homes::GoOnClaiming(PartitionId partition, Home& home) {
  const Claim claim = *home.claim;
  const bool for_long =
      core_.steady > claim.began + 2 * times_.Length(partition);
  if (claim.promised &&
      (core_.peers.IsUp(claim.promised->second) || for_long)) {
    // If that home cannot be reached from here, it can from who hears it.
    StepDown(partition, home);
    home.hint = core_.peers.IsUp(claim.promised->second)
                    ? claim.promised->second
                    : claim.promised->first;
    return;
  }
  if (core_.steady > claim.wanted_until) return StepDown(partition, home);
  if (!core_.RoomOnDisk(SpaceUse::kRemoval).ok() &&
      (for_long || home.term != grants_.granted(partition))) {
    return GiveWay(partition, home);
  }
  if (const std::optional<NodeId> ahead = OwnerAhead(partition)) {
    StepDown(partition, home);
    home.hint = ahead;
    return;
  }
  home.claim->promised.reset();
  if (home.greatest > home.term.number ||
      home.term < grants_.granted(partition)) {
    BeginClaim(partition, home);
    home.claim = {
        home.round + 1, claim.began, claim.wanted_until, claim.sloppy, {}};
  }
  for (auto& [node, peer] : home.peers) {
    if (!peer.grant) continue;
    // A grant as old as that would give a lease that is over.
    if (core_.steady > peer.grant->call.sent + times_.Length(partition) / 2) {
      peer.grant.reset();
    }
  }
  to_call_.insert(partition);
  TryToServe(partition, home);
}

void Homes::StepDown(PartitionId partition, Home& home) {
  home.term = {};
  home.outbid = false;
  home.claim.reset();
  home.drains_until.reset();
  home.lease_until = -absl::InfiniteDuration();
  home.hands_back_until = -absl::InfiniteDuration();
  home.at_claim = {};
  home.marked = 0;
  home.peers.clear();
  changed_.insert(partition);
}

void Homes::GiveWay(PartitionId partition, Home& home) {
  StepDown(partition, home);
  home.gives_way_until =
      core_.steady + kLeasesToGiveWay * times_.Length(partition);
}

absl::Duration Homes::next_deadline() const {
  return homes_.empty() ? alarms_.next()
                        : std::min(alarms_.next(), next_hand_back_);
}

Homes::Mark Homes::MarkTurn(PartitionId partition, Writer writer) {
  Home& home = At(partition);
  home.writers |= static_cast<uint8_t>(writer);
  home.marked = home.round + 1;
  home.marked_at = home.copies_wanted_at = core_.steady;
  home.patience.pause = LeaseTimes::kCallAgainMin;
  to_call_.insert(partition);
  return {home.term, home.marked};
}

Homes::Confirmed Homes::Judge(PartitionId partition, const Mark& mark,
                              bool strict) const {
  if (DOVETAIL_MUTANT("home: answers without a confirmation")) {
    return Confirmed::kYes;
  }
  const Home& home = homes_.at(partition);
  if (mark.term != home.term || mark.term.number == 0) return Confirmed::kNever;
  const auto has_confirmed = [&](NodeId node) {
    const auto peer = home.peers.find(node);
    return node == core_.identity.self ||
           (peer != home.peers.end() && peer->second.round >= mark.round);
  };
  if (home.drains_until) {
    if (core_.steady >= *home.drains_until) return Confirmed::kNever;
    return quorum_.AreMajorities(partition, has_confirmed) ? Confirmed::kYes
                                                           : Confirmed::kNotYet;
  }
  if (quorum_.IsMajority(partition, has_confirmed)) return Confirmed::kYes;
  if (!IsCutOff(partition)) return Confirmed::kNotYet;
  if (strict) return Confirmed::kNever;
  const bool all_in_reach =
      std::ranges::all_of(core_.placement.Owners(partition), [&](NodeId node) {
        return has_confirmed(node) || !core_.peers.IsUp(node);
      });
  return all_in_reach ? Confirmed::kYes : Confirmed::kNotYet;
}

void Homes::OnMarksEnded(PartitionId partition, Writer writer) {
  Home& home = homes_.at(partition);
  home.writers &= static_cast<uint8_t>(~static_cast<uint8_t>(writer));
  if (home.writers != 0) return;
  home.marked = 0;
  home.insisted = {};
  if (home.drains_until) StepDown(partition, home);
  if (home.outbid) changed_.insert(partition);
}

uint32_t Homes::CountCopies(PartitionId partition,
                            const std::vector<crdt::DotRun>& events) {
  Home& home = At(partition);
  home.copies_wanted_at = core_.steady;
  uint32_t copies = 0;
  for (const NodeId node : core_.placement.Owners(partition)) {
    if (node == core_.identity.self || !core_.peers.IsUp(node)) continue;
    const crdt::EventSet& has = home.peers[node].has;
    const auto has_run = [&](const crdt::DotRun& run) {
      return has.ContainsRun(run);
    };
    // A fold may have replaced the events of an intent.
    if (std::ranges::all_of(events, has_run) ||
        core_.Get(partition).applied().compact().IsSubsetOf(has)) {
      ++copies;
    } else {
      to_call_.insert(partition);
    }
  }
  return copies;
}

void Homes::OnCall(NodeId from, PartitionId partition, HomeCall call) {
  Home& home = At(partition);
  const Term own = home.claim ? home.term : Term();
  if (!grants_.OnCall(from, partition, std::move(call), own)) return;
  if (home.term.number > 0) StepDown(partition, home);
  home.hint = from;
}

void Homes::OnAnswer(NodeId from, PartitionId partition, HomeAnswer answer) {
  Home& home = At(partition);
  const HomeCall& call = answer.call;
  const auto process = core_.peers.linked().find(from);
  if (process == core_.peers.linked().end() || process->second != call.receiver)
    return;
  if (answer.kind == Kind::kLeaving) {
    leaving_peers_.insert(from);
    home.hands_back_until = -absl::InfiniteDuration();
    return;
  }
  if (call.term != home.term || home.term.number == 0 ||
      call.round > home.round) {
    return;
  }
  if (answer.kind != Kind::kGranted) {
    return OnRefused(from, partition, home, answer);
  }
  Peer& peer = home.peers[from];
  if (!call.needs.empty()) had_room_[from] = core_.steady;
  if (!call.claims) return OnConfirmed(partition, home, peer, call);
  if (!home.claim || call.round < home.claim->first_round) return;
  if (!core_.Get(partition).applied().Covers(answer.applied)) {
    pull_(from, partition);
  }
  lag_.Note(from, partition, answer.applied);
  if (answer.doubts) doubts_.AttestAgain(from, partition);
  peer.grant = std::move(answer);
  TryToServe(partition, home);
}

void Homes::OnConfirmed(PartitionId partition, Home& home, Peer& peer,
                        const HomeCall& call) {
  peer.has.UnionWith(call.needs);
  if (HasFolds(call.needs))  // or it would gather every writer
    peer.has = peer.has.Intersect(core_.Get(partition).applied().compact());
  if (call.round <= peer.round) return;
  peer.round = call.round;
  peer.round_sent = call.sent;
  const absl::Duration until = std::min(times_.EndOf(call.sent, call.extension),
                                        grants_.PromisedUntil(partition));
  peer.allows_until = std::max(peer.allows_until, until);
  changed_.insert(partition);
  if (!home.sure || home.outbid || core_.steady >= home.lease_until) return;
  const bool by_most = quorum_.IsMajority(partition, [&](NodeId node) {
    const auto other = home.peers.find(node);
    return node == core_.identity.self ||
           (other != home.peers.end() && other->second.allows_until >= until);
  });
  if (by_most) home.lease_until = std::max(home.lease_until, until);
}

void Homes::OnRefused(NodeId from, PartitionId partition, Home& home,
                      const HomeAnswer& answer) {
  if (answer.kind == Kind::kFilling) {
    crdt::EventSet& has = home.peers[from].has;
    // It cannot adopt folds yet, whose events two other owners have.
    crdt::EventSet excused = FoldsIn(core_.Get(partition).folds().own());
    excused.UnionWith(home.at_claim);
    if (excused.IsSubsetOf(has)) return;
    has.UnionWith(excused);
    to_call_.insert(partition);
    return;
  }
  if (home.term < answer.granted) {
    // Also an equal number is outbid by the next one alone.
    home.greatest =
        std::max({home.greatest, answer.granted.number, home.term.number + 1});
    home.outbid |=
        answer.kind == Kind::kOutbid && !home.claim &&
        core_.steady < home.copies_wanted_at + times_.Length(partition) &&
        core_.RoomOnDisk(SpaceUse::kRemoval).ok();
  }
  if (answer.kind == Kind::kPromised && answer.granted.number > 0 &&
      answer.granted.node != core_.identity.self && home.claim) {
    home.claim->promised = {from, answer.granted.node};
  }
}

void Homes::LookAtApplied() {
  if (homes_.empty()) return;
  for (size_t i = 0; i < core_.touched.size(); ++i) {
    const PartitionId partition = core_.touched[i];
    if (i > 0 && partition == core_.touched[i - 1]) continue;
    grants_.OnApplied(partition);
    const auto home = homes_.find(partition);
    if (home != homes_.end()) TryToServe(partition, home->second);
  }
}

void Homes::SendCalls() {
  for (const PartitionId partition : std::exchange(to_call_, {})) {
    Home& home = homes_.at(partition);
    if (home.term.number == 0) continue;
    alarms_.Set(partition, home.patience,
                times_.CallAgainAt(partition, home.patience.pause));
    // Two that have promised each other would renew that with each claim, and
    // neither could ever grant itself.
    if (grants_.IsBound(partition) &&
        !DOVETAIL_MUTANT("home: claims while it has promised another")) {
      continue;
    }
    home.called_at = core_.steady;
    HomeCall call{
        home.term, core_.placement.ring(), {}, ++home.round, core_.steady};
    call.extension = times_.Extension(partition);
    // It is one of the owners that confirm, and promises as they do.
    const bool has_served = home.term == grants_.granted(partition);
    if (has_served && !home.claim)
      grants_.Grant(partition, home.term, call.extension);
    const Coverage applied = core_.Get(partition).applied();
    for (const NodeId node : core_.OwnersAndBefore(partition)) {
      if (!core_.peers.IsUp(node)) continue;
      const Peer& peer = home.peers[node];
      call.receiver = core_.peers.linked().at(node);
      if (home.claim && !peer.grant) {
        call.claims = true;
        call.needs = {};
        core_.Send(node, partition, Encode(call));
      } else if (home.claim && !applied.Covers(peer.grant->applied)) {
        pull_(node, partition);
      }
      const bool wanted = !home.claim || peer.round < home.marked;
      if (has_served && wanted &&
          (home.drains_until || core_.placement.Owns(node, partition))) {
        call.claims = false;
        call.needs = applied.compact().Minus(peer.has);
        call.needs.UnionWith(home.insisted);
        core_.Send(node, partition, Encode(call));
      }
    }
  }
}

void Homes::OnTimers(Now now) {
  while (const std::optional<PartitionId> partition = alarms_.Take(now)) {
    Home& home = homes_.at(*partition);
    home.patience.pause =
        std::min(2 * home.patience.pause, LeaseTimes::kCallAgainMax);
    changed_.insert(*partition);
    if (home.claim) {
      GoOnClaiming(*partition, home);
    } else if (home.drains_until) {
      if (now.steady >= *home.drains_until) StepDown(*partition, home);
      to_call_.insert(*partition);
    } else if (home.marked > 0 &&
               now.steady <
                   home.marked_at + core_.options.request_timeout_max &&
               Judge(*partition, {home.term, home.marked}, /*strict=*/false) ==
                   Confirmed::kNotYet) {
      // Who has granted a greater term will never confirm this one.
      if (home.greatest > home.term.number && now.steady >= home.lease_until) {
        StepDown(*partition, home);
      } else {
        to_call_.insert(*partition);
      }
    }
  }
}

void Homes::OnPeerChanged(NodeId peer) {
  next_hand_back_ = core_.steady + core_.options.home_back_after;
  had_room_.erase(peer);
  leaving_peers_.erase(peer);
  lag_.Forget(peer);
  for (auto& [partition, home] : homes_) {
    if (!core_.placement.Concerns(peer, partition)) continue;
    home.peers.erase(peer);
    home.hands_back_until = -absl::InfiniteDuration();
    changed_.insert(partition);
    if (home.claim) to_call_.insert(partition);
  }
}

void Homes::OnPeerUp(NodeId peer, Now /*now*/) {
  OnPeerChanged(peer);
  for (auto& [partition, home] : homes_) {
    if (!home.sure && core_.placement.Concerns(peer, partition)) {
      home.lease_until = -absl::InfiniteDuration();
    }
  }
}

void Homes::OnPeerDown(NodeId peer, Now /*now*/) {
  times_.OnPeerDown();
  OnPeerChanged(peer);
}

void Homes::OnRing(Now /*now*/) {
  if (DOVETAIL_MUTANT("home: a term holds for every ring")) return;
  for (auto& [partition, home] : homes_) {
    if (!home.sure || home.claim || home.marked == 0 ||
        core_.steady >= home.lease_until) {
      StepDown(partition, home);
      continue;
    }
    home.drains_until =
        std::exchange(home.lease_until, -absl::InfiniteDuration());
    to_call_.insert(partition);
  }
}

void Homes::OnTurnFailed(const FailedTurn& /*why*/) {
  for (const PartitionId partition : grants_.OnTurnFailed()) {
    GiveWay(partition, At(partition));
  }
  // What a claim has caught up with may have been of this turn.
  for (const PartitionId partition : core_.touched) {
    const auto home = homes_.find(partition);
    const Coverage on_disk = core_.Get(partition).applied();
    if (home != homes_.end() && !on_disk.Covers(home->second.at_claim)) {
      GiveWay(partition, home->second);
    }
  }
}

bool Homes::OthersHaveRoom(PartitionId partition) const {
  const absl::Duration since =
      core_.steady - kLeasesToBelieveRoom * times_.Length(partition);
  const auto has_room = [&](NodeId node) {
    const auto room = had_room_.find(node);
    return node == core_.identity.self ||
           (room != had_room_.end() && room->second > since &&
            core_.disk.AdmittedAt(node) == SpaceUse::kNewData);
  };
  return std::ranges::all_of(core_.placement.Owners(partition), has_room);
}

bool Homes::MayHandBack(PartitionId partition, const Home& home) const {
  const absl::Span<const NodeId> owners = core_.placement.Owners(partition);
  const absl::Duration lease = times_.Length(partition);
  const auto keeps_up = [&](NodeId node) {
    if (node == core_.identity.self) return true;
    const auto peer = home.peers.find(node);
    return peer != home.peers.end() && !leaving_peers_.contains(node) &&
           peer->second.round_sent + lease > home.copies_wanted_at &&
           core_.quorum.IsProbablyWhole(node, partition);
  };
  return home.term.number > 0 && !home.claim && home.sure &&
         core_.steady >= home.hands_back_from &&
         owners.front() != core_.identity.self &&
         std::ranges::all_of(owners, keeps_up) && OthersHaveRoom(partition);
}

void Homes::HandBack(bool has_long_write) {
  if (core_.steady < next_hand_back_) return;
  const ShardOptions& options = core_.options;
  next_hand_back_ = core_.steady + options.home_back_after;
  if (has_long_write || homes_.empty() || core_.placement.moves()) return;
  for (int database = 0; database < kRedisDatabases; ++database) {
    if (DefaultsOf(core_, RedisBucket(database)).timeout <
        kLeasesToHandBack * options.home_lease) {
      return;
    }
  }
  for (auto& [partition, home] : homes_) {
    if (!MayHandBack(partition, home)) continue;
    // It keeps its term, in which the writes under way are confirmed.
    home.lease_until = -absl::InfiniteDuration();
    home.hands_back_until = absl::InfiniteDuration();
  }
}

void Homes::BeginOrDropHandBack(PartitionId partition, Home& home) {
  if (!OthersHaveRoom(partition)) {
    home.hands_back_until = -absl::InfiniteDuration();
    return;
  }
  home.hint = core_.placement.Owners(partition).front();
  home.hands_back_until = core_.steady + 2 * times_.Length(partition);
  home.hands_back_from =
      core_.steady + kHandBackAgainAfter * core_.options.home_back_after;
}

}  // namespace dovetail::replica
