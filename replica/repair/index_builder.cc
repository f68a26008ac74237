#include "replica/repair/index_builder.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/text.h"
#include "replica/partition/documents.h"
#include "replica/shard/index_board.h"

namespace dovetail::replica {
namespace {

// Decoding a document costs about as much as checking four rows, or as passing
// so many keys.
constexpr uint64_t kRowsPerDocument = 4;
constexpr uint64_t kKeysPerDocument = 64;
constexpr size_t kDocumentBytesPerStep = 512 << 10;
constexpr uint64_t kStepsPerSave = 64;

SecondaryIndexes& IndexesOf(Partition& partition) {
  return partition.rows().objects().indexes();
}

}  // namespace

// Reads the next slice of a pass on any thread.
class IndexBuilder::SliceReader {
 public:
  SliceReader(const ShardCore& core, Pass pass)
      : pass_(std::move(pass)),
        partitions_(core.placement.partitions()),
        shard_(core.identity.shard),
        shards_(core.identity.shards),
        documents_max_(DOVETAIL_BUGGIFY("index: a build takes many turns")
                           ? 1
                           : 1 + core.options.look_rows_per_turn /
                                     kRowsPerDocument) {}

  absl::StatusOr<Slice> operator()(Storage& storage) const {
    const std::unique_ptr<Storage> view = storage.View(ReadMode::kBackground);
    Slice slice{pass_.ranges};
    size_t bytes = 0;
    std::optional<std::string> stopped_at;
    const auto visit = [&](absl::string_view key, absl::string_view value) {
      if (slice.keys == documents_max_ * kKeysPerDocument ||
          slice.entries.size() == documents_max_ * kRowsPerDocument ||
          slice.documents.size() == documents_max_ ||
          bytes >= kDocumentBytesPerStep) {
        stopped_at.emplace(key);
        return false;
      }
      ++slice.keys;
      slice.keys_before += key < pass_.first_key ? 1 : 0;
      if (pass_.phase == Phase::kSweep) TakeEntry(key, value, slice);
      if (pass_.phase == Phase::kKeys) bytes += TakeDocument(*view, key, slice);
      return true;
    };
    while (!stopped_at && !slice.left.empty()) {
      KeyRange& range = slice.left.front();
      DOVETAIL_RETURN_IF_ERROR(
          view->Scan(Family::kIndex, range.begin, range.end, visit));
      if (stopped_at) range.begin = *stopped_at;
      if (!stopped_at) slice.left.erase(slice.left.begin());
    }
    return slice;
  }

 private:
  void TakeEntry(absl::string_view key, absl::string_view value,
                 Slice& slice) const {
    const uint64_t partition = ReadBigEndian(value.substr(0, 2)) % partitions_;
    if (partition % shards_ == shard_)
      slice.entries.emplace_back(static_cast<PartitionId>(partition), key);
  }

  // Reads its rows into the page cache, and returns their size.
  size_t TakeDocument(Storage& view, absl::string_view key,
                      Slice& slice) const {
    absl::StatusOr<crdt::ObjectId> object = ParseIndexKey(key);
    if (!object.ok() || object->type != crdt::Type::kJson) return 0;
    const PartitionId id =
        PartitionOf(object->bucket, object->key, partitions_);
    if (!pass_.partitions.contains(id)) return 0;
    const ObjectKey rows = MakeObjectKey(*object, id, partitions_);
    slice.documents.emplace_back(id, *std::move(object));
    // The shard meets an error again, and reports it.
    const auto size_of = [&view](const std::string& row) {
      return view.Get(Family::kRows, row).value_or("").value_or("").size();
    };
    constexpr size_t kExplodedHeaderBytesMax = 32;
    const size_t bytes = size_of(rows.HeaderKey());
    return bytes > kExplodedHeaderBytesMax ? bytes : size_of(rows.LeafKey({}));
  }

