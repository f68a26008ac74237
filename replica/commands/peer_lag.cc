#include "replica/commands/peer_lag.h"

namespace dovetail::replica {

void PeerLag::Note(NodeId peer, PartitionId partition,
                   const crdt::EventSet& has) {
  if (!core_.IsOwner(partition)) return;
  const Coverage applied = core_.Get(partition).applied();
  const auto [found, is_first] = lacks_.try_emplace({peer, partition});
  Lack& lack = found->second;
  // The oldest lack stands, unless the peer has lost it: it would never come.
  if (!applied.Covers(lack.events) &&
      Coverage(has, core_.Get(partition).folds()).Covers(lack.events))
    return;
  lack.events = applied.Missing(has);
  lack.due = is_first ? core_.steady
                      : core_.steady + core_.options.home_lease +
                            core_.peers.AllowanceFor(partition);
}

void PeerLag::Forget(NodeId peer) {
  std::erase_if(lacks_,
                [&](const auto& lack) { return lack.first.first == peer; });
}

bool PeerLag::IsBehind(NodeId peer, PartitionId partition) const {
  const auto found = lacks_.find({peer, partition});
  if (found == lacks_.end()) return false;
  const Lack& lack = found->second;
  return core_.steady >= lack.due &&
         !core_.Get(partition).applied().Covers(lack.events);
}

}  // namespace dovetail::replica
