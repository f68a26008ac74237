#include "replica/requests/removal_wait.h"

#include <algorithm>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "replica/requests/event_search.h"
#include "replica/requests/expiry_check.h"
#include "replica/requests/replica_set.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {

constexpr absl::Duration kRemovalReadAgainAfter = absl::Milliseconds(20);

bool IsConditional(const ClientRequest& request) {
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  return write != nullptr && write->IsConditional();
}

// A write with an id acts only on what it carries, whenever it arrives.
bool IsOrderSensitive(const ClientRequest& request) {
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  return write != nullptr && !write->id;
}

RequestOptions OptionsOfRemovalRead(const ClientRequest& request) {
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  return write == nullptr ? request.options
                          : OptionsOfFirstRead(request.options, *write);
}

bool PatchesIncompleteCopy(const ShardCore& core, const ClientRequest& request,
                           PartitionId partition) {
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  return write != nullptr &&
         std::ranges::any_of(write->operations, IsResolvedByCoordinator) &&
         IsIncompleteOwner(core, partition);
}

}  // namespace

std::set<RemovalWait::Queue> RemovalWait::QueuesOf(
    const ClientRequest& request) {
  const ClientTag client = request.options.client;
  if (const auto* read = std::get_if<ReadRequest>(&request.body)) {
    return {Queue(client, read->spec.object)};
  }
  std::set<Queue> queues;
  const auto& write = std::get<WriteRequest>(request.body);
  // Others need not wait for it: the leaseholder decides on their order.
  if (IsConditional(request) && write.pipeline == 0) return queues;
  for (const auto& one : write.operations) queues.emplace(client, one.object);
  // The write by which its author leaves must not overtake it.
  for (const MemberGuard& guard : write.guards) {
    for (const crdt::ObjectId& set : guard) queues.emplace(client, set);
  }
  return queues;
}

bool RemovalWait::NeedsRead(const ClientRequest& request,
                            PartitionId partition) const {
  const auto& write = std::get<WriteRequest>(request.body);
  if (OperationsToRead(write).empty() || !core_.IsOwner(partition))
    return false;
  const uint32_t replicas =
      ReplicasRead(core_, partition, OptionsOfRemovalRead(request));
  if (replicas != 1) return replicas > 1;
  // Writes with an id carry what they act on, and `here` asks for this copy.
  return write.id || request.options.here
             ? PatchesIncompleteCopy(core_, request, partition)
             : IsIncompleteOwner(core_, partition);
}

absl::Status RemovalWait::CheckMajority(const ClientRequest& request,
                                        PartitionId partition) const {
  if (!NeedsMajority(std::get<WriteRequest>(request.body)))
    return absl::OkStatus();
  const RequestOptions options = OptionsOfRemovalRead(request);
  DOVETAIL_ASSIGN_OR_RETURN(
      const ReplicaSet set,
      ReplicaSet::Resolve(core_, partition, options.read,
                          core_.options.read_default, options, "R"));
  return set.CheckReachable(absl::StrCat(
      IsConditional(request) ? "; a condition" : "; an offline edit with a TTL",
      " needs a majority, so nothing was written"));
}

bool RemovalWait::LacksCopy(const ClientRequest& request, PartitionId partition,
                            ReadNeed need) const {
  if (need != ReadNeed::kRemoval)
    return PatchesIncompleteCopy(core_, request, partition);
  return !core_.IsOwner(partition) || IsIncompleteOwner(core_, partition);
}

std::optional<crdt::ObjectId> RemovalWait::ExpiredToRead(
    const ClientRequest& request, PartitionId partition) const {
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  if (write == nullptr || write->expiry.confirmed) return std::nullopt;
  const crdt::ObjectId* const object =
      FindPassedExpiry(core_.Get(partition), *write);
  if (object == nullptr || !core_.IsOwner(partition) ||
      ReplicasRead(core_, partition, WithMajorityRead(request.options)) == 0)
    return std::nullopt;
  return *object;
}

bool RemovalWait::HasConfirmedExpiry(const Held& held) {
  return held.answer &&
         (held.expired ||
          (held.needs_majority &&
           IsAboutOneObject(std::get<WriteRequest>(held.request.body))));
}

