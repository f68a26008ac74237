#include "replica/conditions/conditional_writes.h"

#include <algorithm>
#include <iterator>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

constexpr absl::Duration kConditionsTick = absl::Milliseconds(20);
// After so many hops a batch pauses before each further one.
constexpr uint8_t kQuickHopsMax = 3;
constexpr absl::Duration kHopPause = absl::Milliseconds(250);
// The first owner, or the last leaseholder, tidies first. The others follow one
// by one.
constexpr absl::Duration kTidyAfter = absl::Seconds(2);

}  // namespace

IntentProposer& ConditionalWrites::LaneOf(PartitionId partition) {
  return lanes_.try_emplace(partition, setup_, partition).first->second;
}

void ConditionalWrites::Tick() {
  next_tick_ = std::min(next_tick_, core_.steady + kConditionsTick);
}

void ConditionalWrites::Start(ClientRequest request, PartitionId partition) {
  was_asked_ = true;
  if (absl::Status room = CheckRoomAtMajority(
          core_, partition, std::get<WriteRequest>(request.body));
      !room.ok())
    return core_.Reply(request.id, std::move(room));
  request.options.quorums = Quorums::kStrict;
  // A claim that a power failure took back could be granted again.
  request.options.durability = Durability::kFsync;
  Route({std::move(request), core_.steady}, partition);
}

void ConditionalWrites::Route(HeldBatch batch, PartitionId partition) {
  const RequestId id = batch.request.id;
  if (core_.steady >= batch.gives_up_at) {
    return core_.Reply(
        id, absl::UnavailableError(absl::StrCat(
                "partition ", Index(partition),
                " has no leaseholder: timed out waiting for a majority of "
                "replicas; while one is down, another that has crashed or is "
                "new may not count (see `dovetail cluster health`); nothing "
                "was written")));
  }
  uint8_t& hops = batch.write().hops;
  const bool may_pass =
      hops < kQuickHopsMax || core_.steady >= batch.came + kHopPause;
  const absl::StatusOr<std::optional<NodeId>> home = setup_.homes.Find(
      partition, {/*strict=*/true, forwards_.SenderOf(id), may_pass});
  // Just after its start a node reaches nobody, though all is well.
  if (!home.ok() && setup_.homes.times().HadTimeToConnect()) {
    return core_.Reply(id, absl::Status(home.status().code(),
                                        absl::StrCat(home.status().message(),
                                                     "; nothing was written")));
  }
  // It does not overtake those that wait: they may be of the same call.
  if (!home.ok() || !*home || forwards_.IsStopping(**home, partition) ||
      (batch.write().pipeline != 0 && homeless_.contains(partition))) {
    homeless_[partition].push_back(std::move(batch));
    return Tick();
  }
  if (**home == core_.identity.self)
    return catch_up_(batch.Release(core_.steady), partition, core_.time);
  if (hops < kQuickHopsMax) ++hops;
  forwards_.SendTo(**home, batch.Release(core_.steady), partition, core_.time);
}

void ConditionalWrites::Enqueue(ClientRequest request, PartitionId partition) {
  LaneOf(partition).Add({std::move(request), core_.steady});
  due_.insert(partition);
}

void ConditionalWrites::BeforeCommit(const std::set<PartitionId>& changed) {
  for (const PartitionId partition :
       setup_.commands.queues().TakeNewlyWaiting()) {
    LaneOf(partition);
    due_.insert(partition);
  }
  if (lanes_.empty() && homeless_.empty()) return due_.clear();
  due_.insert(changed.begin(), changed.end());
  for (const PartitionId partition : std::exchange(due_, {})) LookAt(partition);
}

void ConditionalWrites::LookAt(PartitionId partition) {
  std::deque<HeldBatch> homeless;
  if (const auto lane = lanes_.find(partition); lane != lanes_.end()) {
    TidyIfDue(partition);
    homeless = lane->second.Advance();
    if (lane->second.is_busy()) Tick();
    advanced_.insert(partition);
  }
  if (auto waiting = homeless_.extract(partition))
    std::ranges::move(waiting.mapped(), std::back_inserter(homeless));
  for (HeldBatch& batch : homeless) Route(std::move(batch), partition);
}

