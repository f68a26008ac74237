#include "replica/requests/forwarder.h"

#include <algorithm>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/condition.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
#include "replica/maybe.h"
#include "replica/requests/replica_set.h"
#include "replica/retry_after.h"
#include "replica/shard/request_owner.h"

namespace dovetail::replica {
namespace {

// Of a request: well above what an owner takes that asks others in turn.
constexpr absl::Duration kForwardAgainAfter = absl::Milliseconds(200);
// The owner gives up this much earlier, because its error names the cause.
constexpr absl::Duration kErrorLead = absl::Milliseconds(100);

// The limits of a row and of a context are checked against what the coordinator
// holds. A client that chose a node which holds nothing would escape them all.
bool StaysHere(const ClientRequest& request) {
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  return request.options.here &&
         (write == nullptr || write->author == AuthorId::kTrusted ||
          DOVETAIL_MUTANT("authors: any may choose a stand-in"));
}

}  // namespace

std::optional<NodeId> Forwarder::PickOwner(PartitionId partition,
                                           const ClientRequest& request) const {
  const std::string& here = core_.peers.Region();
  // Region before speed: a local level means the coordinator's region.
  // Before either, who is not being filled: a mutation sees what is there.
  const bool writes = std::holds_alternative<WriteRequest>(request.body);
  const auto rank = [&](NodeId node) {
    const bool is_far = core_.placement.RegionOf(node) != here;
    return std::tuple(!core_.quorum.IsProbablyWhole(node, partition),
                      is_far && IsLocal(request.options.write),
                      writes ? core_.disk.AdmittedAt(node) : SpaceUse::kNewData,
                      is_far, core_.peers.times().IsSlow(node),
                      core_.peers.DistanceTo(node));
  };
  // Quorums of different regions do not overlap.
  const RequestOptions& options = request.options;
  const bool stays_in_region =
      core_.quorum.IsFenced(options) &&
      IsLocal(writes ? options.write : options.read) &&
      core_.placement.CountIn(&here, core_.placement.Owners(partition)) > 0;
  std::optional<NodeId> picked;
  for (NodeId owner : core_.placement.Owners(partition)) {
    if (owner == core_.identity.self || !MayForwardTo(owner, partition))
      continue;
    if (stays_in_region && core_.placement.RegionOf(owner) != here) continue;
    DOVETAIL_MARK_IF("forward: past an owner that is slow",
                     picked && rank(owner) < rank(*picked));
    if (!picked || rank(owner) < rank(*picked)) picked = owner;
  }
  return picked;
}

bool Forwarder::RelievesFullDisk(NodeId owner,
                                 const RequestOptions& options) const {
  return core_.disk.AdmittedAt(owner) <
             core_.disk.AdmittedAt(core_.identity.self) &&
         (!IsLocal(options.write) ||
          core_.placement.RegionOf(owner) == core_.peers.Region());
}

bool Forwarder::HasSchemas() {
  if (std::exchange(buckets_, core_.buckets) != core_.buckets) {
    has_schemas_ = std::ranges::any_of(*buckets_, [](const auto& bucket) {
      return bucket.second.schemas != nullptr;
    });
  }
  return has_schemas_;
}

// By rendezvous hashing, so that a failure moves only that owner's sessions.
std::optional<NodeId> Forwarder::OwnerOfSession(PartitionId partition,
                                                const RequestOptions& options,
                                                crdt::ActorId session) const {
  const auto rank = [&](NodeId node) {
    return std::tuple(
        !core_.quorum.IsProbablyWhole(node, partition),
        IsLocal(options.write) &&
            core_.placement.RegionOf(node) != core_.peers.Region(),
        core_.disk.AdmittedAt(node),
        HashBytes(absl::StrCat(crdt::ActorBits(session), " ", Index(node)))
            .low);
  };
  std::optional<NodeId> picked;
  for (const NodeId owner : core_.placement.Owners(partition)) {
    if (!MayForwardTo(owner, partition)) continue;
    if (!picked || rank(owner) < rank(*picked)) picked = owner;
  }
  return picked;
}

NodeId Forwarder::ChooseCoordinator(const ClientRequest& request,
                                    PartitionId partition) {
  const NodeId self = core_.identity.self;
  const bool mine = core_.IsOwner(partition);
  const bool complete =
      mine && core_.quorum.StandingOf(partition) != Standing::kPartial;
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  // Two coordinators could each accept another write under one operation ID,
  // and the mixture of both need not fit a schema.
  if (write != nullptr && write->id && IsUser(write->author) && HasSchemas()) {
    return OwnerOfSession(partition, request.options, write->id->first.actor)
        .value_or(self);
  }
  if (StaysHere(request) ||
      (complete && !(core_.disk.is_short() && write != nullptr))) {
    return self;
  }
  const std::optional<NodeId> owner = PickOwner(partition, request);
  if (!owner || (mine && !core_.quorum.IsProbablyWhole(*owner, partition)) ||
      (complete && !RelievesFullDisk(*owner, request.options))) {
    return self;
  }
  DOVETAIL_MARK_IF("forward: an owner that is being filled", mine && !complete);
  return *owner;
}

bool Forwarder::Start(ClientRequest& request, PartitionId partition, Now now) {
  if (request.options.forwarded) return false;
  DOVETAIL_CHECK(OwnerOf(request.id) == RequestOwner::kClient);
  NodeId owner = ChooseCoordinator(request, partition);
  auto* const write = std::get_if<WriteRequest>(&request.body);
  if (write != nullptr && write->pipeline != 0) {
    const Route first{owner, now.steady + request.options.timeout};
    owner = routes_.try_emplace({write->pipeline, partition}, first)
                .first->second.coordinator;
    if (!MayForwardTo(owner, partition)) {
      core_.Reply(request.id,
                  WithRetryAfter(
                      absl::UnavailableError(absl::StrCat(
                          core_.placement.NameOf(owner),
                          ", which coordinates an earlier write of this call, "
                          "is stopping or unreachable; nothing was written")),
                      absl::Milliseconds(20)));
      return true;
    }
  }
  if (owner == core_.identity.self) return false;
  SendTo(owner, std::move(request), partition, now);
  return true;
}

void Forwarder::Round(Now now) {
  std::erase_if(routes_, [now](const auto& route) {
    return route.second.deadline < now.steady;
  });
}

void Forwarder::SendTo(NodeId owner, ClientRequest request,
                       PartitionId partition, Now now) {
  Job job;
  job.partition = partition;
  job.owner = owner;
  job.patience.deadline = now.steady + request.options.timeout;
  job.write = std::holds_alternative<WriteRequest>(request.body);
  job.request = std::move(request);
  job.patience.pause = ResendAfter(job);
  const uint64_t sequence = next_sequence_++;
  Job& placed = jobs_.emplace(sequence, std::move(job)).first->second;
  SendNew(sequence, placed, now);
}

std::optional<NodeId> Forwarder::SenderOf(RequestId id) const {
  const auto origin = origins_.find(id);
  if (origin == origins_.end()) return std::nullopt;
  return origin->second.node;
}

absl::Duration Forwarder::ResendAfter(const Job& job) const {
  const RequestOptions& options = job.request.options;
  const absl::Duration to_owner =
      kForwardAgainAfter + core_.peers.AllowanceFor(job.owner);
  return IsLocal(job.write ? options.write : options.read)
             ? to_owner
             : to_owner + core_.peers.AllowanceFor(job.partition);
}

void Forwarder::SendNew(uint64_t sequence, Job& job, Now now) {
  job.receiver = core_.peers.linked().at(job.owner);
  job.number = ++numbers_[{job.partition, job.receiver}];
  const auto* const write = std::get_if<WriteRequest>(&job.request.body);
  if (write != nullptr && write->pipeline != 0) {
    Route& last = routes_[{write->pipeline, job.partition}];
    if (last.receiver == job.receiver &&
        !DOVETAIL_MUTANT("forward: a pipeline is taken in any order"))
      job.after = last.number;
    last = {job.owner, job.patience.deadline, job.number, job.receiver};
  }
  DOVETAIL_TELL("forward: sent", static_cast<uint64_t>(job.request.id),
                Index(job.partition), crdt::ActorBits(core_.identity.actor),
                sequence, Index(job.owner));
  Send(sequence, job, now);
}

void Forwarder::Send(uint64_t sequence, Job& job, Now now) {
  Forward forward{{core_.identity.actor, sequence},
                  job.number,
                  job.receiver,
                  job.request.options,
                  {},
                  job.after};
  const absl::Duration left = job.patience.deadline - now.steady;
  const absl::Duration lead =
      std::min(left / 10, kErrorLead + core_.peers.AllowanceFor(job.owner));
  forward.options.timeout = std::max(absl::Milliseconds(1), left - lead);
  if (const auto* write = std::get_if<WriteRequest>(&job.request.body)) {
    forward.body = *write;
  } else {
    forward.body = std::get<ReadRequest>(job.request.body);
  }
  core_.Send(job.owner, job.partition, std::move(forward),
             job.request.options.client);
  alarms_.Set(sequence, job.patience, now.steady + job.patience.pause);
  job.patience.pause *= 2;
}

void Forwarder::SendAgain(Jobs::iterator it, Now now) {
  if (it->second.write) {
    DOVETAIL_MARK("forward: a write is sent again");
    return Send(it->first, it->second, now);
  }
  // It may have been done and its answer lost; a read may be done twice.
  DOVETAIL_MARK("forward: a read is sent again");
  SendNew(it->first, it->second, now);
}

std::optional<ClientRequest> Forwarder::OnForward(NodeId from,
                                                  PartitionId partition,
                                                  Forward forward) {
  if (forward.receiver != core_.identity.actor) return std::nullopt;
  const crdt::Dot number{forward.ticket.incarnation, forward.number};
  crdt::EventSet& taken = taken_[partition];
  if (taken.Contains(number) ||
      (forward.after != 0 && !taken.Contains({number.actor, forward.after})))
    return std::nullopt;
  taken.Insert(number);
  ClientRequest request;
  request.id = RequestOf(RequestOwner::kPeer, next_id_++);
  request.options = forward.options;
  request.options.forwarded = true;
  DOVETAIL_TELL("forward: taken", static_cast<uint64_t>(request.id),
                Index(partition), crdt::ActorBits(forward.ticket.incarnation),
                forward.ticket.sequence);
  if (auto* write = std::get_if<WriteRequest>(&forward.body)) {
    request.body = std::move(*write);
  } else {
    request.body = std::get<ReadRequest>(std::move(forward.body));
  }
  origins_[request.id] = {from, partition, forward.ticket};
  return request;
}

void Forwarder::OnReplies(std::vector<ClientReply> replies) {
  for (ClientReply& reply : replies) {
    const auto origin = origins_.find(reply.id);
    if (origin == origins_.end()) continue;
    Forwarded forwarded;
    forwarded.ticket = origin->second.ticket;
    if (!reply.body.ok()) {
      forwarded.reply = reply.body.status();
    } else if (auto* write = std::get_if<WriteReply>(&*reply.body)) {
      forwarded.reply = std::move(*write);
    } else {
      forwarded.reply = std::get<ReadReply>(*std::move(reply.body));
    }
    core_.output.messages.push_back(
        {origin->second.node,
         Message{origin->second.partition, std::move(forwarded)}});
    origins_.erase(origin);
  }
}

void Forwarder::OnForwarded(NodeId from, PartitionId partition,
                            Forwarded forwarded) {
  if (forwarded.ticket.incarnation != core_.identity.actor) return;
  const auto it = jobs_.find(forwarded.ticket.sequence);
  if (it == jobs_.end() || it->second.partition != partition ||
      it->second.owner != from) {
    return;
  }
  // An answer of the wrong kind counts as lost.
  if (forwarded.reply.ok() && std::holds_alternative<WriteReply>(
                                  *forwarded.reply) != it->second.write) {
    ++core_.stats.corruptions;
    return;
  }
  const RequestId id = it->second.request.id;
  if (!forwarded.reply.ok()) {
    core_.Reply(id, forwarded.reply.status());
  } else if (auto* write = std::get_if<WriteReply>(&*forwarded.reply)) {
    core_.Reply(id, std::move(*write));
  } else {
    core_.Reply(id, std::get<ReadReply>(*std::move(forwarded.reply)));
  }
  End(it);
}

void Forwarder::OnPeerDown(NodeId peer, Now now) {
  std::vector<std::pair<ClientRequest, PartitionId>> mine;
  for (auto it = jobs_.begin(); it != jobs_.end();) {
    const auto current = it++;
    Job& job = current->second;
    if (job.owner != peer) continue;
    if (job.write) {
      core_.Reply(job.request.id,
                  MarkMaybe(absl::UnavailableError(absl::StrCat(
                      core_.placement.NameOf(peer),
                      ", which coordinates the write, is no longer reachable; "
                      "the write may still take effect"))));
      End(current);
      continue;
    }
    // The ring may have moved the partition to this very node meanwhile.
    const std::optional<NodeId> other =
        core_.IsOwner(job.partition) ? std::nullopt
                                     : PickOwner(job.partition, job.request);
    if (other) {
      job.owner = *other;
      job.patience.pause = ResendAfter(job);
      SendNew(current->first, job, now);
      continue;
    }
    ClientRequest request = std::move(job.request);
    request.options.timeout =
        std::max(absl::Milliseconds(1), job.patience.deadline - now.steady);
    mine.emplace_back(std::move(request), job.partition);
    End(current);
  }
  // Their answers would go nowhere.
  std::erase_if(origins_,
                [&](const auto& origin) { return origin.second.node == peer; });
  for (auto& [request, partition] : mine) {
    coordinate_(std::move(request), partition, now);
  }
}

void Forwarder::OnTimers(Now now) {
  while (const auto sequence = alarms_.Take(now)) {
    const auto it = jobs_.find(*sequence);
    DOVETAIL_CHECK(it != jobs_.end());
    if (it->second.patience.deadline > now.steady) {
      SendAgain(it, now);
      continue;
    }
    core_.Reply(
        it->second.request.id,
        absl::DeadlineExceededError(absl::StrCat(
            core_.placement.NameOf(it->second.owner),
            ", which coordinates the request, did not respond in time",
            it->second.write ? "; the write may still take effect" : "")));
    End(it);
  }
}

void Forwarder::End(Jobs::iterator job) {
  alarms_.Clear(job->first, job->second.patience);
  jobs_.erase(job);
}

}  // namespace dovetail::replica