void RemovalWait::CheckExpiryAgain(uint64_t sequence, Held& held, Now now) {
  if (held.expired || HasConfirmedExpiry(held) ||
      DOVETAIL_MUTANT("ttl: a queued write does not look again"))
    return;
  held.expired = ExpiredToRead(held.request, held.partition);
  if (!held.expired) return;
  held.answer.reset();
  // The answer to an earlier read could be mistaken for a majority's.
  if (held.reads > 0 || held.patience.deadline <= now.steady) {
    held.behind = true;
    return;
  }
  held.checking = true;
  Read(sequence, held, now);
}

RequestOptions RemovalWait::OptionsOfRead(const Held& held) const {
  RequestOptions options = OptionsOfRemovalRead(held.request);
  if (!held.expired) return options;
  RequestOptions majority = WithMajorityRead(options);
  options.quorums = Quorums::kStrict;
  const bool asks_more =
      !OperationsToRead(std::get<WriteRequest>(held.request.body)).empty() &&
      ReplicasRead(core_, held.partition, options) >
          ReplicasRead(core_, held.partition, majority);
  return asks_more ? options : majority;
}

void RemovalWait::ChooseSearch(ClientRequest& request,
                               PartitionId partition) const {
  auto& write = std::get<WriteRequest>(request.body);
  write.search = SearchFor(core_, partition, write);
  // It most likely builds on the writes that it queues behind.
  if (write.search != EventSearch::kNone && IsQueued(QueuesOf(request)))
    write.search = EventSearch::kNone;
}

bool RemovalWait::IsQueued(const std::set<Queue>& queues) const {
  return std::ranges::any_of(
      queues, [this](const Queue& it) { return queues_.contains(it); });
}

bool RemovalWait::IsFirst(uint64_t sequence, const Held& held) const {
  return std::ranges::all_of(held.queues, [&](const Queue& it) {
    return *queues_.at(it).begin() == sequence;
  });
}

absl::Status RemovalWait::Prepare(Held& held) const {
  ClientRequest& request = held.request;
  const PartitionId partition = held.partition;
  auto& write = std::get<WriteRequest>(request.body);
  DOVETAIL_RETURN_IF_ERROR(CheckMajority(request, partition));
  ChooseSearch(request, partition);
  held.need = ClassifyWrite(core_, partition, request.options, write);
  const bool needs_read = NeedsRead(request, partition);
  write.expiry = {core_.peers.clocks().Time(core_.time),
                  /*confirmed=*/
                  DOVETAIL_MUTANT("ttl: a write deletes without a majority"),
                  WithoutMajority(core_, write, request.options)};
  // Otherwise it looks after its read, when it decodes the row in any case.
  if (!needs_read || write.offline)
    held.expired = ExpiredToRead(request, partition);
  held.checking = held.expired || needs_read;
  const bool lacks_copy = LacksCopy(request, partition, held.need);
  if (lacks_copy &&
      (!held.checking || IsCutOffFromCompleteCopies(core_, partition)))
    return NoCompleteCopy(core_, partition);
  // The only owner is its own majority.
  if (!held.checking && IsConditional(request))
    write.expiry.confirmed = core_.IsOwner(partition);
  held.needs_majority = held.checking && NeedsMajority(write);
  held.behind = held.needs_majority || lacks_copy;
  return absl::OkStatus();
}

