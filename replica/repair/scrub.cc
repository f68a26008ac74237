#include "replica/repair/scrub.h"

#include <algorithm>
#include <limits>
#include <string>
#include <utility>
#include <vector>

#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

using Next = ScrubReader::Next;

// What finding the first row of a place costs, in rows.
constexpr uint64_t kRowsOfSeek = 100;
// A large row costs as much as a small one for each so many bytes.
constexpr uint64_t kBytesOfRow = 256;
// Likewise for the random read that checks an entry of the index.
constexpr uint64_t kBytesOfLookup = 4 * kBytesOfRow;
constexpr uint64_t kRoundsPerSave = 600;
// A shard is under load from so many requests in a RequestWindow: 400 a second.
constexpr uint64_t kRequestsOfLoad = 100;
// Listings run there, too.
constexpr uint32_t kShardOfIndex = 0;

// Where the rows begin that are yet to be looked at; empty: there are none.
std::string RowAt(const ScrubPlace& place, PartitionId id,
                  uint32_t partitions) {
  if (!place.piece.empty()) return place.piece;
  if (place.at_end()) return RowsOfPartition(id, partitions).end;
  return RowsOfLeaves(id, partitions, place.leaf, place.leaf + 1).begin;
}

// How many rows a pass has read to come from one place to another.
absl::StatusOr<uint64_t> RowsBetween(const Partition& partition,
                                     const ScrubPlace& from,
                                     const ScrubPlace& to,
                                     uint32_t partitions) {
  constexpr uint64_t kAll = std::numeric_limits<uint64_t>::max();
  uint64_t beyond = kAll;
  const KeyRange looked_at{RowAt(from, partition.id(), partitions),
                           RowAt(to, partition.id(), partitions)};
  DOVETAIL_RETURN_IF_ERROR(
      partition.rows()
          .FrontOf(looked_at, beyond, /*whole_leaves=*/false)
          .status());
  return kAll - beyond;
}

// A pass of random reads takes at most a tenth of a reader's time.
absl::Duration NextReadAt(absl::Duration began, Now ended) {
  return began + 10 * (ended.steady - began);
}

struct IndexSlice {
  std::vector<crdt::ObjectId> without_rows;
  std::string next;  // empty at the end, and after a failure
  bool failed = false;
  uint64_t entries = 0;
  uint64_t bytes = 0;  // of their objects' headers
};

IndexSlice ReadIndexSlice(Storage& storage, const std::string& from,
                          uint64_t entries, uint64_t required,
                          uint32_t partitions, bool by_slot) {
  const auto view = storage.View(ReadMode::kBackground);
  IndexSlice slice;
  std::vector<crdt::ObjectId> listed;
  const auto collect = [&](absl::string_view key, absl::string_view) {
    if (entries-- == 0) {
      slice.next = std::string(key);
      return false;
    }
    if (auto object = ParseIndexKey(key); object.ok())
      listed.push_back(*std::move(object));
    return true;
  };
  slice.failed =
      !view->Scan(Family::kIndex, std::max(from, SecondaryIndexRange().end), "",
                  collect)
           .ok();
  for (crdt::ObjectId& object : listed) {
    // Large objects tend to be neighbours, and the last slice gives no warning.
    if (slice.bytes >= SliceLimit::kBytes && slice.entries >= required) {
      slice.next = IndexKey(object);
      break;
    }
    const PartitionId id =
        PartitionOf(object.bucket, object.key, partitions, by_slot);
    const auto header = view->Get(
        Family::kRows, MakeObjectKey(object, id, partitions).HeaderKey());
    const bool has_header = header.ok() && *header;
    ++slice.entries;
    if (has_header) slice.bytes += object.key.size() + (*header)->size();
    if (!has_header || !ShowsAnything(object, **header).value_or(false))
      slice.without_rows.push_back(std::move(object));
  }
  return slice;
}

}  // namespace

