#include "replica/store/row_store.h"

#include <algorithm>
#include <bit>

#include "absl/strings/match.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

// Only the key of a header ends with a zero, and before that is the type
// (keys.h). No type is 0: there the cache notes which ones are absent.
char& TypeIn(std::string& header_key) { return header_key.end()[-2]; }

}  // namespace

// A move touches three other rows, none of them in the processor's cache. One
// that is in the front quarter is in no danger, and stays where it is.
void RowCache::Use(Rows::iterator row) {
  if (moves_ - row->moved < by_key_.size() / 4) return;
  row->moved = ++moves_;
  rows_.splice(rows_.begin(), rows_, row);
}

const std::string* RowCache::Find(absl::string_view key) {
  auto it = by_key_.find(key);
  if (it == by_key_.end()) return nullptr;
  const char* const value = it->second->value.data();
  __builtin_prefetch(value);
  __builtin_prefetch(value + it->second->value.size());
  Use(it->second);
  return &it->second->value;
}

const std::string* RowCache::Peek(absl::string_view key) const {
  const auto it = by_key_.find(key);
  return it == by_key_.end() ? nullptr : &it->second->value;
}

size_t RowCache::Put(absl::string_view key, absl::string_view value) {
  const size_t cost = key.size() + value.size() + kRowOverhead;
  if (cost > bytes_max_ / 8) {  // one giant row must not empty the cache
    DOVETAIL_MARK("cache: a row too large for it");
    return Erase(key);
  }
  size_t replaced = 0;
  bool is_new = false;
  const auto it = by_key_.lazy_emplace(key, [&](const auto& construct) {
    rows_.push_front({++moves_, std::string(value), {key.begin(), key.end()}});
    construct(rows_.front().key_view(), rows_.begin());
    bytes_ += cost;
    is_new = true;
  });
  if (!is_new) {
    Use(it->second);
    std::string& row = it->second->value;
    bytes_ += value.size();
    replaced = row.size();
    bytes_ -= replaced;
    row.assign(value.data(), value.size());
  }
  while (
      bytes_ > bytes_max_ ||
      (!rows_.empty() && DOVETAIL_BUGGIFY("cache: a row is evicted early"))) {
    DOVETAIL_MARK("cache: a row is evicted");
    const Row& old = rows_.back();
    bytes_ -= old.key.size() + old.value.size() + kRowOverhead;
    by_key_.erase(old.key_view());
    rows_.pop_back();
  }
  return replaced;
}

void RowCache::Clear() {
  by_key_.clear();
  rows_.clear();
  bytes_ = 0;
}

size_t RowCache::Erase(absl::string_view key) {
  auto it = by_key_.find(key);
  if (it == by_key_.end()) return 0;
  const Rows::iterator row = it->second;
  const size_t erased = row->value.size();
  bytes_ -= row->key.size() + erased + kRowOverhead;
  by_key_.erase(it);
  rows_.erase(row);
  return erased;
}

RowStore::RowStore(Storage& storage, size_t cache_bytes)
    : RowStore(storage, Family::kRows, cache_bytes) {
  derived_.reset(new RowStore(storage, Family::kMeta, cache_bytes / 4));
}

absl::StatusOr<const std::string*> RowStore::Get(absl::string_view key) {
  if (auto it = turn_.find(key); it != turn_.end()) {
    return it->second.value ? &*it->second.value : nullptr;
  }
  if (const std::string* row = cache_.Find(key);
      row != nullptr && !DOVETAIL_BUGGIFY("cache: a row is read again")) {
    ++hits_;
    return row;
  }
  if (absent_at_ == changes_ && absent_ == key) return nullptr;
  const std::optional<Note> note = NoteOf(key);
  if (note && note->lacks_header()) return nullptr;
  ++misses_;
  absl::StatusOr<std::optional<std::string>> row = storage_.Get(family_, key);
  DOVETAIL_MARK_IF("rows: one cannot be read", !row.ok());
  if (!row.ok() && DOVETAIL_MUTANT("rows: what cannot be read is not there")) {
    return nullptr;
  }
  if (!row.ok()) return row.status();
  if (!*row) {
    absent_.assign(key.data(), key.size());
    absent_at_ = changes_;
    if (note) NoteAbsent(note->key, note->absent | note->header_type);
    return nullptr;
  }
  scratch_ = **std::move(row);
  cache_.Put(key, scratch_);
  return &scratch_;
}