void ConditionalWrites::AfterCommit(const std::vector<ClientReply>& written) {
  if (lanes_.empty()) return;
  for (const ClientReply& reply : written) {
    LaneOf(IntentProposer::PartitionOfWrite(reply.id))
        .OnIntentWritten(reply.id, reply.body.status());
  }
  for (const PartitionId partition : std::exchange(advanced_, {})) {
    IntentProposer& lane = LaneOf(partition);
    lane.OnTurnEnded();
    // It confirms its own steps.
    if (lane.is_busy() && core_.OwnersAndBefore(partition).empty())
      due_.insert(partition);
  }
}

void ConditionalWrites::OnTurnFailed(const FailedTurn& why) {
  for (const PartitionId partition : advanced_)
    LaneOf(partition).OnTurnFailed(why.of_writes);
}

void ConditionalWrites::OnTimers(Now now) {
  if (now.steady < next_tick_) return;
  next_tick_ = absl::InfiniteDuration();
  for (auto& [partition, lane] : lanes_) {
    if (!lane.is_busy()) continue;
    lane.Expire();
    due_.insert(partition);
  }
  for (const auto& [partition, batches] : homeless_) due_.insert(partition);
}

size_t ConditionalWrites::in_flight() const {
  if (next_deadline() == absl::InfiniteDuration()) return 0;
  size_t count = 0;
  for (const auto& [partition, lane] : lanes_) count += lane.in_flight();
  for (const auto& [partition, batches] : homeless_) count += batches.size();
  return count;
}

absl::StatusOr<std::set<crdt::ObjectId>> ConditionalWrites::FindPendingObjects(
    PartitionId partition) {
  if (!lanes_.contains(partition) && !changed_at_.contains(partition))
    return std::set<crdt::ObjectId>();  // it has no record
  return LaneOf(partition).FindPendingObjects();
}

absl::Status ConditionalWrites::FindRecords() {
  const KeyRange records = IndexRange(std::string(kIntentBucket), "");
  return core_.storage.Scan(
      Family::kIndex, records.begin, records.end,
      [this](absl::string_view key, absl::string_view /*value*/) {
        const crdt::ObjectId record =
            ParseIndexKey(key).value_or(crdt::ObjectId());
        const PartitionId partition =
            core_.PartitionOf(record.bucket, record.key);
        if (core_.Owns(partition))
          changed_at_.try_emplace(partition, core_.steady);
        return true;
      });
}

void ConditionalWrites::Round(Now now) {
  if (!core_.flags.complete) return;
  if (!has_found_records_) has_found_records_ = FindRecords().ok();
  for (const auto& partition : core_.partitions) {
    if (partition->rows().objects().TakeIntentsChanged())
      changed_at_[partition->id()] = now.steady;
  }
  std::erase_if(changed_at_, [&](const auto& it) {
    const auto& [partition, changed_at] = it;
    if (!core_.IsOwner(partition)) return core_.Get(partition).empty();
    if (now.steady < changed_at + kTidyAfter ||
        !core_.quorum.Readable(partition).ok())
      return false;
    if (!LaneOf(partition).IsUnfinished().value_or(true)) return true;
    due_.insert(partition);
    return false;
  });
}

void ConditionalWrites::TidyIfDue(PartitionId partition) {
  const auto changed_at = changed_at_.find(partition);
  IntentProposer& lane = LaneOf(partition);
  if (changed_at == changed_at_.end() || lane.is_busy() ||
      DOVETAIL_MUTANT("conditions: nobody tidies up"))
    return;
  const absl::Duration age = core_.steady - changed_at->second;
  const absl::Span<const NodeId> owners = core_.placement.Owners(partition);
  const auto rank =
      std::ranges::find(owners, core_.identity.self) - owners.begin();
  if (age < kTidyAfter || rank == std::ssize(owners)) return;
  // A leaseholder must not give way for this, as it may for a request.
  const bool may_pass = age < (3 + rank) * kTidyAfter &&
                        !setup_.homes.Serves(partition, /*strict=*/true);
  const auto home =
      setup_.homes.Find(partition, {/*strict=*/true, std::nullopt, may_pass});
  if (!home.ok() || *home != core_.identity.self) return;
  changed_at->second = core_.steady;
  lane.Tidy();
}

}  // namespace dovetail::replica