bool Scrub::Look(Partition& partition, ScrubPlace& place, uint64_t rows,
                 bool with_index) {
  const KeyRange slice = partition.rows().SliceAt(place, rows).first;
  const ScrubPlace before = place;
  const absl::StatusOr<std::vector<KeyRange>> damaged =
      partition.rows().FindDamage(place, rows, with_index);
  if (!damaged.ok()) {
    DOVETAIL_MARK("scrub: rows that the disk does not let go of");
    ++core_.stats.corruptions;
    partition.Note(damaged.status());
    return false;
  }
  for (const KeyRange& range : *damaged) {
    DOVETAIL_MARK("scrub: damage found");
    core_.touched.push_back(partition.id());
    const absl::StatusOr<uint64_t> cleared =
        partition.repair().ClearDamage(range);
    ++core_.stats.corruptions;
    if (!cleared.ok()) {
      partition.Note(cleared.status());
      place = before;
      return false;
    }
    ++core_.stats.damaged_leaves;
  }
  if (damaged->empty())
    partition.Note(partition.repair().RecordLiveDots(slice));
  if (damaged->empty() && partition.state().May(Use::kMint) &&
      core_.RoomOnDisk(SpaceUse::kNewData).ok()) {
    const absl::StatusOr<bool> upgraded = partition.rows().UpgradeRows(slice);
    partition.Note(upgraded.status());
    if (with_index) partition.Note(partition.rows().RestoreIndexEntries(slice));
    if (upgraded.value_or(true)) core_.touched.push_back(partition.id());
  }
  core_.stats.scrubbed_leaves += place.leaf - before.leaf;
  return true;
}

bool Scrub::RepairFolds(Partition& partition, uint64_t& rows) {
  FoldTable& table = partition.folds();
  if (table.empty() || !partition.state().quarantined()) return true;
  core_.touched.push_back(partition.id());
  const absl::StatusOr<bool> done =
      table.RepairSome(partition.state().looks(), rows);
  if (absl::IsDataLoss(done.status())) ++core_.stats.corruptions;
  if (done.ok() && !*done) rows = 0;
  return done.value_or(false) && table.missing().empty();
}

// One fold in each round, of the next partition that has any.
void Scrub::LookAtFold() {
  if (core_.steady < fold_due_) return;
  for (size_t left = core_.partitions.size(); left > 0; --left) {
    const Partition& partition =
        *core_.partitions[next_folds_++ % core_.partitions.size()];
    if (!partition.state().May(Use::kHold)) continue;
    const std::optional<crdt::Dot> fold = partition.folds().NextToScrub();
    if (!fold) continue;
    const PartitionId id = partition.id();
    fold_due_ = absl::InfiniteDuration();
    return core_.ReadInBackground(
        [id, fold](Storage& storage) {
          return FoldTable::IsIntact(storage, id, *fold);
        },
        [this, id, fold, began = core_.steady](bool intact, Now now) {
          fold_due_ = NextReadAt(began, now);
          if (!intact && core_.Get(id).state().May(Use::kHold) &&
              absl::IsDataLoss(core_.Get(id).folds().Scrub(*fold)))
            ++core_.stats.corruptions;
        });
  }
}

