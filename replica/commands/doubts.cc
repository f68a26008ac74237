#include "replica/commands/doubts.h"

#include <algorithm>
#include <string>
#include <utility>

#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/store/keys.h"

namespace dovetail::replica {

absl::Status Doubts::Open() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<crdt::ActorId> actors,
                            RecordedActors(core_.storage));
  starts_ = actors.size();
  // On a disk that has lost writes, this process is recorded as the first.
  if (actors.empty() || actors.back() != core_.identity.actor)
    return absl::OkStatus();
  for (const auto& partition : core_.partitions) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const std::optional<std::string> row,
        core_.storage.Get(Family::kMeta, CleanStopKey(partition->id())));
    if (row) ReadCleanStop(partition->id(), *row);
  }
  return absl::OkStatus();
}

void Doubts::ReadCleanStop(PartitionId partition, absl::string_view row) {
  crdt::Reader in(row);
  in.ExpectVersion();
  const uint64_t starts = in.Varint();
  const crdt::ActorId process{in.Fixed64()};
  std::map<NodeId, crdt::ActorId> peers;
  for (size_t count = in.Count(16); count > 0; --count) {
    const NodeId peer{in.Fixed64()};
    peers[peer] = crdt::ActorId{in.Fixed64()};
  }
  // Without the row the start counts as one after a crash, which is safe.
  if (!in.Finish().ok()) {
    ++core_.stats.corruptions;
    return;
  }
  if (starts + 1 != starts_ &&
      !DOVETAIL_MUTANT("home: any earlier clean stop counts"))
    return;
  predecessor_ = process;
  stopped_cleanly_.insert(partition);
  for (const auto& [peer, latest] : peers) met_[peer].latest = latest;
}

void Doubts::RecordCleanStop() {
  if (!core_.RoomOnDisk(SpaceUse::kRemoval).ok()) return;
  for (const auto& it : core_.partitions) {
    const PartitionId partition = it->id();
    if (!core_.placement.Concerns(core_.identity.self, partition) ||
        (Has(partition) && !DOVETAIL_MUTANT("home: a clean stop ends a doubt")))
      continue;
    std::string row;
    crdt::Writer out(&row);
    out.Byte(crdt::kCodecVersion);
    out.Varint(starts_);
    out.Fixed64(crdt::ActorBits(core_.identity.actor));
    std::vector<NodeId> peers = core_.OwnersAndBefore(partition);
    std::erase_if(peers, [this](NodeId peer) { return !met_.contains(peer); });
    out.Varint(peers.size());
    for (const NodeId peer : peers) {
      out.Fixed64(Index(peer));
      out.Fixed64(crdt::ActorBits(met_.at(peer).latest));
    }
    core_.rows.PutOther(Family::kMeta, CleanStopKey(partition), std::move(row));
  }
}

bool Doubts::HasCaughtUp(PartitionId partition) const {
  const auto doubt = doubts_.find(partition);
  const Coverage applied = core_.Get(partition).applied();
  return std::ranges::all_of(core_.OwnersAndBefore(partition), [&](NodeId of) {
    if (doubt == doubts_.end()) return false;
    const auto heard = doubt->second.lacks.find(of);
    return heard != doubt->second.lacks.end() && applied.Covers(heard->second);
  });
}

bool Doubts::ResumesCleanStop(PartitionId partition) const {
  return stopped_cleanly_.contains(partition) &&
         quorum_.AreMajorities(partition, [this](NodeId node) {
           return node == core_.identity.self ||
                  met_predecessor_last_.contains(node) ||
                  DOVETAIL_MUTANT("home: a clean stop needs no attestation");
         });
}

bool Doubts::PredatesOwnership(PartitionId partition) const {
  const Placement& placement = core_.placement;
  const auto attested = met_before_ring_.find(partition);
  if (attested == met_before_ring_.end() ||
      placement.OwnedBefore(core_.identity.self, partition))
    return false;
  const auto has_attested = [&](NodeId node) {
    const auto ring = attested->second.find(node);
    return ring != attested->second.end() && ring->second == placement.ring();
  };
  // Owners whose disks are lost count against it: they may have used the ring.
  return 2 * std::ranges::count_if(placement.Before(partition), has_attested) >
         placement.replicas_before(partition);
}

