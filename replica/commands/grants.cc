#include "replica/commands/grants.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/store/keys.h"

namespace dovetail::replica {

using Kind = HomeAnswer::Kind;

absl::Status Grants::Open() {
  for (const auto& partition : core_.partitions) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const std::optional<std::string> row,
        core_.storage.Get(Family::kMeta, TermKey(partition->id())));
    if (!row || DOVETAIL_MUTANT("home: a start forgets its grants")) continue;
    crdt::Reader in(*row);
    in.ExpectVersion();
    promises_[partition->id()].term = ReadTerm(in);
    if (const absl::Status whole = in.Finish(); !whole.ok()) {
      return absl::DataLossError(
          absl::StrCat("the lease term of partition ", Index(partition->id()),
                       " is corrupt: ", whole.message()));
    }
  }
  return absl::OkStatus();
}

const Term& Grants::granted(PartitionId partition) const {
  static constexpr Term kNone;
  const auto promise = promises_.find(partition);
  return promise == promises_.end() ? kNone : promise->second.term;
}

bool Grants::IsStored(PartitionId partition, const Term& term) const {
  const auto promise = promises_.find(partition);
  return promise != promises_.end() && promise->second.stored &&
         promise->second.term == term;
}

absl::Duration Grants::PromisedUntil(PartitionId partition) const {
  const absl::Duration of_last_process = times_.InheritedUntil();
  const auto promise = promises_.find(partition);
  return promise == promises_.end()
             ? of_last_process
             : std::max(of_last_process, promise->second.until);
}

Kind Grants::Judge(PartitionId partition, const Term& term) const {
  const Term& last = granted(partition);
  // Who has no term may have lost its disk, and with it a promise to anybody.
  const bool other = last.number == 0 || last.node != term.node;
  if (other && core_.steady < PromisedUntil(partition) &&
      !DOVETAIL_MUTANT("home: no promise outlasts its grant")) {
    return Kind::kPromised;
  }
  return term < last && !DOVETAIL_MUTANT("home: a lesser term is granted")
             ? Kind::kOutbid
             : Kind::kGranted;
}

bool Grants::IsBound(PartitionId partition) const {
  const auto promise = promises_.find(partition);
  return promise != promises_.end() && core_.steady < promise->second.until &&
         promise->second.term.node != core_.identity.self;
}

void Grants::Grant(PartitionId partition, const Term& term,
                   absl::Duration extension) {
  Promise& promise = promises_[partition];
  if (DOVETAIL_MUTANT("home: an extension is not kept")) extension = {};
  promise.until = std::max(promise.until,
                           core_.steady + core_.options.home_lease + extension);
  if (IsStored(partition, term)) return;
  promise.term = term;
  promise.stored = true;
  promise.unmet.clear();
  std::string row;
  crdt::Writer out(&row);
  out.Byte(crdt::kCodecVersion);
  AppendTerm(out, term);
  core_.rows.PutOther(Family::kMeta, TermKey(partition), std::move(row));
  core_.turn_synced = true;
  stored_in_turn_.push_back(partition);
}

bool Grants::OnCall(NodeId from, PartitionId partition, HomeCall call,
                    const Term& own) {
  if (call.receiver != core_.identity.actor || call.term.node != from) {
    return false;
  }
  Kind kind = Judge(partition, call.term);
  // Of two that claim at once the greater goes on.
  if (kind == Kind::kGranted && call.claims && call.term < own) {
    kind = Kind::kOutbid;
  }
  if (!SameRing(call.ring, core_.placement.ring()) &&
      !DOVETAIL_MUTANT("home: a term holds for every ring")) {
    kind = Kind::kOtherRing;
  }
  if (kind != Kind::kGranted) {
    Send(from, partition, {std::move(call), kind});
    return false;
  }
  // A grant that needs the disk would fail the turn, and all reads in it.
  if (!IsStored(partition, call.term) &&
      !core_.RoomOnDisk(SpaceUse::kRemoval).ok())
    return false;
  call.extension = std::min(call.extension, times_.ExtensionMax());
  Grant(partition, call.term, call.extension);
  if (call.claims) {
    doubts_.AttestAgain(from, partition);
    Send(from, partition,
         {.call = std::move(call),
          .applied = core_.Get(partition).applied().compact(),
          .doubts = doubts_.Has(partition),
          .standing = core_.quorum.ExactStandingOf(partition)});
  } else {
    Confirm(partition, std::move(call));
  }
  return true;
}

void Grants::Confirm(PartitionId partition, HomeCall call) {
  const NodeId home = call.term.node;
  if (core_.Get(partition).applied().Covers(call.needs) ||
      DOVETAIL_MUTANT("home: confirmed by who lacks events")) {
    return Send(home, partition, {std::move(call)});
  }
  std::vector<HomeCall>& unmet = promises_[partition].unmet;
  // A call from another region overtakes its relayed deltas.
  if (!unmet.empty() || !core_.peers.IsRemote(home)) pull_(home, partition);
  if (core_.placement.moves() &&
      core_.quorum.StandingOf(partition) == Standing::kPartial) {
    Send(home, partition, {call, Kind::kFilling});
  }
  if (unmet.size() == 2) unmet.pop_back();
  unmet.push_back(std::move(call));
}

void Grants::OnApplied(PartitionId partition) {
  const auto promise = promises_.find(partition);
  if (promise == promises_.end()) return;
  std::erase_if(promise->second.unmet, [&](const HomeCall& call) {
    if (!SameRing(call.ring, core_.placement.ring())) return true;
    if (!core_.Get(partition).applied().Covers(call.needs)) {
      return false;
    }
    Send(call.term.node, partition, {call});
    return true;
  });
}

std::vector<PartitionId> Grants::OnTurnFailed() {
  for (const PartitionId partition : stored_in_turn_) {
    promises_[partition].stored = false;
    promises_[partition].unmet.clear();
  }
  return std::exchange(stored_in_turn_, {});
}

void Grants::Send(NodeId to, PartitionId partition, HomeAnswer answer) {
  answer.granted = granted(partition);
  if (answer.kind != Kind::kGranted) answer.call.needs = {};
  core_.Send(to, partition, Encode(std::move(answer)));
}

}  // namespace dovetail::replica
