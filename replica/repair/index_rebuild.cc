#include "replica/repair/index_rebuild.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "crdt/codec.h"

namespace dovetail::replica {

absl::Status IndexRebuild::Open() {
  for (const auto& partition : core_.partitions) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const std::optional<std::string> saved,
        core_.storage.Get(Family::kMeta, LostIndexKey(partition->id())));
    if (!saved) continue;
    crdt::Reader in(*saved);
    in.ExpectVersion();
    for (const KeyRange& range : KeyRanges::ReadFrom(in).All())
      lost_.Insert(range);
    if (!in.Finish().ok() || lost_.empty())
      lost_.Insert({"", ""});  // all of it
    partition->SetIndexLost(true);
  }
  return absl::OkStatus();
}

void IndexRebuild::OnDamaged(const DamagedTable& table) {
  lost_.Insert({table.first, table.last + '\0'});
  awaited_.insert(table.number);
  std::string value;
  crdt::Writer out(&value);
  out.Byte(crdt::kCodecVersion);
  lost_.AppendTo(out);
  for (const auto& partition : core_.partitions) {
    partition->SetIndexLost(true);
    core_.touched.push_back(partition->id());
    core_.rows.PutOther(Family::kMeta, LostIndexKey(partition->id()), value);
  }
  StartOver();
}

void IndexRebuild::StartOver() {
  ++attempt_;
  partition_ = 0;
  next_row_.clear();
  next_slice_ = absl::InfiniteDuration();
}

void IndexRebuild::OnTurnFailed(const FailedTurn& /*why*/) { StartOver(); }

void IndexRebuild::Round(Now now) {
  if (!lost_.empty() && awaited_.empty() && !reading_ &&
      next_slice_ == absl::InfiniteDuration()) {
    next_slice_ = now.steady;
  }
}

void IndexRebuild::OnTimers(Now now) {
  if (now.steady < next_slice_) return;
  next_slice_ = absl::InfiniteDuration();
  const auto& partitions = core_.partitions;
  for (; partition_ < partitions.size() && partitions[partition_]->empty();
       ++partition_)
    next_row_.clear();
  if (partition_ == partitions.size()) return Finish();
  Partition& partition = *partitions[partition_];
  KeyRange rows = partition.rows().RowRange();
  rows.begin = std::max(rows.begin, next_row_);
  reading_ = true;
  core_.ReadInBackground(
      [rows, count = core_.options.look_rows_per_turn, lost = lost_](
          Storage& storage) { return Read(storage, rows, count, lost); },
      [this, &partition, attempt = attempt_](const auto& slice, Now then) {
        reading_ = false;
        if (attempt != attempt_) return;
        const absl::Status written = Write(partition, slice);
        partition.Note(written);
        // In a later turn, so that it finishes only after this one has
        // committed.
        next_slice_ =
            then.steady + (written.ok() ? core_.options.look_again_after
                                        : core_.options.sync_period_min);
      });
}

absl::StatusOr<IndexRebuild::Slice> IndexRebuild::Read(Storage& storage,
                                                       const KeyRange& rows,
                                                       uint64_t count,
                                                       const KeyRanges& lost) {
  Slice slice;
  const auto collect = [&](absl::string_view key, absl::string_view) {
    if (count-- == 0) {
      slice.next = std::string(key);
      return false;
    }
    auto row = ParseRowKey(key);
    if (row.ok() && row->header && lost.Contains(IndexKey(row->object)))
      slice.objects.push_back(std::move(row->object));
    return true;
  };
  DOVETAIL_RETURN_IF_ERROR(
      storage.View(ReadMode::kBackground)
          ->Scan(Family::kRows, rows.begin, rows.end, collect));
  return slice;
}

absl::Status IndexRebuild::Write(Partition& partition,
                                 const absl::StatusOr<Slice>& slice) {
  DOVETAIL_RETURN_IF_ERROR(slice.status());
  for (const crdt::ObjectId& object : slice->objects) {
    // It may have changed since it was read.
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring now,
                              partition.rows().objects().ExpiryOf(object));
    if (now.visible == 0) continue;
    core_.rows.PutOther(Family::kIndex, IndexKey(object),
                        IndexValue(now.expires_ms));
  }
  next_row_ = slice->next;
  if (next_row_.empty() && ++partition_ % 16 == 0) {
    core_.output.notices.push_back(absl::StrCat(
        "index rebuild: shard ", core_.identity.shard, " has done ", partition_,
        " of ", core_.partitions.size(), " partitions"));
  }
  return absl::OkStatus();
}

void IndexRebuild::Finish() {
  lost_ = {};
  core_.output.notices.push_back(
      absl::StrCat("index rebuild: shard ", core_.identity.shard, " is done"));
  for (const auto& partition : core_.partitions) {
    partition->SetIndexLost(false);
    core_.touched.push_back(partition->id());
    core_.rows.DeleteOther(Family::kMeta, LostIndexKey(partition->id()));
  }
}

}  // namespace dovetail::replica
