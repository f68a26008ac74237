#include "replica/requests/stop_notices.h"

#include "crdt/hooks.h"
#include "replica/features.h"

namespace dovetail::replica {

bool StopNotices::Announce() {
  if (!core_.flags.features.Has(Feature::kProtocol5)) return true;
  bool all_answered = true;
  for (const auto& partition : core_.partitions) {
    const PartitionId id = partition->id();
    if (!core_.placement.Concerns(core_.identity.self, id)) continue;
    for (const auto& [peer, process] : core_.peers.linked()) {
      if (answered_.contains({peer, id})) continue;
      core_.Send(peer, id, StopNotice{});
      all_answered = false;
    }
  }
  return all_answered;
}

void StopNotices::OnNotice(NodeId from, PartitionId partition,
                           const StopNotice& notice) {
  if (notice.is_answer) {
    answered_.emplace(from, partition);
    return;
  }
  if (!DOVETAIL_MUTANT("stop: peers go on forwarding"))
    stopping_.emplace(from, partition);
  core_.Send(from, partition, StopNotice{.is_answer = true});
}

void StopNotices::Forget(NodeId peer) {
  const auto is_of_peer = [peer](const auto& it) { return it.first == peer; };
  std::erase_if(answered_, is_of_peer);
  std::erase_if(stopping_, is_of_peer);
}

}  // namespace dovetail::replica