bool Doubts::Holds(PartitionId partition) const {
  if (DOVETAIL_MUTANT("home: a start has lost nothing")) return false;
  const auto doubt = doubts_.find(partition);
  if (doubt != doubts_.end() && doubt->second.over) return false;
  return !HasCaughtUp(partition) && !ResumesCleanStop(partition) &&
         !PredatesOwnership(partition);
}

bool Doubts::Has(PartitionId partition) {
  if (Holds(partition)) return true;
  if (Doubt& doubt = doubts_[partition]; !doubt.over) {
    before_turn_.try_emplace(partition, std::exchange(doubt, {true, {}}));
  }
  return false;
}

bool Doubts::ReachesAllOwners(PartitionId partition) const {
  return std::ranges::all_of(
      core_.OwnersAndBefore(partition),
      [this](NodeId node) { return core_.peers.IsUp(node); });
}

std::vector<PartitionId> Doubts::Lasting() const {
  std::vector<PartitionId> lasting;
  for (const auto& it : core_.partitions) {
    const PartitionId partition = it->id();
    if (core_.placement.Concerns(core_.identity.self, partition) &&
        Holds(partition) && !ReachesAllOwners(partition))
      lasting.push_back(partition);
  }
  return lasting;
}

void Doubts::OnSummary(NodeId from, PartitionId partition,
                       const crdt::EventSet& applied) {
  if (!core_.IsOwner(partition)) return;
  Doubt& doubt = doubts_[partition];
  if (doubt.over) return;
  if (!doubt.lacks.contains(from)) {
    before_turn_.try_emplace(partition, doubt);
    doubt.lacks[from] = core_.Get(partition).applied().Missing(applied);
  }
  Has(partition);
}

void Doubts::OnAttestation(NodeId from, PartitionId partition,
                           const Attestation& attestation) {
  if (attestation.receiver != core_.identity.actor) return;
  if (attestation.predecessor == predecessor_)
    met_predecessor_last_.insert(from);
  if (attestation.ring.epoch != 0)
    met_before_ring_[partition][from] = attestation.ring;
  if (core_.placement.Concerns(core_.identity.self, partition)) Has(partition);
}

void Doubts::Attest(NodeId peer, PartitionId partition,
                    crdt::ActorId predecessor) {
  const Placement& placement = core_.placement;
  const NodeId self = core_.identity.self;
  if (!core_.peers.IsLinked(peer) || !placement.Concerns(self, partition) ||
      !placement.Concerns(peer, partition))
    return;
  const Acquaintance& met = met_.at(peer);
  // A node in doubt may have used the ring, and forgotten it.
  const bool met_before_ring =
      !placement.OwnedBefore(peer, partition) &&
      placement.OwnedBefore(self, partition) &&
      (met.since_epoch.value_or(placement.epoch()) < placement.epoch() ||
       DOVETAIL_MUTANT("home: a new owner has lost nothing")) &&
      !Holds(partition);
  if (!met_before_ring && predecessor == crdt::ActorId{}) return;
  core_.Send(
      peer, partition,
      Encode(Attestation{met.latest, predecessor,
                         met_before_ring ? placement.ring() : RingStamp{}}));
}

void Doubts::AttestAgain(NodeId peer, PartitionId partition) {
  const auto met = met_.find(peer);
  if (met != met_.end() && !ReachesAllOwners(partition))
    Attest(peer, partition, met->second.previous);
}

void Doubts::OnPeerUp(NodeId peer, Now /*now*/) {
  Acquaintance& met = met_[peer];
  if (const crdt::ActorId process = core_.peers.linked().at(peer);
      process != met.latest) {
    met = {process, met.latest, std::nullopt};
  }
  if (!met.since_epoch) met.since_epoch = core_.placement.epoch();
  for (const auto& partition : core_.partitions)
    Attest(peer, partition->id(), met.previous);
}

void Doubts::OnRing(Now /*now*/) {
  for (const auto& it : core_.partitions) {
    const PartitionId partition = it->id();
    // Attestations can arrive before the ring that they name.
    if (PredatesOwnership(partition)) Has(partition);
    for (const NodeId owner : core_.OtherOwners(partition))
      Attest(owner, partition, /*predecessor=*/{});
  }
}

void Doubts::OnTurnFailed(const FailedTurn& /*why*/) {
  for (const PartitionId partition : core_.touched) {
    if (auto before = before_turn_.extract(partition))
      doubts_[partition] = std::move(before.mapped());
  }
}

}  // namespace dovetail::replica
