#include "replica/repair/roll_caller.h"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "crdt/hooks.h"

namespace dovetail::replica {

bool RollCaller::IsAlone() const {
  return core_.placement.members().size() == 1 && core_.peers.linked().empty();
}

bool RollCaller::IsAlive(crdt::ActorId process) const {
  return process == core_.identity.actor ||
         std::any_of(core_.peers.linked().begin(), core_.peers.linked().end(),
                     [&](const auto& peer) { return peer.second == process; });
}

bool RollCaller::IsStranger(PartitionId partition,
                            crdt::ActorId process) const {
  const auto it = strangers_.find(partition);
  return it != strangers_.end() && it->second.contains(process);
}

std::optional<Processes> RollCaller::Present() const {
  // While data moves, those of the ring before would have to be asked, too.
  // So would nodes that are out: no timeout may declare their events lost.
  if (core_.placement.moves() || core_.placement.has_nodes_out())
    return std::nullopt;
  Processes present;
  for (const auto& [node, member] : core_.placement.members()) {
    if (node == core_.identity.self) {
      present[node] = core_.identity.actor;
      continue;
    }
    const auto link = core_.peers.linked().find(node);
    if (link == core_.peers.linked().end()) return std::nullopt;
    present[node] = link->second;
  }
  return present;
}

absl::Status RollCaller::LoadMembers() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<crdt::ActorId> own,
                            RecordedActors(core_.storage));
  of_members_.insert(own.begin(), own.end());
  return absl::OkStatus();
}

void RollCaller::OnPeerUp(NodeId peer) {
  if (DOVETAIL_MUTANT("roll: a process that returns stays terminated")) return;
  // A former member may have been isolated rather than stopped.
  for (const auto& partition : core_.partitions)
    partition->entries().over.erase(core_.peers.linked().at(peer));
}

void RollCaller::Round() {
  if (!members_loaded_) members_loaded_ = LoadMembers().ok();
  const std::optional<Processes> present = Present();
  std::erase_if(calls_, [&](const auto& call) {
    // Whoever has started anew meanwhile has processes that are over, too.
    return present != call.second.question().members;
  });
  for (const auto& [partition, call] : calls_) Ask(partition, call);
}

void RollCaller::Ask(PartitionId partition, const RollCall& call) {
  for (const NodeId member : call.ToAsk()) {
    core_.Send(member, partition, call.QuestionFor(member));
  }
}

bool RollCaller::Call(Partition& partition) {
  const PartitionId id = partition.id();
  std::optional<Processes> present = Present();
  if (!present || !members_loaded_ || calls_.contains(id) ||
      calls_.size() >= kRollsAtOnce) {
    return false;
  }
  std::set<crdt::ActorId> about = NodesOf(partition.applied().compact());
  about.merge(NodesOf(partition.repair().progress().ahead));
  const std::set<crdt::ActorId>& over = partition.entries().over;
  std::erase_if(about, [&](crdt::ActorId process) {
    return over.contains(process) || IsAlive(process) ||
           IsStranger(id, process);
  });
  while (about.size() > kRollProcessesMax) about.erase(std::prev(about.end()));
  if (about.empty()) return true;
  std::set<crdt::ActorId> of_members;
  for (const crdt::ActorId process : about) {
    if (of_members_.contains(process)) of_members.insert(process);
  }
  const absl::Span<const NodeId> owners = core_.placement.Owners(id);
  const RollCall call(
      {core_.identity.self,
       {core_.identity.actor, ++last_call_, false, core_.placement.ring(),
        *std::move(present), std::move(about)},
       {owners.begin(), owners.end()},
       std::move(of_members)});
  if (call.answered()) return Conclude(partition, call);
  Ask(id, calls_.emplace(id, call).first->second);
  return false;
}

void RollCaller::OnQuestion(NodeId from, PartitionId partition,
                            const RollQuestion& question) {
  const Partition& mine = core_.Get(partition);
  Processes links = core_.peers.linked();
  links[core_.identity.self] = core_.identity.actor;
  core_.Send(from, partition,
             AnswerRoll(question, {core_.placement.ring(), std::move(links),
                                   of_members_, mine.applied().compact(),
                                   mine.repair().progress().ahead}));
}

bool RollCaller::OnAnswer(NodeId from, PartitionId partition,
                          const RollAnswer& answer) {
  const auto it = calls_.find(partition);
  if (it == calls_.end() || !it->second.OnAnswer(from, answer)) return false;
  if (!it->second.answered()) {
    Ask(partition, it->second);
    return false;
  }
  const RollCall call = std::move(it->second);
  calls_.erase(it);
  // Not if somebody has gone since, or what this node has is no more all.
  return Present() == call.question().members &&
         Conclude(core_.Get(partition), call);
}

bool RollCaller::Conclude(Partition& partition, const RollCall& call) {
  if (partition.repair().lacks_rows()) return false;
  RollCall::Outcome outcome = call.Conclude(
      partition.applied().compact(), partition.repair().progress().ahead);
  if (outcome.ahead) return false;
  std::erase_if(outcome.over,
                [this](crdt::ActorId process) { return IsAlive(process); });
  DOVETAIL_MARK_IF("roll: processes are over", !outcome.over.empty());
  partition.entries().over.merge(outcome.over);
  strangers_[partition.id()].merge(outcome.strangers);
  return true;
}

void RollCaller::OnPlacement() {
  calls_.clear();
  strangers_.clear();
  for (const auto& partition : core_.partitions) {
    partition->entries().over.clear();
  }
}

}  // namespace dovetail::replica