bool Scrub::LookAtAll(Partition& partition, uint64_t& rows, Now now) {
  const PartitionId id = partition.id();
  Pass& pass = passes_[id];
  if (pass.look != partition.state().looks())
    pass = {{}, partition.state().looks()};
  if (!RepairFolds(partition, rows)) return true;
  while (rows > 0 && !pass.place.at_end()) {
    const ScrubPlace before = pass.place;
    const uint64_t slice = std::min(rows, look_limit_.rows());
    const Next next =
        look_reader_.Prepare(partition, pass.place, slice, /*with_index=*/true);
    if (next == Next::kWait) return false;
    if (!Look(partition, pass.place, slice, next == Next::kCheckRowsAndIndex)) {
      passes_.erase(id);  // from the start, the next time
      if (!core_.background_reads) return true;
      ++next_pass_;  // in the next round, or failing reads would never pause
      return false;
    }
    const absl::StatusOr<uint64_t> read = RowsBetween(
        partition, before, pass.place, core_.placement.partitions());
    DOVETAIL_CHECK(read.ok());  // they are the partition's own
    // A slice that is read ahead must have the same size when it is checked.
    const uint64_t bytes = partition.rows().bytes_checked();
    const uint64_t cost = *read + kRowsOfSeek + bytes / kBytesOfRow;
    rows -= core_.background_reads ? rows : std::min(rows, cost);
    look_limit_.OnRead(slice, bytes);
    pace_.Moved(*read, 0, now.steady);
  }
  if (!pass.place.at_end()) return true;
  DOVETAIL_MARK_IF("scrub: a partition leaves quarantine",
                   partition.state().quarantined());
  core_.touched.push_back(id);
  passes_.erase(id);
  partition.repair().EndLook();
  return true;
}

void Scrub::DivideLeaves() {
  const auto held = static_cast<size_t>(std::ranges::count_if(
      core_.partitions, [](const auto& one) { return !one->empty(); }));
  for (const auto& partition : core_.partitions) {
    Pieces& pieces = partition->rows().pieces();
    pieces.set_cache_bytes(core_.options.row_cache_bytes / 2 / (held + 1));
    pieces.TrimCache();
  }
  for (const auto& partition : core_.partitions) {
    if (!partition->state().May(Use::kHold)) continue;
    if (!partition->rows().DivideSome(core_.options.divide_rows_per_round))
      continue;
    core_.touched.push_back(partition->id());
    return;
  }
}

// A partition that somebody waits for serves nobody, or holds up others: it is
// gone through faster than the slow pass.
void Scrub::LookWhereDue(Now now) {
  next_look_ = absl::InfiniteDuration();
  if (pace_.free_at() > now.steady) {
    next_look_ = pace_.AskAgainAt(now.steady);
    return;
  }
  const size_t count = core_.partitions.size();
  uint64_t rows = DOVETAIL_BUGGIFY("scrub: a look takes many turns")
                      ? 1
                      : core_.options.look_rows_per_turn;
  for (size_t i = 0, first = next_pass_; i < count && rows > 0; ++i) {
    const size_t place = (first + i) % count;
    if (!core_.partitions[place]->state().DueForLook()) continue;
    next_pass_ = place;
    if (!LookAtAll(*core_.partitions[place], rows, now)) return;
    next_pass_ = place + 1;
  }
  if (rows > 0) return;
  next_look_ = std::max(now.steady + core_.options.look_again_after,
                        pace_.AskAgainAt(now.steady));
}

void Scrub::OnTimers(Now now) {
  if (now.steady >= next_look_) LookWhereDue(now);
  if (now.steady >= next_slice_) LookAtSlice(now);
}

absl::Status Scrub::Open() {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::optional<std::string> saved,
      core_.storage.Get(Family::kMeta, ScrubPositionKey(core_.identity.shard)));
  if (!saved) return absl::OkStatus();
  crdt::Reader in(*saved);
  in.ExpectVersion();
  const uint64_t partition = in.Varint();
  const uint64_t leaf = in.Varint();
  const absl::string_view index_at = in.Bytes(kRowKeyBytesMax);
  if (!in.Finish().ok() || leaf >= kLeavesPerPartition) {
    ++core_.stats.corruptions;
    return absl::OkStatus();  // the pass starts over
  }
  partition_ = partition / core_.identity.shards;
  place_.leaf = static_cast<uint32_t>(leaf);
  index_at_ = std::string(index_at);
  return absl::OkStatus();
}