  const Pass pass_;
  const uint32_t partitions_;
  const uint32_t shard_;
  const uint32_t shards_;
  const uint64_t documents_max_;
};

void IndexBuilder::Open() {
  for (const auto& partition : core_.partitions) NoteChange(*partition);
  Publish();
}

void IndexBuilder::Define() {
  FieldIndexes indexes;
  for (const IndexDefinition& index : core_.indexes)
    indexes.push_back(std::make_shared<const FieldIndex>(index));
  defined_ = true;
  redefine_ = false;
  // Dropped indexes leave the board now, and new ones enter after the commit.
  std::map<IndexId, uint32_t> kept = published_;
  std::erase_if(kept, [this](const auto& it) {
    return std::ranges::count(core_.indexes, it.first, &IndexDefinition::id) ==
           0;
  });
  core_.unlisted->indexes().Publish(core_.identity.shard, std::move(kept));
  for (const auto& partition : core_.partitions) {
    using Rows = SecondaryIndexes::Rows;
    const bool has_rows = partition->rows().sums().total().count != 0;
    if (IndexesOf(*partition)
            .Define(indexes, has_rows ? Rows::kSome : Rows::kNone))
      core_.touched.push_back(partition->id());
  }
  sweep_due_ = true;
  Cancel();
}

void IndexBuilder::Cancel() {
  pass_.reset();
  ++attempt_;
  next_step_ = absl::InfiniteDuration();
  idle_ = false;
  turn_matters_ = true;
}

void IndexBuilder::OnTurnFailed(const FailedTurn& /*why*/) {
  if (!turn_matters_) return;
  redefine_ = defined_;
  Cancel();
}

void IndexBuilder::AfterCommit() {
  turn_matters_ = false;
  Publish();
  if (!redefine_ && !reading_)
    next_step_ =
        core_.steady + core_.options.look_again_after / kRowsPerDocument;
}

void IndexBuilder::Publish() {
  const uint64_t done = pass_ && pass_->phase >= Phase::kKeys
                            ? 100 * pass_->keys_done / (pass_->keys + 1)
                            : 0;
  std::map<std::string, std::pair<const FieldIndex*, size_t>> built;
  for (const auto& partition : core_.partitions) {
    for (const auto& [index, next] : IndexesOf(*partition).all()) {
      auto& [its, partitions] = built[index->prefix()];
      its = index.get();
      partitions += next ? 0 : 1;
    }
  }
  published_.clear();
  for (const auto& [prefix, it] : built) {
    const IndexDefinition& index = it.first->definition();
    uint32_t& percent = published_[index.id()];
    if (it.second == core_.partitions.size()) {
      percent = IndexBoard::kBuilt;
    } else if (pass_ && pass_->bucket == index.bucket) {
      percent = static_cast<uint32_t>(std::min<uint64_t>(done, 99));
    }
  }
  // A shard without partitions lacks nothing.
  for (size_t i = 0; core_.partitions.empty() && i < core_.indexes.size(); ++i)
    published_[core_.indexes[i].id()] = IndexBoard::kBuilt;
  core_.unlisted->indexes().Publish(core_.identity.shard, published_);
}

void IndexBuilder::Round(Now now) {
  if (redefine_) return Define();
  if (!idle_ && !reading_ && !turn_matters_)
    next_step_ = std::min(next_step_, now.steady);
}

void IndexBuilder::OnTimers(Now now) {
  if (now.steady < next_step_) return;
  next_step_ = absl::InfiniteDuration();
  CheckPass();
  if (turn_matters_ || reading_) return;  // a step reads what is committed
  if (!pass_) pass_ = NextPass();
  if (!pass_) return;
  const SpaceUse use =
      pass_->phase == Phase::kSweep ? SpaceUse::kRemoval : SpaceUse::kNewData;
  if (core_.RoomOnDisk(use).ok()) Step();
}

bool IndexBuilder::MayBuild(PartitionId partition) const {
  const PartitionState& state = core_.Get(partition).state();
  return !state.quarantined() && !state.suspect() &&
         !state.IsRebuilding(Family::kIndex);
}

bool IndexBuilder::CheckPass() {
  for (const auto& partition : core_.partitions) NoteChange(*partition);
  if (pass_ &&
      !std::ranges::all_of(pass_->partitions,
                           std::bind_front(&IndexBuilder::MayBuild, this)))
    Cancel();
  return pass_.has_value();
}

std::optional<IndexBuilder::Pass> IndexBuilder::NextPass() {
  Pass pass;
  idle_ = !sweep_due_;
  for (const auto& partition : core_.partitions) {
    for (const auto& [index, next] : IndexesOf(*partition).all()) {
      idle_ = idle_ && !next;
      if (!next || !MayBuild(partition->id())) continue;
      if (pass.partitions.empty()) {
        pass.bucket = index->definition().bucket;
        pass.first_key = *next;
      }
      if (index->definition().bucket != pass.bucket) continue;
      pass.partitions.insert(partition->id());
      pass.first_key = std::min(pass.first_key, *next);
    }
  }
  if (pass.partitions.empty() && !sweep_due_) return std::nullopt;
  pass.ranges = RangesToSweep();
  return pass;
}

std::vector<KeyRange> IndexBuilder::RangesToSweep() const {
  std::map<std::string, size_t> kept_by;
  for (const auto& partition : core_.partitions) {
    for (const auto& [index, next] : IndexesOf(*partition).all())
      kept_by[index->prefix()] += next != "" ? 1 : 0;
  }
  std::vector<std::string> kept;
  for (const auto& [prefix, partitions] : kept_by) {
    if (partitions == core_.partitions.size()) kept.push_back(prefix);
  }
  return EntryRangesWithout(kept);
}

void IndexBuilder::Step() {
  if (pass_->phase == Phase::kOrphans) {
    turn_matters_ = true;
    if (!IndexOrphans().ok()) Cancel();
    return;
  }
  reading_ = true;
  core_.ReadInBackground(
      SliceReader(core_, *pass_),
      [this, attempt = attempt_](const absl::StatusOr<Slice>& slice, Now) {
        reading_ = false;
        // After an error the next round tries again.
        if (attempt == attempt_ && !slice.ok()) return;
        turn_matters_ = true;
        if (attempt == attempt_ && CheckPass() && !Apply(*slice).ok()) Cancel();
      });
}

absl::Status IndexBuilder::Apply(Slice slice) {
  for (auto& [id, entry] : slice.entries) {
    if (!IndexesOf(core_.Get(id)).Keeps(entry))
      core_.rows.DeleteOther(Family::kIndex, std::move(entry));
  }
  for (const auto& [id, object] : slice.documents)
    DOVETAIL_RETURN_IF_ERROR(IndexDocument(id, object));
  pass_->ranges = std::move(slice.left);
  if (pass_->phase == Phase::kCount) {
    pass_->keys += slice.keys;
    pass_->keys_done += slice.keys_before;
  } else if (pass_->phase == Phase::kKeys) {
    pass_->keys_done += slice.keys;
    if (!pass_->ranges.empty() &&
        (++pass_->steps % kStepsPerSave == 0 ||
         DOVETAIL_BUGGIFY("index: progress is saved")))
      Advance(pass_->ranges.front().begin);
  }
  if (pass_->ranges.empty()) NextPhase();
  return absl::OkStatus();
}

void IndexBuilder::NextPhase() {
  Pass& pass = *pass_;
  KeyRange keys = IndexRange(pass.bucket, "");
  if (pass.phase == Phase::kSweep) {
    sweep_due_ = false;
    if (pass.partitions.empty()) return pass_.reset();
    pass.phase = Phase::kCount;
    pass.ranges = {std::move(keys)};
  } else if (pass.phase == Phase::kCount) {
    pass.phase = Phase::kKeys;
    pass.ranges = {{std::max(keys.begin, pass.first_key), keys.end}};
  } else {
    pass.phase = Phase::kOrphans;
    for (const PartitionId id : pass.partitions) {
      for (crdt::ObjectId& object :
           DocumentsAwaitingParents(core_.Get(id).context().superseded())) {
        if (object.bucket == pass.bucket &&
            !DOVETAIL_MUTANT("index: a build skips documents without a root"))
          pass.orphans.push_back(std::move(object));
      }
    }
  }
}

absl::Status IndexBuilder::IndexOrphans() {
  constexpr int kOrphansPerStep = 16;  // they are not read ahead
  std::vector<crdt::ObjectId>& left = pass_->orphans;
  for (int i = 0; i < kOrphansPerStep && !left.empty(); ++i) {
    const crdt::ObjectId& object = left.back();
    DOVETAIL_RETURN_IF_ERROR(
        IndexDocument(core_.PartitionOf(object.bucket, object.key), object));
    left.pop_back();
  }
  if (!left.empty()) return absl::OkStatus();
  DOVETAIL_MARK("index: a build ends");
  Advance(std::nullopt);
  core_.output.notices.push_back(
      absl::StrCat("index build: shard ", core_.identity.shard,
                   " has indexed bucket ", crdt::Word(pass_->bucket)));
  pass_.reset();
  return absl::OkStatus();
}

absl::Status IndexBuilder::IndexDocument(PartitionId id,
                                         const crdt::ObjectId& object) {
  Partition& partition = core_.Get(id);
  absl::Status indexed = partition.rows().objects().IndexDocument(object);
  partition.Note(indexed);
  return indexed;
}

void IndexBuilder::Advance(const std::optional<std::string>& next) {
  for (const PartitionId id : pass_->partitions) {
    IndexesOf(core_.Get(id)).Advance(pass_->bucket, next);
    core_.touched.push_back(id);
  }
}

}  // namespace dovetail::replica
