// What a shard tells about itself, and the register of actors on its disk.
#include <utility>

#include "absl/strings/escaping.h"
#include "absl/strings/str_cat.h"
#include "crdt/codec.h"
#include "crdt/limits.h"
#include "replica/hash.h"
#include "replica/shard/shard_state.h"
#include "replica/store/keys.h"

namespace dovetail::replica {

std::vector<PartitionDigest> Shard::Digests() const {
  std::vector<PartitionDigest> digests;
  for (const auto& partition : state_->core.partitions) {
    PartitionDigest digest;
    digest.partition = partition->id();
    digest.rows = partition->rows().sums().total().sum;
    digest.row_entries =
        static_cast<uint64_t>(partition->rows().sums().total().count);
    std::string context;
    crdt::Writer out(&context);
    partition->applied().compact().AppendTo(out);
    partition->EarlyDots().AppendTo(out);
    digest.context = HashBytes(context);
    digest.events = partition->applied().compact().dot_count();
    digest.log_entries = partition->log().entries();
    digest.log_bytes = partition->log().bytes();
    digests.push_back(digest);
  }
  return digests;
}

absl::StatusOr<std::vector<std::string>> Shard::BucketsInUse(
    const std::optional<std::string>& after, size_t max) const {
  std::vector<std::string> buckets;
  // From the end of one bucket to the first object of the next.
  std::string begin = IndexRange(after.value_or(""), "").end;
  while (buckets.size() < max) {
    absl::StatusOr<crdt::ObjectId> first = crdt::ObjectId{};
    DOVETAIL_RETURN_IF_ERROR(state_->core.storage.Scan(
        Family::kIndex, begin, "",
        [&](absl::string_view key, absl::string_view) {
          first = ParseIndexKey(key);
          return false;
        }));
    DOVETAIL_RETURN_IF_ERROR(first.status());
    if (first->bucket.empty()) break;  // there is none
    begin = IndexRange(first->bucket, "").end;
    if (first->bucket != kIntentBucket)
      buckets.push_back(std::move(first->bucket));
  }
  return buckets;
}

ShardStats Shard::stats() const {
  ShardStats stats = state_->core.stats;
  for (const auto& partition : state_->core.partitions) {
    stats.quarantined += partition->state().quarantined() ? 1 : 0;
    const PartitionId id = partition->id();
    const bool owner = state_->core.IsOwner(id);
    if (!owner && !partition->tenure()) {
      stats.hints += partition->log().entries();
    }
    stats.held += partition->applied().compact().empty() ? 0 : 1;
    stats.context_intervals += partition->applied().compact().interval_count();
    const bool complete =
        state_->core.quorum.StandingOf(id) == Standing::kComplete;
    // The next voted ring relies on the record of that.
    const Placement& placement = state_->core.placement;
    const bool recorded =
        !placement.voted() || !placement.moves() ||
        (partition->tenure() && partition->tenure()->ring == placement.ring() &&
         !partition->tenure_unwritten());
    stats.incomplete += owner && !(complete && recorded) ? 1 : 0;
    stats.stranded +=
        owner && !complete && state_->filling.IsStranded(id) ? 1 : 0;
    stats.folded_intervals += partition->folds().run_count();
    stats.ids_reused += partition->ids_reused();
    stats.restored += partition->repair().restored();
    stats.filling += partition->repair().progress().filling ? 1 : 0;
    stats.emptying += partition->state().emptying() ? 1 : 0;
  }
  stats.hint_bytes = state_->core.HintBytes();
  stats.follows_held = state_->follows.held();
  stats.follow_bytes = state_->follows.bytes();
  stats.journal_bytes = state_->core.journal.bytes();
  stats.transfer_pace = state_->ranges.pace().bytes_per_second();
  stats.transfer_yields = state_->ranges.pace().yields() +
                          state_->range_source.pace().yields() +
                          state_->sync.yields();
  return stats;
}

NodeLoad Shard::Load() const {
  const ShardStats counted = stats();
  NodeLoad load;
  load.hints = counted.hints;
  load.hint_bytes = counted.hint_bytes;
  load.held = static_cast<uint32_t>(counted.held);
  const ShardCore& core = state_->core;
  for (const auto& partition : core.partitions) {
    load.entries +=
        static_cast<uint64_t>(partition->rows().sums().total().count);
    const PartitionId id = partition->id();
    const bool whole =
        !core.IsOwner(id) || core.quorum.StandingOf(id) == Standing::kComplete;
    load.filling += whole && !partition->repair().progress().filling ? 0 : 1;
  }
  for (const PeerTime& peer : PeerAnswerTimes()) {
    if (peer.slow) load.slow.push_back(peer.peer);
  }
  return load;
}

std::vector<Transfer> Shard::Transfers() const {
  std::vector<Transfer> transfers;
  const ShardCore& core = state_->core;
  for (const auto& partition : core.partitions) {
    const PartitionId id = partition->id();
    if (!core.IsOwner(id) ||
        core.quorum.StandingOf(id) == Standing::kComplete) {
      continue;
    }
    Transfer transfer = state_->ranges.ProgressOf(id);
    transfer.events_lacking = state_->sync.LackingOf(id);
    // Owners of a new cluster wait for one another's first word, too.
    if (!core.placement.moves() && !transfer.source &&
        transfer.events_lacking == 0) {
      continue;
    }
    transfers.push_back(transfer);
  }
  return transfers;
}

std::vector<PartitionId> Shard::Partitions() const {
  std::vector<PartitionId> ids;
  for (const auto& partition : state_->core.partitions)
    ids.push_back(partition->id());
  return ids;
}

CopyStates Shard::Copies() const {
  const ShardCore& core = state_->core;
  CopyStates copies(core.placement.partitions(), CopyState::kNone);
  for (const auto& partition : core.partitions) {
    if (core.quorum.StandingOf(partition->id()) == Standing::kPartial ||
        partition->state().condition() != Condition::kServing ||
        !partition->repair().progress().lost.empty())
      continue;
    copies[Index(partition->id())] = partition->state().newborn()
                                         ? CopyState::kUnconfirmed
                                         : CopyState::kComplete;
  }
  return copies;
}

std::vector<PartitionId> Shard::PartitionsInDoubt() const {
  return state_->commands.homes().doubts().Lasting();
}

uint32_t Shard::PartitionsWithStuckFollows() const {
  return state_->follows.stuck().CountPartitions();
}

bool Shard::HasApplied(PartitionId partition,
                       const crdt::EventSet& events) const {
  return state_->core.Get(partition).applied().Covers(events);
}

uint64_t Shard::PlacementEpoch() const {
  return state_->core.placement.epoch();
}

void Shard::PauseTransfers(bool paused) { state_->ranges.Pause(paused); }

std::vector<SyncLag> Shard::SyncLags() const { return state_->sync.Lags(); }

std::vector<PeerTime> Shard::PeerAnswerTimes() const {
  return state_->core.peers.times().Measures();
}

uint64_t Shard::ClusterTimeMs(Now now) const {
  const ShardCore& core = state_->core;
  const bool known = std::ranges::any_of(core.partitions, [&](const auto& it) {
    return core.IsOwner(it->id()) &&
           core.peers.clocks().KnowsMost(core.identity.self,
                                         core.placement.Owners(it->id()), now);
  });
  return known ? MedianClockMs(now) : 0;
}

uint64_t Shard::MedianClockMs(Now now) const {
  return state_->core.peers.clocks().Time(now);
}

int64_t Shard::ClockAheadMs(uint64_t wall_ms) const {
  return static_cast<int64_t>(state_->core.clock.last().wall_ms) -
         static_cast<int64_t>(wall_ms);
}

absl::StatusOr<std::optional<ObjectCopy>> Shard::Inspect(
    const crdt::ObservedToken& asked) {
  ShardCore& core = state_->core;
  const PartitionId id =
      core.PartitionOf(asked.object.bucket, asked.object.key);
  if (std::ranges::find(core.partitions, id, &Partition::id) ==
      core.partitions.end())
    return std::nullopt;
  DOVETAIL_RETURN_IF_ERROR(core.quorum.MayAnswer(id));
  Partition& partition = core.Get(id);
  crdt::ReadSpec spec;
  spec.object = asked.object;
  if (crdt::HasElements(spec.object.type) || crdt::HasFields(spec.object.type))
    spec.limit = kInspectedUnitsMax;
  ObjectCopy copy{{}, {asked.object, {}, {}}};
  DOVETAIL_ASSIGN_OR_RETURN(
      copy.page, crdt::CollectPage(partition.rows().objects(), spec));
  size_t room = crdt::kTokenEntriesMax;
  for (const crdt::Store heads = copy.page.leaves;
       const auto& [path, head] : heads.children()) {
    crdt::Leaf leaf = head;
    DOVETAIL_RETURN_IF_ERROR(crdt::Expand(partition.rows().objects(),
                                          spec.object, path,
                                          crdt::Entries::kAll, room, leaf));
    room -= std::min(room, leaf.size());
    copy.page.leaves.Set(path, std::move(leaf));
  }
  const ObjectKey keys = core.KeyOf(id, asked.object);
  for (const auto& [path, leaf] : asked.leaves) {
    const std::string key = keys.LeafKey(path);
    for (size_t i = 0; i < leaf.dots.size(); ++i) {
      if (!partition.applied().Covers(leaf.dots[i]) &&
          !partition.context().superseded().Contains(key, leaf.dots[i]))
        continue;
      crdt::ObservedLeaf& seen = copy.seen.leaves[path];
      seen.dots.push_back(leaf.dots[i]);
      if (!leaf.tallies.empty()) seen.tallies.push_back(leaf.tallies[i]);
    }
  }
  return copy;
}

const crdt::Context& Shard::ContextOf(PartitionId partition) const {
  return state_->core.Get(partition).context().compact();
}

crdt::EventSet Shard::EarlyDotsOf(PartitionId partition) const {
  return state_->core.Get(partition).EarlyDots();
}

const crdt::EventSet& Shard::DurableOf(PartitionId partition) const {
  return state_->core.Get(partition).log().durable().compact();
}

absl::StatusOr<std::vector<std::string>> Shard::DumpRows(
    PartitionId partition) {
  std::vector<std::string> lines;
  DOVETAIL_RETURN_IF_ERROR(ForEachLeaf(
      state_->core.rows, state_->core.Get(partition).rows().RowRange(),
      [&](const crdt::ObjectId& object, const crdt::Path& path,
          const crdt::Leaf& leaf) {
        for (const crdt::Leaf::Entry& entry : leaf.entries()) {
          std::string payload;
          crdt::Writer out(&payload);
          crdt::AppendPayload(out, entry.second);
          lines.push_back(absl::StrCat(
              crdt::ToString(object), "|", absl::CHexEscape(path.bytes()), "|",
              crdt::ToString(entry.first), "|", absl::CHexEscape(payload)));
        }
      }));
  return lines;
}

absl::Status Shard::VerifyDigests() {
  for (const auto& partition : state_->core.partitions) {
    DOVETAIL_RETURN_IF_ERROR(partition->rows().VerifySums());
  }
  return absl::OkStatus();
}

absl::Status RecordActor(Storage& storage, crdt::ActorId actor,
                         DiskState disk) {
  const absl::StatusOr<std::vector<crdt::ActorId>> read =
      RecordedActors(storage);
  if (absl::IsDataLoss(read.status())) {
    return absl::DataLossError(absl::StrCat(
        "cannot read this node's metadata: ", read.status().message(),
        "; replace this node's data, as after a disk failure"));
  }
  DOVETAIL_RETURN_IF_ERROR(read.status());
  const std::vector<crdt::ActorId>& recorded = *read;
  for (crdt::ActorId other : recorded) {
    if (other == actor) {
      return absl::FailedPreconditionError(
          "the generated actor id was already used on this node: the random "
          "number source is broken");
    }
  }
  WriteBatch batch;
  batch.set_space_use(SpaceUse::kRemoval);  // a full node must start
  const auto put = [&batch](size_t ordinal, crdt::ActorId id) {
    std::string value;
    crdt::Writer(&value).Fixed64(crdt::ActorBits(id));
    batch.Put(Family::kMeta, ActorKey(static_cast<uint32_t>(ordinal)), value);
  };
  if (disk == DiskState::kLostSyncedWrites && !recorded.empty())
    put(0, std::exchange(actor, recorded.front()));
  put(recorded.size(), actor);
  return storage.Commit(batch, CommitMode::kSynced);
}

absl::StatusOr<std::vector<crdt::ActorId>> RecordedActors(Storage& storage) {
  std::vector<crdt::ActorId> actors;
  absl::Status damage;
  DOVETAIL_RETURN_IF_ERROR(
      storage.Scan(Family::kMeta, ActorPrefix(), RangeEnd(ActorPrefix()),
                   [&](absl::string_view, absl::string_view value) {
                     crdt::Reader in(value);
                     actors.push_back(crdt::ActorId{in.Fixed64()});
                     damage = in.Finish();
                     return damage.ok();
                   }));
  if (!damage.ok()) {
    return absl::DataLossError(
        absl::StrCat("a stored actor id is corrupt: ", damage.message()));
  }
  return actors;
}

}  // namespace dovetail::replica