const std::string* RowStore::InMemory(absl::string_view key) {
  if (auto it = turn_.find(key); it != turn_.end()) {
    return it->second.value ? &*it->second.value : nullptr;
  }
  const std::string* const row = cache_.Find(key);
  if (row != nullptr) ++hits_;
  return row;
}

absl::StatusOr<crdt::TypeBits> RowStore::TypesBeside(std::string header_key,
                                                     crdt::TypeBits types) {
  TypeIn(header_key) = 0;
  if (const std::string* note = cache_.Find(header_key)) {
    return types & ~ReadBigEndian(*note);
  }
  std::vector<std::string> unknown;
  unknown.reserve(static_cast<size_t>(std::popcount(types)));
  for (const crdt::Type type : crdt::kAllTypes) {
    if ((types & crdt::BitOf(type)) == 0) continue;
    TypeIn(header_key) = static_cast<char>(type);
    // What this turn has deleted is back if the turn fails.
    if (!turn_.contains(header_key) && !cache_.Contains(header_key))
      unknown.push_back(header_key);
  }
  misses_ += unknown.size();
  DOVETAIL_ASSIGN_OR_RETURN(const Storage::Values rows,
                            storage_.MultiGet(family_, unknown));
  crdt::TypeBits absent = 0;
  for (size_t i = 0; i < rows.size(); ++i) {
    if (rows[i]) {
      cache_.Put(unknown[i], *rows[i]);
    } else {
      absent |= crdt::BitOf(static_cast<crdt::Type>(TypeIn(unknown[i])));
    }
  }
  TypeIn(header_key) = 0;
  NoteAbsent(header_key, absent);
  return types & ~absent;
}

void RowStore::NoteAbsent(absl::string_view note_key, crdt::TypeBits absent) {
  std::string note;
  AppendBigEndian(note, absent, sizeof(absent));
  cache_.Put(note_key, note);
  notes_absence_ = true;
}

std::optional<RowStore::Note> RowStore::NoteOf(absl::string_view key) const {
  if (!notes_absence_ || key.size() < kRowKeyBytesMin || key.back() != 0) {
    return std::nullopt;
  }
  std::string note_key(key);
  const std::optional<crdt::Type> type = crdt::TypeFromByte(
      static_cast<uint8_t>(std::exchange(TypeIn(note_key), 0)));
  const std::string* const note = cache_.Peek(note_key);
  if (!type || note == nullptr) return std::nullopt;
  return Note{std::move(note_key),
              static_cast<crdt::TypeBits>(ReadBigEndian(*note)),
              crdt::BitOf(*type)};
}

bool RowStore::IsCachedAbsent(absl::string_view key) const {
  const std::optional<Note> note = NoteOf(key);
  return note && note->lacks_header();
}

void RowStore::CopyAbsences(const RowStore& dry_run) {
  if (!dry_run.notes_absence_) return;
  dry_run.cache_.ForEach([this](absl::string_view key, absl::string_view note) {
    if (!absl::EndsWith(key, absl::string_view("\0\0", 2))) return;
    // The dry run has not seen what this turn writes.
    const auto written = turn_.lower_bound(key);
    if (written != turn_.end() &&
        absl::StartsWith(written->first, key.substr(0, key.size() - 2)))
      return;
    NoteAbsent(key, static_cast<crdt::TypeBits>(ReadBigEndian(note)));
  });
}

// Before the commit, and whatever becomes of that: to know less does no harm.
void RowStore::ForgetAbsence(absl::string_view key) {
  const std::optional<Note> note = NoteOf(key);
  if (note && note->lacks_header())
    NoteAbsent(note->key, note->absent ^ note->header_type);
}

void RowStore::Put(absl::string_view key, std::string value) {
  ForgetAbsence(key);
  Write(key, {std::move(value)});
}

void RowStore::PutCold(absl::string_view key, std::string value) {
  ForgetAbsence(key);
  Write(key, {std::move(value), /*cold=*/true});
}

void RowStore::Delete(absl::string_view key) { Write(key, {}); }

void RowStore::Write(absl::string_view key, Written&& written) {
  ++changes_;
  auto [it, inserted] = turn_.try_emplace(std::string(key));
  Undo& undo = undo_.emplace_back();
  undo.row = it;
  if (!inserted) undo.before = std::move(it->second);
  it->second = std::move(written);
}

