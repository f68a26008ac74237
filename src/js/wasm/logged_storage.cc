#include "src/js/wasm/logged_storage.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::js {
namespace {

constexpr uint8_t kRecordVersion = 1;
constexpr uint8_t kHasValue = 0x80;
constexpr uint64_t kCompactedLogBytesMin = 1 << 20;
// What a record costs in IndexedDB beside its bytes, even an empty one.
constexpr uint64_t kRecordOverheadBytes = 128;
constexpr size_t kSnapshotPartBytes = 1 << 20;

}  // namespace

void LoggedStorage::Apply(size_t family, absl::string_view key,
                          std::optional<absl::string_view> value) {
  Rows& rows = rows_[family];
  auto row = rows.lower_bound(key);
  if (row != rows.end() && row->first == key) {
    bytes_ -= key.size() + row->second.size();
    row = rows.erase(row);
  }
  if (!value) return;
  bytes_ += key.size() + value->size();
  rows.emplace_hint(row, key, *value);
}

void LoggedStorage::Log(size_t family, absl::string_view key,
                        std::optional<absl::string_view> value) {
  crdt::Writer out(&record_);
  if (record_.empty()) out.Byte(kRecordVersion);
  out.Byte(static_cast<uint8_t>(family | (value ? kHasValue : 0)));
  out.Bytes(key);
  if (value) out.Bytes(*value);
}

absl::Status LoggedStorage::Replay(absl::string_view record) {
  log_bytes_ += kRecordOverheadBytes + record.size();
  if (record.empty()) return absl::OkStatus();
  crdt::Reader in(record);
  if (in.Byte() > kRecordVersion) {
    return absl::FailedPreconditionError(
        "a newer version of Dovetail has written this edge; reload or upgrade "
        "the application");
  }
  while (in.ok() && in.remaining() > 0) {
    const uint8_t head = in.Byte();
    const size_t family = head & ~kHasValue;
    const absl::string_view key = in.Bytes(record.size());
    std::optional<absl::string_view> value;
    if ((head & kHasValue) != 0) value = in.Bytes(record.size());
    if (family >= rows_.size()) in.Fail("unknown family");
    if (in.ok()) Apply(family, key, value);
  }
  if (in.ok()) return absl::OkStatus();
  return absl::DataLossError(
      absl::StrCat("a record of the edge is corrupt: ", in.status().message()));
}

bool LoggedStorage::LogSomeRows() {
  const size_t limit = record_.size() + kSnapshotPartBytes;
  auto& [family, key] = *snapshot_at_;
  for (; family < rows_.size(); ++family, key.clear()) {
    const Rows& rows = rows_[family];
    for (auto row = rows.lower_bound(key); row != rows.end(); ++row) {
      if (record_.size() >= limit) {
        key = row->first;
        return false;
      }
      Log(family, row->first, row->second);
    }
  }
  return true;
}

bool LoggedStorage::EndTurn(Output& output) {
  if (room_ == Room::kNone) return false;
  const bool has_room = room_ == Room::kEnough;
  if (has_room && !snapshot_at_ &&
      log_bytes_ > 2 * bytes_ + kCompactedLogBytesMin) {
    output.Add(Event::kSnapshotBegins);
    snapshot_at_.emplace();
    log_bytes_ = 0;
  }
  const bool ends_snapshot = has_room && snapshot_at_ && LogSomeRows();
  has_unsynced_ |= !record_.empty();
  const bool syncs =
      (std::exchange(wants_sync_, false) || ends_snapshot) && has_unsynced_;
  if (syncs || !record_.empty()) {
    crdt::Writer out = output.Add(Event::kCommit);
    out.Byte(syncs ? 1 : 0);
    out.Bytes(record_);
    log_bytes_ += kRecordOverheadBytes + std::exchange(record_, {}).size();
    has_unsynced_ = !syncs;
  }
  if (ends_snapshot) {
    output.Add(Event::kSnapshotEnds);
    snapshot_at_.reset();
  }
  return has_room && snapshot_at_;
}

absl::StatusOr<std::optional<std::string>> LoggedStorage::Get(
    replica::Family family, absl::string_view key) {
  const Rows& rows = rows_[static_cast<size_t>(family)];
  const auto row = rows.find(key);
  if (row == rows.end()) return std::nullopt;
  return row->second;
}

absl::Status LoggedStorage::Scan(replica::Family family,
                                 absl::string_view begin, absl::string_view end,
                                 replica::ScanVisitor visit) {
  const Rows& rows = rows_[static_cast<size_t>(family)];
  for (auto row = rows.lower_bound(begin);
       row != rows.end() && (end.empty() || row->first < end); ++row) {
    if (!visit(row->first, row->second)) break;
  }
  return absl::OkStatus();
}

absl::Status LoggedStorage::CheckSpace(replica::SpaceUse use) {
  const bool removes = use == replica::SpaceUse::kRemoval;
  if (room_ == Room::kNone || (room_ == Room::kForRemovals && !removes))
    return absl::ResourceExhaustedError("the edge's storage is full");
  if (removes || bytes_ < bytes_max_) return absl::OkStatus();
  return absl::ResourceExhaustedError(absl::StrCat(
      "the edge holds ", bytes_, " bytes; the limit is ", bytes_max_,
      " (bytesMax). Sync, and then unsubscribe or evict"));
}

bool LoggedStorage::Grows(const replica::WriteBatch& batch) const {
  std::map<std::pair<size_t, absl::string_view>, size_t> sizes;
  for (const auto& [family, key, value] : batch.entries())
    sizes[{static_cast<size_t>(family), key}] =
        value ? key.size() + value->size() : 0;
  uint64_t added = 0;
  uint64_t removed = 0;
  for (const auto& [place, size] : sizes) {
    const Rows& rows = rows_[place.first];
    added += size;
    if (const auto row = rows.find(place.second); row != rows.end())
      removed += row->first.size() + row->second.size();
  }
  return added > removed;
}

absl::Status LoggedStorage::Commit(const replica::WriteBatch& batch,
                                   replica::CommitMode mode) {
  const auto is_delete = [](const auto& entry) { return !entry.value; };
  // Deletes end uploads and evictions, which is how an edge frees space.
  if (!std::ranges::all_of(batch.entries(), is_delete)) {
    // A download may remove more than it adds.
    const bool shrinks =
        room_ == Room::kEnough && bytes_ >= bytes_max_ && !Grows(batch);
    if (!shrinks) DOVETAIL_RETURN_IF_ERROR(CheckSpace(batch.space_use()));
  }
  for (const auto& [family, key, value] : batch.entries()) {
    Apply(static_cast<size_t>(family), key, value);
    Log(static_cast<size_t>(family), key, value);
  }
  return mode == replica::CommitMode::kSynced ? Sync() : absl::OkStatus();
}

absl::Status LoggedStorage::Sync() {
  wants_sync_ = true;
  return absl::OkStatus();
}

absl::Status LoggedStorage::Checkpoint(const std::string& /*directory*/) {
  return absl::UnimplementedError("an edge in memory has no checkpoints");
}

}  // namespace dovetail::js
