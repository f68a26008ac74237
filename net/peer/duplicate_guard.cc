#include "net/peer/duplicate_guard.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_cat.h"
#include "net/io/repeated_log.h"

namespace dovetail::net {

absl::Status DuplicateGuard::Check(const PeerHello& hello, const Peer* peer,
                                   uint64_t now) {
  constexpr size_t kSuspectsPerNodeMax = 8;
  if (peer == nullptr) return absl::OkStatus();
  std::vector<Suspect>& suspects = suspects_[peer->id];
  // A copy exits when it is told, so one that stays is the original.
  constexpr uint64_t kRefusalsToExit = 10;
  std::erase_if(suspects, [&](const Suspect& it) {
    return it.process == hello.incarnation && it.refusals > kRefusalsToExit;
  });
  const auto known =
      std::ranges::find(suspects, hello.incarnation, &Suspect::process);
  const std::string clash = absl::StrCat(
      "two nodes have the name ", Shown(hello.name), ", at ",
      Shown(peer->peer_address), " and at ", Shown(hello.peer_address));
  if (known != suspects.end() && known->is_copy) {
    known->refused_at = now;
    ++known->refusals;
    return absl::FailedPreconditionError(
        absl::StrCat(kSeenBesideOriginal, ": ", clash));
  }
  const bool same_disk = hello.nonce != 0 && hello.nonce == peer->disk;
  if (!peer->incoming || peer->incoming_incarnation == hello.incarnation ||
      (!same_disk && peer->peer_address == hello.peer_address)) {
    if (known != suspects.end()) suspects.erase(known);
    return absl::OkStatus();
  }
  if (same_disk && known == suspects.end()) {
    if (suspects.size() == kSuspectsPerNodeMax)
      suspects.erase(suspects.begin());
    suspects.push_back({hello.incarnation, peer->incoming_incarnation,
                        hello.peer_address, now});
  }
  return absl::FailedPreconditionError(clash +
                                       "; names must be unique in a cluster");
}

void DuplicateGuard::Observe(const Peer& peer) {
  // By then, a process that had ended has reset the connection to it or is
  // silent.
  constexpr uint64_t kOverlapTicks = 2;
  const auto suspects = suspects_.find(peer.id);
  if (suspects == suspects_.end() || !peer.stats.up) return;
  for (Suspect& suspect : suspects->second)
    suspect.is_copy |= suspect.original == peer.incoming_incarnation &&
                       peer.heard_at >= suspect.since + kOverlapTicks;
}

std::map<replica::NodeId, std::string> DuplicateGuard::Recent(
    uint64_t now) const {
  constexpr uint64_t kReportedTicks = 60;
  std::map<replica::NodeId, std::string> recent;
  for (const auto& [node, suspects] : suspects_) {
    for (const Suspect& suspect : suspects) {
      if (suspect.refused_at && now - *suspect.refused_at < kReportedTicks)
        recent[node] = suspect.address;
    }
  }
  return recent;
}

}  // namespace dovetail::net