bool RemovalWait::Hold(ClientRequest& request, PartitionId partition, Now now) {
  const bool is_write = std::holds_alternative<WriteRequest>(request.body);
  if (!is_write && (queues_.empty() || !IsQueued(QueuesOf(request))))
    return false;
  Held next;
  next.request = std::move(request);
  next.partition = partition;
  if (absl::Status fits = is_write ? Prepare(next) : absl::OkStatus();
      !fits.ok()) {
    core_.Reply(next.request.id, std::move(fits));
    return true;
  }
  const bool waits = next.checking || tokens_.IsNeeded(next.request, partition);
  if (waits || !queues_.empty()) next.queues = QueuesOf(next.request);
  const bool is_queued = IsQueued(next.queues);
  if (!waits && !is_queued) {
    NoteRead(next);
    request = std::move(next.request);
    return false;
  }
  const uint64_t sequence = next_sequence_++;
  Held& held = held_.emplace(sequence, std::move(next)).first->second;
  for (const Queue& queue : held.queues) queues_[queue].insert(sequence);
  held.deadline = now.steady + held.request.options.timeout;
  held.patience.deadline = now.steady + held.request.options.timeout / 2;
  held.patience.pause = kRemovalReadAgainAfter;
  alarms_.Set(sequence, held.patience, absl::InfiniteDuration());
  held.deferred = held.checking && is_queued && !held.needs_majority &&
                  !held.expired && held.queues.size() == 1 &&
                  held.queues.begin()->second.type == crdt::Type::kJson;
  if (!waits || held.deferred) return true;
  if (held.checking) {
    Read(sequence, held, now);
  } else {
    runnable_.insert(sequence);
  }
  Proceed(now);
  return true;
}

void RemovalWait::Read(uint64_t sequence, Held& held, Now now) {
  const auto& write = std::get<WriteRequest>(held.request.body);
  FirstRead read =
      held.expired ? PlanExpiryRead(write, *held.expired) : PlanRead(write);
  RequestOptions options = OptionsOfRead(held);
  options.timeout = held.patience.deadline - now.steady;
  held.has_read = true;
  ++held.reads;
  reads_.Start(ReadCoordinator::ForRemoval{sequence, read.covered}, options,
               held.partition, std::move(read.request), now);
}

void RemovalWait::ReadOrShare(uint64_t sequence, Held& held, Now now) {
  held.deferred = false;
  const SharedRead& last = shared_reads_[*held.queues.begin()];
  const RequestOptions options = OptionsOfRemovalRead(held.request);
  held.behind = last.behind;
  held.checking = last.behind || sequence >= last.until ||
                  options.read != last.options.read ||
                  options.quorums != last.options.quorums ||
                  (!last.answer && held.need != ReadNeed::kBestEffort);
  if (!held.checking) held.answer = last.answer;
  if (!held.checking || held.patience.deadline <= now.steady) return;
  held.reads_for_until = next_sequence_;
  Read(sequence, held, now);
}

void RemovalWait::OnRead(uint64_t sequence,
                         absl::StatusOr<ReadCoordinator::RemovalRead> read,
                         Now now) {
  const auto found = held_.find(sequence);
  if (found == held_.end()) return;
  Held& held = found->second;
  --held.reads;
  if (!held.checking) return;
  const PartitionId partition = held.partition;
  if (read.ok()) {
    held.answer = std::move(read->receipt);
    held.missing = std::move(read->missing);
    if (held.expired) held.missing.UnionWith(backlog_(partition));
    held.behind = !held.missing.empty();
  } else if (!absl::IsDeadlineExceeded(read.status())) {
    held.answer.reset();
    // An owner on a new disk cannot be read until it has synced.
    const bool tries_again =
        held.need != ReadNeed::kBestEffort ||
        absl::IsUnavailable(core_.quorum.Readable(partition));
    held.behind = held.needs_majority ||
                  (tries_again && NeedsRead(held.request, partition)) ||
                  LacksCopy(held.request, partition, held.need);
  }
  if (!held.behind) {
    held.checking = false;
    runnable_.insert(sequence);
    return;
  }
  alarms_.Set(sequence, held.patience, now.steady + held.patience.pause);
  held.patience.pause *= 2;
  if (held.missing.empty()) return;
  DOVETAIL_MARK("removal: waits for what other replicas hold");
  // One request brings all that is missing in the partition.
  const auto at = catching_up_.emplace(partition, sequence).first;
  if (at == catching_up_.lower_bound({partition, 0})) PullFromAll(partition);
}

void RemovalWait::PullFromAll(PartitionId partition) const {
  std::vector<NodeId> sources = core_.OwnersAndBefore(partition);
  for (const NodeId node : core_.placement.StandIns(partition))
    sources.push_back(node);
  for (const NodeId node : sources) {
    if (node != core_.identity.self && core_.peers.IsUp(node))
      pull_(node, partition);
  }
}