absl::Status RowStore::Scan(
    absl::string_view begin, absl::string_view end,
    absl::FunctionRef<bool(absl::string_view, absl::string_view)> visit,
    ReadMode mode) {
  const std::unique_ptr<Storage> view =
      mode == ReadMode::kNormal ? nullptr : storage_.View(mode);
  Storage& storage = view != nullptr ? *view : storage_;
  auto written = turn_.lower_bound(begin);
  const auto written_end = end.empty() ? turn_.end() : turn_.lower_bound(end);
  bool go_on = true;
  // Rows of the turn that come before `limit` (all of them if nullopt).
  auto visit_written = [&](std::optional<absl::string_view> limit) {
    while (go_on && written != written_end &&
           (!limit || written->first < *limit)) {
      if (written->second.value)
        go_on = visit(written->first, *written->second.value);
      ++written;
    }
  };
  DOVETAIL_RETURN_IF_ERROR(storage.Scan(
      family_, begin, end, [&](absl::string_view key, absl::string_view value) {
        visit_written(key);
        if (go_on && written != written_end && written->first == key) {
          DOVETAIL_MARK("rows: a scan meets a row of its turn");
          if (written->second.value) go_on = visit(key, *written->second.value);
          ++written;
        } else if (go_on) {
          go_on = visit(key, value);
        }
        return go_on;
      }));
  visit_written(std::nullopt);
  return absl::OkStatus();
}

bool RowStore::PutsOther(Family family, absl::string_view key) const {
  const auto& entries = other_.entries();
  return std::any_of(entries.begin(), entries.end(), [&](const auto& entry) {
    return entry.family == family && entry.key == key && entry.value;
  });
}

void RowStore::Mark() {
  undo_.clear();
  derived_->undo_.clear();
  other_mark_ = other_.size();
}

void RowStore::RollBack() {
  UndoTurn();
  derived_->UndoTurn();
  DOVETAIL_CHECK(other_.size() >= other_mark_);
  other_.Truncate(other_mark_);
}

void RowStore::UndoTurn() {
  ++changes_;
  for (auto undo = undo_.rbegin(); undo != undo_.rend(); ++undo) {
    if (undo->before) {
      DOVETAIL_MARK("rows: rolled back to what the turn wrote before");
      undo->row->second = *std::move(undo->before);
    } else {
      turn_.erase(undo->row);
    }
  }
  undo_.clear();
}

absl::Status RowStore::Commit(CommitMode mode) {
  const size_t derived_first = other_.size();
  derived_->MoveTurnTo(other_);
  const size_t rows_first = other_.size();
  MoveTurnTo(other_);
  const absl::Status status = storage_.Commit(other_, mode);
  DOVETAIL_MARK_IF("rows: a commit failed", !status.ok());
  const auto written = absl::MakeConstSpan(other_.entries());
  derived_->EndTurn(written.first(rows_first).subspan(derived_first),
                    status.ok());
  EndTurn(written.subspan(rows_first), status.ok());
  other_.Clear();
  other_mark_ = 0;
  return status;
}

absl::Status RowStore::Commit(CommitMode mode, SpaceUse use) {
  const SpaceUse usual = other_.space_use();
  other_.set_space_use(use);
  absl::Status status = Commit(mode);
  other_.set_space_use(usual);
  return status;
}

void RowStore::MoveTurnTo(WriteBatch& batch) {
  undo_.clear();
  cold_.clear();
  while (!turn_.empty()) {
    auto row = turn_.extract(turn_.begin());
    cold_.push_back(keeps_cache_ || row.mapped().cold);
    batch.Add({family_, std::move(row.key()), std::move(row.mapped().value)});
  }
}

void RowStore::EndTurn(absl::Span<const WriteBatch::Entry> rows,
                       bool committed) {
  ++changes_;
  // A row is read before it is changed, so the cache mostly has its old size.
  int64_t growth = 0;
  for (size_t i = 0; i < rows.size(); ++i) {
    const WriteBatch::Entry& row = rows[i];
    if (i + 2 < rows.size()) cache_.Prefetch(rows[i + 2].key);
    // A failed batch may or may not be on disk: forget what was cached too.
    const bool keep =
        committed || DOVETAIL_MUTANT("cache: keeps a failed write");
    if (keep && row.value && (!cold_[i] || cache_.Contains(row.key)) &&
        !DOVETAIL_BUGGIFY("cache: keeps no write")) {
      growth -= static_cast<int64_t>(cache_.Put(row.key, *row.value));
    } else {
      growth -= static_cast<int64_t>(cache_.Erase(row.key));
    }
    if (row.value) growth += std::ssize(*row.value);
  }
  if (growth != 0 && committed && family_ == Family::kRows)
    storage_.NoteGrowth(growth);
  keeps_cache_ = false;
}

}  // namespace dovetail::replica
