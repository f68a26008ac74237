#include "replica/repair/index_rebuild.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "crdt/codec.h"

namespace dovetail::replica {
namespace {

// The shard reports a header that cannot be decoded.
bool MayExpire(const crdt::ObjectId& object, absl::string_view header_row) {
  const absl::StatusOr<ObjectHeader> header = DecodeHeader(object, header_row);
  return !header.ok() || header->due_ms() > 0;
}

}  // namespace

absl::Status IndexRebuild::Open() {
  for (const auto& partition : core_.partitions)
    DOVETAIL_RETURN_IF_ERROR(Load(*partition));
  return absl::OkStatus();
}

absl::Status IndexRebuild::Load(Partition& partition) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::optional<std::string> floor,
      core_.storage.Get(Family::kMeta, OrderFloorKey(partition.id())));
  if (floor)
    partition.rows().objects().set_order_floor(
        ReadBigEndian(floor->substr(0, 8)));
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::optional<std::string> saved,
      core_.storage.Get(Family::kMeta, LostIndexKey(partition.id())));
  if (!saved) return absl::OkStatus();
  Pass& pass = passes_[partition.id()];
  crdt::Reader in(*saved);
  in.ExpectVersion();
  pass.index = KeyRanges::ReadFrom(in);
  if (in.remaining() > 0) {  // since format version 8
    pass.expiry = in.Byte() != 0;
    pass.next_row = std::string(in.Bytes(kRowKeyBytesMax));
  }
  if (!in.Finish().ok()) {  // rebuild everything
    pass = {};
    pass.index.Insert({"", ""});
    pass.expiry = true;
  }
  pass.committed_row = pass.next_row;
  partition.SetIndexLost(!pass.index.empty());
  partition.SetExpiryLost(pass.expiry);
  return absl::OkStatus();
}

void IndexRebuild::Save(Partition& partition, const Pass& pass) {
  std::string value;
  crdt::Writer out(&value);
  out.Byte(crdt::kCodecVersion);
  pass.index.AppendTo(out);
  out.Byte(pass.expiry ? 1 : 0);
  out.Bytes(pass.next_row);
  core_.rows.PutOther(Family::kMeta, LostIndexKey(partition.id()),
                      std::move(value));
  partition.SetIndexLost(!pass.index.empty());
  partition.SetExpiryLost(pass.expiry);
  core_.touched.push_back(partition.id());
}

void IndexRebuild::InvalidateOrders(Partition& partition) {
  constexpr uint64_t kMoreThanAnyTreeUses = uint64_t{1} << 40;
  ObjectRows& objects = partition.rows().objects();
  objects.set_order_floor(objects.order_floor() + kMoreThanAnyTreeUses);
  std::string value;
  // The stored floor anticipates each pending drop, whose own invalidation a
  // crash or a failed commit could lose.
  AppendBigEndian(
      value, objects.order_floor() + awaited_.size() * kMoreThanAnyTreeUses, 8);
  core_.rows.PutOther(Family::kMeta, OrderFloorKey(partition.id()),
                      std::move(value));
}

void IndexRebuild::OnDamaged(const DamagedTable& table) {
  awaited_.insert(table.number);
  CancelSlice();
  for (const auto& partition : core_.partitions) {
    const PartitionId id = partition->id();
    if (table.family == Family::kIndex) {
      passes_[id].index.Insert({table.first, table.last + '\0'});
      partition->rows().objects().indexes().Restart(
          {table.first, table.last + '\0'});
    } else if (table.first.starts_with(ExpiryPrefix(id))) {
      passes_[id].expiry = true;
    } else {
      if (table.first.starts_with(OrderPrefix(id)))
        InvalidateOrders(*partition);
      continue;
    }
    Pass& pass = passes_[id];
    pass.next_row = pass.committed_row = "";
    pass.at_end = false;
    Save(*partition, pass);
  }
}

void IndexRebuild::OnDropped(const DamagedTable& table) {
  awaited_.erase(table.number);
  if (table.family != Family::kMeta) return;
  for (const auto& partition : core_.partitions) {
    // Again, because newer tables within its range are dropped with it.
    if (table.first.starts_with(OrderPrefix(partition->id())))
      InvalidateOrders(*partition);
    if (!table.first.starts_with(PiecesPrefix(partition->id()))) continue;
    partition->rows().pieces().OnTableDropped();
    core_.touched.push_back(partition->id());
  }
}

void IndexRebuild::CancelSlice() {
  ++attempt_;
  next_slice_ = absl::InfiniteDuration();
}

void IndexRebuild::OnTurnFailed(const FailedTurn& /*why*/) {
  CancelSlice();
  for (auto& [id, pass] : passes_) {
    pass.next_row = pass.committed_row;
    pass.at_end = false;
  }
}

void IndexRebuild::Round(Now now) {
  if (!passes_.empty() && awaited_.empty() && !reading_ &&
      next_slice_ == absl::InfiniteDuration()) {
    next_slice_ = now.steady;
  }
}

void IndexRebuild::OnTimers(Now now) {
  if (now.steady < next_slice_) return;
  next_slice_ = absl::InfiniteDuration();
  while (!passes_.empty()) {
    const auto& [id, pass] = *passes_.begin();
    if (!pass.at_end && !core_.Get(id).empty()) break;
    Finish(core_.Get(id));
  }
  if (passes_.empty()) return;
  Partition& partition = core_.Get(passes_.begin()->first);
  Pass& pass = passes_.begin()->second;
  pass.committed_row = pass.next_row;
  KeyRange rows = partition.rows().RowRange();
  rows.begin = std::max(rows.begin, pass.next_row);
  reading_ = true;
  core_.ReadInBackground(
      [rows, count = core_.options.look_rows_per_turn, pass](Storage& storage) {
        return Read(storage, rows, count, pass);
      },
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
                                                       const Pass& pass) {
  Slice slice;
  const auto collect = [&](absl::string_view key, absl::string_view value) {
    if (count-- == 0) {
      slice.next = std::string(key);
      return false;
    }
    auto row = ParseRowKey(key);
    if (row.ok() && row->header &&
        (pass.index.Contains(IndexKey(row->object)) ||
         (pass.expiry && MayExpire(row->object, value))))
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
  Pass& pass = passes_.at(partition.id());
  for (const crdt::ObjectId& object : slice->objects) {
    // It may have changed since it was read.
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring now,
                              partition.rows().objects().ExpiryOf(object));
    if (pass.expiry && now.due_ms() > 0) {
      partition.rows().objects().PutExpiryEntry(partition.id(), now.due_ms(),
                                                object);
    }
    if (now.visible == 0 || !pass.index.Contains(IndexKey(object))) continue;
    core_.rows.PutOther(Family::kIndex, IndexKey(object),
                        IndexValue(now.expires_ms()));
  }
  pass.at_end = slice->next.empty();
  if (!pass.at_end) pass.next_row = slice->next;
  Save(partition, pass);
  return absl::OkStatus();
}

void IndexRebuild::Finish(Partition& partition) {
  passes_.erase(partition.id());
  partition.SetIndexLost(false);
  partition.SetExpiryLost(false);
  core_.touched.push_back(partition.id());
  core_.rows.DeleteOther(Family::kMeta, LostIndexKey(partition.id()));
  if (partition.empty() && !passes_.empty()) return;
  core_.output.notices.push_back(absl::StrCat(
      "index rebuild: shard ", core_.identity.shard,
      passes_.empty()
          ? " is done"
          : absl::StrCat(" has ", passes_.size(), " partitions left")));
}

}  // namespace dovetail::replica
