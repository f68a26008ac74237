#include "replica/requests/removal_wait.h"

#include <algorithm>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/condition.h"
#include "crdt/hooks.h"
#include "replica/requests/event_search.h"
#include "replica/requests/expiry_check.h"
#include "replica/requests/replica_set.h"
#include "replica/retry_after.h"
#include "replica/store/removals.h"

namespace dovetail::replica {
namespace {

constexpr absl::Duration kRemovalReadAgainAfter = absl::Milliseconds(20);
// Of larger collections, replicas compare their events instead.
constexpr uint64_t kRemovalPageLimit = 64;

bool SetsTtl(const crdt::Operation& operation) {
  return operation.verb == crdt::Verb::kExpireIn ||
         operation.verb == crdt::Verb::kExpireAt;
}

// `first`: it does not follow a write to the same object, whose TTL it sets.
bool ActsOnWhatIsHeld(const crdt::Operation& operation, bool first) {
  return !operation.observed && IsRemoval(operation) &&
         (first || !SetsTtl(operation));
}

std::vector<const crdt::Operation*> RemovalsIn(const ClientRequest& request) {
  std::vector<const crdt::Operation*> removals;
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  if (write == nullptr) return removals;
  const crdt::ObjectId* previous = nullptr;
  for (const crdt::Operation& one : write->operations) {
    const bool first = previous == nullptr || *previous != one.object;
    if (crdt::IsPatchOrEdit(one.verb) || crdt::IsCondition(one.verb) ||
        (!write->id && ActsOnWhatIsHeld(one, first)) ||
        (write->search != EventSearch::kNone && one.observed)) {
      removals.push_back(&one);
    }
    previous = &one.object;
  }
  return removals;
}

EventSearch SearchOf(const ClientRequest& request) {
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  return write == nullptr ? EventSearch::kNone : write->search;
}

bool IsConditional(const ClientRequest& request) {
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  return write != nullptr && crdt::HasConditions(write->operations);
}

// A write with an id acts only on what it carries, whenever it arrives.
bool IsOrderSensitive(const ClientRequest& request) {
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  return write != nullptr && !write->id;
}

// A node applies an offline edit even if its target is gone, and then undoes
// its TTL. A node that has missed the removal would leave the TTL to delete the
// next document under that key.
bool NeedsMajority(const ClientRequest& request) {
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  if (write == nullptr || !write->offline) return IsConditional(request);
  std::set<crdt::ObjectId> edited;
  return std::ranges::any_of(write->operations, [&](const auto& one) {
    if (one.verb == crdt::Verb::kEdit) edited.insert(one.object);
    return SetsTtl(one) && edited.contains(one.object);
  });
}

bool IsAboutOneObject(const WriteRequest& write) {
  return std::ranges::all_of(write.operations, [&](const crdt::Operation& one) {
    return one.object == write.operations.front().object;
  });
}

RequestOptions WithMajorityRead(RequestOptions options) {
  options.read = Level::Quorum();
  options.quorums = Quorums::kStrict;
  options.here = false;
  return options;
}

// How many replicas answer such a read; 0 if too few are within reach.
uint32_t ReplicasRead(const ShardCore& core, PartitionId partition,
                      const RequestOptions& options) {
  const auto set = ReplicaSet::Resolve(core, partition, options.read,
                                       core.options.read_default, options, "R");
  return set.ok() && set->CheckReachable("").ok() ? set->required() : 0;
}

RequestOptions OptionsOfRemovalRead(const ClientRequest& request) {
  RequestOptions options = request.options;
  if (SearchOf(request) == EventSearch::kAllOwners) {
    options = WithMajorityRead(options);
    options.read = Level::All();
    return options;
  }
  if (NeedsMajority(request)) return WithMajorityRead(options);
  if (SearchOf(request) == EventSearch::kSomeOwners)
    options.read = Level::Quorum();
  // A write that stays in its region does not leave it for a default R.
  const bool local = options.write == Level::LocalOne() ||
                     options.write == Level::LocalQuorum();
  if (local && options.read == Level{}) options.read = Level::LocalQuorum();
  return options;
}

bool IsResolvedByCoordinator(const crdt::Operation& operation) {
  return operation.verb == crdt::Verb::kPatch && !operation.observed;
}

// An incomplete copy may lack what a removal is meant for, or hold a version
// that has long been replaced, with which a patch would disappear.
bool IsIncompleteOwner(const ShardCore& core, PartitionId partition) {
  return core.IsOwner(partition) &&
         !core.IsProbablyWhole(core.identity.self, partition) &&
         !DOVETAIL_MUTANT("patch: an incomplete copy will do");
}

bool PatchesIncompleteCopy(const ShardCore& core, const ClientRequest& request,
                           PartitionId partition) {
  const auto* const write = std::get_if<WriteRequest>(&request.body);
  return write != nullptr &&
         std::ranges::any_of(write->operations, IsResolvedByCoordinator) &&
         IsIncompleteOwner(core, partition);
}

// A sloppy read makes do with the copies within reach, which may all lack it.
bool IsCutOffFromCompleteCopies(const ShardCore& core, PartitionId partition) {
  return core.AnotherIsWhole(partition) &&
         std::ranges::none_of(
             core.OwnersAndBefore(partition), [&](NodeId node) {
               return core.IsUp(node) && core.IsProbablyWhole(node, partition);
             });
}

absl::Status NoCopyToPatch(const ShardCore& core, PartitionId partition) {
  return absl::UnavailableError(
      absl::StrCat(core.placement.NameOf(core.identity.self),
                   " has no complete copy of partition ", Index(partition),
                   " to patch; nothing was written, try another node"));
}

}  // namespace

absl::Status QualifyPatchError(ShardCore& core, PartitionId partition,
                               absl::Span<const crdt::Operation> operations,
                               absl::Status error) {
  if (!absl::IsFailedPrecondition(error) ||
      std::ranges::none_of(operations, IsResolvedByCoordinator) ||
      (core.IsOwner(partition) && core.Readable(partition).ok()))
    return error;
  return NoCopyToPatch(core, partition);
}

std::set<RemovalWait::Queue> RemovalWait::QueuesOf(
    const ClientRequest& request) {
  const ClientTag client = request.options.client;
  if (const auto* read = std::get_if<ReadRequest>(&request.body)) {
    return {Queue(client, read->spec.object)};
  }
  std::set<Queue> queues;
  if (IsConditional(request)) return queues;  // nothing waits for it
  for (const auto& one : std::get<WriteRequest>(request.body).operations) {
    queues.emplace(client, one.object);
  }
  return queues;
}

bool RemovalWait::NeedsRead(const ClientRequest& request,
                            PartitionId partition) const {
  if (RemovalsIn(request).empty() || !core_.IsOwner(partition)) return false;
  const uint32_t replicas =
      ReplicasRead(core_, partition, OptionsOfRemovalRead(request));
  if (replicas != 1) return replicas > 1;
  // Writes with an id carry what they act on, and `here` asks for this copy.
  return std::get<WriteRequest>(request.body).id || request.options.here
             ? PatchesIncompleteCopy(core_, request, partition)
             : IsIncompleteOwner(core_, partition);
}

absl::Status RemovalWait::CheckMajority(const ClientRequest& request,
                                        PartitionId partition) const {
  if (!NeedsMajority(request)) return absl::OkStatus();
  const RequestOptions options = OptionsOfRemovalRead(request);
  DOVETAIL_ASSIGN_OR_RETURN(
      const ReplicaSet set,
      ReplicaSet::Resolve(core_, partition, options.read,
                          core_.options.read_default, options, "R"));
  return set.CheckReachable(absl::StrCat(
      IsConditional(request) ? "; a condition" : "; an offline edit with a TTL",
      " needs a majority, so nothing was written"));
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
  return held.answered &&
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
  held.answered = false;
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
  const bool asks_more = !RemovalsIn(held.request).empty() &&
                         ReplicasRead(core_, held.partition, options) >
                             ReplicasRead(core_, held.partition, majority);
  return asks_more ? options : majority;
}

void RemovalWait::ChooseSearch(ClientRequest& request,
                               PartitionId partition) const {
  auto* const write = std::get_if<WriteRequest>(&request.body);
  if (write == nullptr) return;
  write->search = SearchFor(core_, partition, *write);
  // It most likely builds on the writes that it queues behind.
  if (write->search != EventSearch::kNone && IsQueued(QueuesOf(request)))
    write->search = EventSearch::kNone;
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

bool RemovalWait::HasWriteBehind(uint64_t sequence, const Held& held) const {
  const auto is_write = [this](uint64_t later) {
    return std::holds_alternative<WriteRequest>(held_.at(later).request.body);
  };
  return std::ranges::any_of(held.queues, [&](const Queue& queue) {
    const auto found = queues_.find(queue);
    return found != queues_.end() &&
           std::any_of(found->second.upper_bound(sequence), found->second.end(),
                       is_write);
  });
}

bool RemovalWait::Hold(ClientRequest& request, PartitionId partition, Now now) {
  if (absl::Status met = CheckMajority(request, partition); !met.ok()) {
    core_.Reply(request.id, std::move(met));
    return true;
  }
  ChooseSearch(request, partition);
  const bool needs_read = NeedsRead(request, partition);
  std::optional<crdt::ObjectId> expired;
  if (auto* const write = std::get_if<WriteRequest>(&request.body)) {
    write->expiry = {core_.peer_clocks.Time(core_.time),
                     /*confirmed=*/
                     DOVETAIL_MUTANT("ttl: a write deletes without a majority"),
                     WithoutMajority(core_, *write, request.options)};
    // Otherwise it looks after its read, when it decodes the row in any case.
    if (!needs_read || write->offline)
      expired = ExpiredToRead(request, partition);
  }
  const bool checking = expired || needs_read;
  if (PatchesIncompleteCopy(core_, request, partition) &&
      (!checking || IsCutOffFromCompleteCopies(core_, partition))) {
    core_.Reply(request.id, NoCopyToPatch(core_, partition));
    return true;
  }
  // The only owner is its own majority.
  if (!checking && IsConditional(request))
    std::get<WriteRequest>(request.body).expiry.confirmed =
        core_.IsOwner(partition);
  const bool waits = checking || tokens_.IsNeeded(request, partition);
  if (!waits && held_.empty()) return false;
  std::set<Queue> queues = QueuesOf(request);
  const bool is_queued = IsQueued(queues);
  if (!waits && !is_queued) return false;
  const uint64_t sequence = next_sequence_++;
  for (const Queue& queue : queues) queues_[queue].insert(sequence);
  Held& held = held_[sequence];
  held.partition = partition;
  held.deadline = now.steady + request.options.timeout;
  held.patience.deadline = now.steady + request.options.timeout / 2;
  held.patience.pause = kRemovalReadAgainAfter;
  held.queues = std::move(queues);
  held.checking = checking;
  held.needs_majority = checking && NeedsMajority(request);
  held.expired = std::move(expired);
  held.request = std::move(request);
  alarms_.Set(sequence, held.patience, absl::InfiniteDuration());
  held.behind = held.needs_majority ||
                PatchesIncompleteCopy(core_, held.request, partition);
  held.deferred = checking && is_queued && !held.needs_majority &&
                  !held.expired && held.queues.size() == 1 &&
                  held.queues.begin()->second.type == crdt::Type::kJson;
  if (!waits || held.deferred) return true;
  if (checking) {
    Read(sequence, held, now);
  } else {
    runnable_.insert(sequence);
  }
  Proceed(now);
  return true;
}

void RemovalWait::Read(uint64_t sequence, Held& held, Now now) {
  const std::vector<const crdt::Operation*> removals = RemovalsIn(held.request);
  const crdt::Operation* const first =
      held.expired ? nullptr : removals.front();
  ReadRequest read;
  read.spec.object = first != nullptr ? first->object : *held.expired;
  if (first != nullptr) read.spec.fields = first->fields;
  if (first != nullptr && first->verb == crdt::Verb::kRemoveField) {
    read.spec.fields.push_back(first->child);
  }
  if (read.spec.object.type == crdt::Type::kJson) {
    read.spec.want_token = read.spec.token_for_expiry = true;  // no text
  } else if (first != nullptr && first->elements.size() == 1) {
    read.spec.element = first->elements.front();
  } else {
    read.spec.limit = kRemovalPageLimit;
  }
  // An event that is sought may have left nothing in the document.
  const bool covered =
      SearchOf(held.request) == EventSearch::kNone &&
      (held.expired
           ? IsAboutOneObject(std::get<WriteRequest>(held.request.body))
           : removals.size() == 1);
  RequestOptions options = OptionsOfRead(held);
  options.timeout = held.patience.deadline - now.steady;
  ++held.reads;
  reads_.Start(ReadCoordinator::ForRemoval{sequence, covered}, options,
               held.partition, std::move(read), now);
}

void RemovalWait::ReadOrShare(uint64_t sequence, Held& held, Now now) {
  held.deferred = false;
  const SharedRead& last = shared_reads_[*held.queues.begin()];
  const RequestOptions options = OptionsOfRemovalRead(held.request);
  held.behind = last.behind;
  held.checking = last.behind || sequence >= last.until ||
                  options.read != last.options.read ||
                  options.quorums != last.options.quorums;
  if (!held.checking || held.patience.deadline <= now.steady) return;
  held.reads_for_until = next_sequence_;
  Read(sequence, held, now);
}

void RemovalWait::OnRead(uint64_t sequence,
                         absl::StatusOr<crdt::EventSet> missing, Now now) {
  const auto found = held_.find(sequence);
  if (found == held_.end()) return;
  Held& held = found->second;
  --held.reads;
  if (!held.checking) return;
  const PartitionId partition = held.partition;
  if (!absl::IsDeadlineExceeded(missing.status())) held.answered = missing.ok();
  if (missing.ok()) {
    if (held.expired) missing->UnionWith(backlog_(partition));
    held.behind = !missing->empty();
    held.missing = *std::move(missing);
  } else if (!absl::IsDeadlineExceeded(missing.status()) &&
             !held.needs_majority) {
    // An owner on a new disk cannot be read until it has synced.
    held.behind = (absl::IsUnavailable(core_.Readable(partition)) &&
                   NeedsRead(held.request, partition)) ||
                  PatchesIncompleteCopy(core_, held.request, partition);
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
    if (node != core_.identity.self && core_.IsUp(node)) pull_(node, partition);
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
    OnRead(sequence, std::move(result), now);
  }
  while (!runnable_.empty()) {
    const uint64_t sequence = runnable_.extract(runnable_.begin()).value();
    Held& held = held_.at(sequence);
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

void RemovalWait::Refuse(const ClientRequest& request,
                         const std::string& message, bool would_reorder) {
  const absl::Status error = absl::UnavailableError(message);
  if (would_reorder) {
    // Not by Reply(), which adds a retry delay just after the node's start.
    core_.output.replies.push_back({request.id, error});
    return;
  }
  core_.Reply(request.id, WithRetryAfter(error, kRemovalReadAgainAfter));
}

void RemovalWait::Release(uint64_t sequence, Now now) {
  Held held = std::move(held_.extract(sequence).mapped());
  const bool is_its_turn = IsFirst(sequence, held);
  alarms_.Clear(sequence, held.patience);
  catching_up_.erase({held.partition, sequence});
  for (const Queue& queue : held.queues) {
    std::set<uint64_t>& waiting = queues_.at(queue);
    waiting.erase(sequence);
    if (waiting.empty()) {
      queues_.erase(queue);
      shared_reads_.erase(queue);
      continue;
    }
    runnable_.insert(*waiting.begin());
    if (held.reads_for_until > 0 || held.behind) {
      shared_reads_[queue] = {held.reads_for_until,
                              OptionsOfRemovalRead(held.request), held.behind};
    }
  }
  if (held.behind && held.missing.empty() && IsConditional(held.request)) {
    return core_.Reply(
        held.request.id,
        absl::UnavailableError(absl::StrCat(
            "a majority of the replicas of partition ", Index(held.partition),
            " did not respond in time; nothing was written")));
  }
  // The earlier request would overwrite it. A read loses nothing, so it runs.
  if (!is_its_turn && std::holds_alternative<WriteRequest>(held.request.body)) {
    return Refuse(
        held.request,
        "timed out behind an earlier request of this client for the same "
        "object; nothing was written",
        IsOrderSensitive(held.request));
  }
  // After a change of the ring, this node may have dropped its copy.
  if (held.behind || held.deferred || !core_.IsOwner(held.partition)) {
    // A former owner refuses the whole queue, so all of it is resent.
    const bool would_reorder = core_.IsOwner(held.partition) &&
                               IsOrderSensitive(held.request) &&
                               HasWriteBehind(sequence, held);
    return Refuse(
        held.request,
        absl::StrCat(core_.placement.NameOf(core_.identity.self),
                     " is behind other replicas of partition ",
                     Index(held.partition), "; nothing was written, ",
                     would_reorder ? "and a retry could undo a later write of "
                                     "this client to the same object"
                                   : "try another node"),
        would_reorder);
  }
  held.request.options.timeout = held.deadline - now.steady;
  if (auto* const write = std::get_if<WriteRequest>(&held.request.body)) {
    write->expiry.confirmed |= HasConfirmedExpiry(held);
    if (held.answered && write->search == EventSearch::kAllOwners)
      write->search = EventSearch::kAskedAllOwners;
  }
  if (std::holds_alternative<ReadRequest>(held.request.body)) {
    DOVETAIL_TELL("read: released", static_cast<uint64_t>(held.request.id),
                  Index(held.partition), 0, 0);
  }
  execute_(std::move(held.request), held.partition, now);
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