void Scrub::SavePosition() {
  std::string value;
  crdt::Writer out(&value);
  out.Byte(crdt::kCodecVersion);
  out.Varint(
      Index(core_.partitions[partition_ % core_.partitions.size()]->id()));
  out.Varint(place_.leaf);
  out.Bytes(index_at_);
  core_.rows.PutOther(Family::kMeta, ScrubPositionKey(core_.identity.shard),
                      std::move(value));
}

void Scrub::OnRequestTimes(const RequestTimes& times) {
  pace_.OnRequestTimes(times);
  loaded_ = loaded_ || times.requests >= kRequestsOfLoad;
}

void Scrub::Round(Now now) {
  LookWhereDue(now);
  const ShardOptions& options = core_.options;
  if (core_.partitions.empty() || options.scrub_rows_per_round == 0) return;
  LookAtFold();
  uint64_t rows = 0;
  for (const auto& partition : core_.partitions) {
    rows += static_cast<uint64_t>(
        std::max<int64_t>(0, partition->rows().sums().total().count));
  }
  const bool loaded = std::exchange(loaded_, false);
  const uint64_t usual = loaded ? 1 : options.scrub_rows_per_round;
  const double rounds = std::max(
      1.0, absl::FDivDuration(options.scrub_period, options.sync_period_min));
  const uint32_t shards = core_.identity.shards;
  // Empty digest leaves count as rows.
  const uint64_t leaves = core_.partitions.size() * kLeavesPerPartition;
  row_pace_.BeginRound({static_cast<double>(rows + leaves) / rounds, usual,
                        options.scrub_bytes_per_round / shards});
  if (core_.identity.shard == kShardOfIndex) {
    index_pace_.BeginRound({static_cast<double>(rows * shards) / rounds, usual,
                            options.scrub_bytes_per_round});
  }
  // A short pass is not worth waking an idle disk for.
  if (++rounds_ % kRoundsPerSave == 0 && rows / usual >= kRoundsPerSave &&
      core_.RoomOnDisk(SpaceUse::kNewData).ok()) {
    SavePosition();
  }
  LookAtSlice(now);
}

void Scrub::LookAtSlice(Now now) {
  if (const uint64_t entries = index_pace_.NextSlice();
      entries > 0 && now.steady >= index_due_)
    LookAtIndex(entries);
  const bool waits = row_pace_.NextSlice() > 0 && !LookAtRows(now);
  const absl::Duration pause =
      core_.options.sync_period_min / (2 * ScrubPace::kSlicesPerRound);
  next_slice_ = waits || row_pace_.NextSlice() + index_pace_.NextSlice() == 0
                    ? absl::InfiniteDuration()
                    : now.steady + pause;
}

bool Scrub::LookAtRows(Now now) {
  Partition& partition =
      *core_.partitions[partition_ % core_.partitions.size()];
  constexpr int64_t kSparseRowsMax = 64;
  const uint64_t rows = row_pace_.NextSlice(
      partition.rows().sums().total().count <= kSparseRowsMax);
  const bool skip =
      partition.state().quarantined() || partition.state().DueForLook() ||
      partition.state().emptying() || (place_.leaf == 0 && partition.empty());
  const ScrubPlace before = place_;
  bool looked = false;
  if (!skip) {
    const Next next = slice_reader_.Prepare(
        partition, place_, rows, now.steady >= slice_reader_.lookups_due());
    if (next == Next::kWait) return false;
    looked = Look(partition, place_, rows, next == Next::kCheckRowsAndIndex);
  }
  if (looked) {
    // A leaf or piece is read whole, and may be more than a slice.
    const uint64_t read =
        RowsBetween(partition, before, place_, core_.placement.partitions())
            .value_or(rows);
    row_pace_.OnRead(std::max(rows, read),
                     partition.rows().bytes_checked() + read * kBytesOfRow);
  }
  const bool is_done =
      skip || place_.at_end() || partition.state().quarantined();
  if (is_done || !looked) row_pace_.EndRound();
  if (is_done) {
    place_ = {};
    ++partition_;
  }
  return true;
}