void RemovalWait::OnApplied(PartitionId partition, Now now) {
  if (catching_up_.empty()) return;
  // Those that came later mostly lack more, and read again if they do not.
  auto it = catching_up_.lower_bound({partition, 0});
  for (; it != catching_up_.end() && it->first == partition;
       it = catching_up_.erase(it)) {
    Held& held = held_.at(it->second);
    if (!core_.Get(partition).applied().Covers(held.missing)) break;
    held.checking = held.behind = false;
    runnable_.insert(it->second);
  }
  Proceed(now);
}

void RemovalWait::Proceed(Now now) {
  for (auto& [sequence, result] : std::exchange(reads_.removal_results(), {})) {
    if (!no_ops_.OnRead(sequence, result))
      OnRead(sequence, std::move(result), now);
  }
  std::erase_if(long_removals_, [this](const auto& entry) {
    const auto& [sequence, removal] = entry;
    if (writes_.GoesOn(removal.id)) return false;
    LeaveQueues(sequence, removal.queues);
    return true;
  });
  while (!runnable_.empty()) {
    const uint64_t sequence = runnable_.extract(runnable_.begin()).value();
    Held& held = held_.at(sequence);
    if (held.follows_refusal) {
      Release(sequence, now);
      continue;
    }
    const bool first = IsFirst(sequence, held);
    if (first && held.deferred) ReadOrShare(sequence, held, now);
    if (!first || held.checking || WaitsForTokens(sequence, held, now))
      continue;
    CheckExpiryAgain(sequence, held, now);
    if (!held.checking) Release(sequence, now);
  }
}

bool RemovalWait::WaitsForTokens(uint64_t sequence, Held& held, Now now) {
  if (!std::exchange(held.tokens_checked, true)) {
    // The rest is for its expiry check, and for the requests behind it.
    const absl::Duration limit = (held.patience.deadline - now.steady) / 2;
    tokens_.Start(sequence, held.request, held.partition, limit, now);
  }
  return tokens_.IsWaiting(sequence);
}

void RemovalWait::LeaveQueues(uint64_t sequence,
                              const std::set<Queue>& queues) {
  for (const Queue& queue : queues) {
    std::set<uint64_t>& waiting = queues_.at(queue);
    waiting.erase(sequence);
    if (waiting.empty()) {
      queues_.erase(queue);
      shared_reads_.erase(queue);
    } else if (held_.contains(*waiting.begin())) {
      runnable_.insert(*waiting.begin());
    }
  }
}

std::string RemovalWait::ReasonToRefuse(const Held& held,
                                        bool is_its_turn) const {
  const auto partition = Index(held.partition);
  if (held.follows_refusal)
    return "an earlier write of this client to the same object was refused";
  if (held.behind && held.missing.empty() && IsConditional(held.request)) {
    return absl::StrCat("a majority of the replicas of partition ", partition,
                        " did not respond in time");
  }
  // The earlier request would overwrite it. A read loses nothing, so it runs.
  if (!is_its_turn && std::holds_alternative<WriteRequest>(held.request.body)) {
    return "timed out behind an earlier request of this client for the same "
           "object";
  }
  const std::string& self = core_.placement.NameOf(core_.identity.self);
  // After a change of the ring, this node may have dropped its copy.
  if (held.behind || held.deferred || !core_.IsOwner(held.partition))
    return absl::StrCat(self, " is behind other replicas of partition ",
                        partition);
  if (held.answer || held.need == ReadNeed::kBestEffort) return "";
  if ((held.need == ReadNeed::kRemoval && held.has_read) ||
      NeedsRead(held.request, held.partition)) {
    DOVETAIL_MARK("removal: refused, since its read was not answered");
    return absl::StrCat("the other replicas of partition ", partition,
                        " did not tell ", self,
                        " what this write must replace or remove");
  }
  return "";
}