// An entry may outlive its object, if damage took the object and its peers say
// that it had been removed meanwhile: nothing else names it then. The index is
// the node's, and in no order of partitions: one shard looks at all of it, by
// what is on disk, and asks another about what is not there.
void Scrub::LookAtIndex(uint64_t entries) {
  if (core_.identity.shard != kShardOfIndex) return;
  index_due_ = absl::InfiniteDuration();
  core_.ReadInBackground(
      [from = index_at_, entries, required = index_pace_.required_slice(),
       partitions = core_.placement.partitions(),
       by_slot = core_.flags.redis](Storage& storage) {
        return ReadIndexSlice(storage, from, entries, required, partitions,
                              by_slot);
      },
      [this, began = core_.steady](const IndexSlice& slice, Now now) {
        index_due_ = NextReadAt(began, now);
        index_at_ = slice.next;
        index_pace_.OnRead(slice.entries,
                           slice.bytes + slice.entries * kBytesOfLookup);
        if (index_at_.empty()) index_pace_.EndRound();
        if (slice.failed) ++core_.stats.corruptions;
        for (const crdt::ObjectId& object : slice.without_rows) {
          const PartitionId id = core_.PartitionOf(object.bucket, object.key);
          if (core_.Owns(id)) {
            LookAtEntry(object);
          } else {
            core_.Send(core_.identity.self, id,
                       PresenceQuery{{}, 0, object, /*required=*/0, {}});
          }
        }
      });
}

void Scrub::LookAtEntry(const crdt::ObjectId& object) {
  const PartitionId id = core_.PartitionOf(object.bucket, object.key);
  if (!core_.Owns(id)) return;
  Partition& partition = core_.Get(id);
  // What this turn wrote is not in the index yet.
  const bool touched =
      std::count(core_.touched.begin(), core_.touched.end(), id) > 0;
  if (touched || !partition.state().May(Use::kRead)) return;
  const absl::StatusOr<bool> listed =
      partition.rows().objects().IsListed(object);
  if (!listed.ok()) {
    ++core_.stats.corruptions;
    return partition.Note(listed.status());
  }
  if (*listed) return;
  // It may have gone since another shard read it.
  const auto entry = core_.storage.Get(Family::kIndex, IndexKey(object));
  if (!entry.ok() || !*entry) return;
  // Rows that were placed before Redis was enabled, or by a backup. Without
  // their entry they would pass for corrupt.
  const PartitionId other =
      PartitionOf(object.bucket, object.key, core_.placement.partitions(),
                  !core_.flags.redis);
  if (other != id) {
    const auto header = core_.storage.Get(
        Family::kRows, core_.KeyOf(other, object).HeaderKey());
    if (!header.ok() ||
        (*header && ShowsAnything(object, **header).value_or(false)))
      return;
  }
  DOVETAIL_MARK("scrub: the index names what is not there");
  core_.rows.DeleteOther(Family::kIndex, IndexKey(object));
  ++core_.stats.corruptions;
}

void Scrub::All() {
  for (const auto& partition : core_.partitions) {
    if (partition->state().emptying()) continue;
    FoldTable& table = partition->folds();
    for (crdt::EventSet left = table.known(); !left.empty();) {
      if (!table.Scrub(PopFirst(left)).ok()) break;
    }
    uint64_t all = UINT32_MAX;
    if (!RepairFolds(*partition, all)) continue;
    ScrubPlace place;
    while (!place.at_end()) {
      if (!Look(*partition, place, uint64_t{1} << 20)) break;
    }
    if (place.at_end() && partition->state().DueForLook()) {
      core_.touched.push_back(partition->id());
      partition->repair().EndLook();
    }
  }
  index_at_.clear();
  LookAtIndex(std::numeric_limits<uint64_t>::max());
}

}  // namespace dovetail::replica