void RemovalWait::Refuse(uint64_t sequence, const Held& held,
                         const std::string& reason) {
  absl::Status error =
      absl::UnavailableError(absl::StrCat(reason, "; nothing was written"));
  // Waiting again at this node helps only if the replicas answer.
  if (held.follows_refusal || !held.missing.empty() || !held.has_read ||
      !core_.IsOwner(held.partition))
    error = WithRetryAfter(std::move(error), kRemovalReadAgainAfter);
  core_.Reply(held.request.id, std::move(error));
  if (!IsOrderSensitive(held.request)) return;
  for (const Queue& queue : held.queues) {
    const auto waiting = queues_.find(queue);
    if (waiting == queues_.end()) continue;
    // That one refuses the next.
    const auto next = std::find_if(
        waiting->second.upper_bound(sequence), waiting->second.end(),
        [this](uint64_t it) { return IsOrderSensitive(held_.at(it).request); });
    if (next == waiting->second.end()) continue;
    held_.at(*next).follows_refusal = true;
    runnable_.insert(*next);
  }
}

void RemovalWait::NoteRead(Held& held) const {
  auto* const write = std::get_if<WriteRequest>(&held.request.body);
  if (write == nullptr) return;
  write->expiry.confirmed |= HasConfirmedExpiry(held);
  if (held.answer && write->search == EventSearch::kAllOwners)
    write->search = EventSearch::kAskedAllOwners;
  Observation& observation = write->observation;
  if (held.answer) observation.stand_ins = held.answer->stand_ins;
  if (held.need == ReadNeed::kBestEffort) return;
  if (held.answer && observation.stand_ins.empty()) {
    observation.if_unchanged = Observation::IfUnchanged::kConfirm;
  } else if (held.need == ReadNeed::kRemoval &&
             ReplicasRead(core_, held.partition,
                          OptionsOfRemovalRead(held.request)) != 1) {
    observation.if_unchanged = Observation::IfUnchanged::kRefuse;
  }
}

void RemovalWait::Release(uint64_t sequence, Now now) {
  Held held = std::move(held_.extract(sequence).mapped());
  const bool is_its_turn = IsFirst(sequence, held);
  alarms_.Clear(sequence, held.patience);
  catching_up_.erase({held.partition, sequence});
  tokens_.Cancel(sequence);
  if (held.reads_for_until > 0 || held.behind) {
    for (const Queue& queue : held.queues) {
      shared_reads_[queue] = {held.reads_for_until,
                              OptionsOfRemovalRead(held.request), held.behind,
                              held.answer};
    }
  }
  LeaveQueues(sequence, held.queues);
  if (const std::string reason = ReasonToRefuse(held, is_its_turn);
      !reason.empty())
    return Refuse(sequence, held, reason);
  held.request.options.timeout = held.deadline - now.steady;
  NoteRead(held);
  const RequestId id = held.request.id;
  const auto* const write = std::get_if<WriteRequest>(&held.request.body);
  if (write == nullptr) {
    DOVETAIL_TELL("read: released", static_cast<uint64_t>(id),
                  Index(held.partition), 0, 0);
  }
  const bool is_pipelined = write != nullptr && write->pipeline != 0;
  execute_(std::move(held.request), held.partition, now);
  if (!is_pipelined || !writes_.GoesOn(id)) return;
  for (const Queue& queue : held.queues) queues_[queue].insert(sequence);
  long_removals_.emplace(sequence, LongRemoval{id, std::move(held.queues)});
}

absl::Duration RemovalWait::next_deadline() const {
  const auto has_ended = [this](const auto& entry) {
    return !writes_.GoesOn(entry.second.id);
  };
  if (!reads_.removal_results().empty() ||
      std::ranges::any_of(long_removals_, has_ended))
    return absl::ZeroDuration();
  return std::min(alarms_.next(), tokens_.next_deadline());
}

void RemovalWait::OnTimers(Now now) {
  // First, so that no request reaches its deadline while `tokens_` has it.
  runnable_.insert_range(tokens_.OnTimers(now));
  Proceed(now);
  while (const std::optional<uint64_t> sequence = alarms_.Take(now)) {
    Held& held = held_.at(*sequence);
    if (held.patience.deadline <= now.steady) {
      CheckExpiryAgain(*sequence, held, now);
      Release(*sequence, now);
    } else {
      alarms_.Set(*sequence, held.patience, absl::InfiniteDuration());
      if (held.checking) Read(*sequence, held, now);
    }
    Proceed(now);
  }
}

}  // namespace dovetail::replica
