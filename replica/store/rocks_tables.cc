#include "replica/store/rocks_tables.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/numbers.h"
#include "absl/strings/str_cat.h"
#include "replica/store/keys.h"
#include "replica/store/rocks_errors.h"
#include "rocksdb/convenience.h"
#include "rocksdb/options.h"

namespace dovetail::replica {
namespace {

using Tables = std::vector<rocksdb::LiveFileMetaData>;

Tables TablesOf(rocksdb::DB& db) {
  Tables tables;
  db.GetLiveFilesMetaData(&tables);
  return tables;
}

const rocksdb::LiveFileMetaData* Find(const Tables& tables, uint64_t number) {
  const auto found = std::find_if(
      tables.begin(), tables.end(),
      [number](const auto& table) { return table.file_number == number; });
  return found == tables.end() ? nullptr : &*found;
}

using Options = std::map<std::string, std::string>;

// Where level 0 is so full that writes would have to wait for compactions: they
// are held up as many tables later as they usually are, until the next start.
// Nothing where it is not.
Options BehindLevel0(rocksdb::DB& db, rocksdb::ColumnFamilyHandle* family) {
  const rocksdb::ColumnFamilyOptions usual;
  std::string text;
  int tables = 0;
  const bool known =
      db.GetProperty(family,
                     rocksdb::DB::Properties::kNumFilesAtLevelPrefix + "0",
                     &text) &&
      absl::SimpleAtoi(text, &tables);
  if (!known || tables < usual.level0_slowdown_writes_trigger) return {};
  return {{"level0_slowdown_writes_trigger",
           absl::StrCat(tables + usual.level0_slowdown_writes_trigger)},
          {"level0_stop_writes_trigger",
           absl::StrCat(tables + usual.level0_stop_writes_trigger)},
          // They count what is estimated of level 0, too.
          {"soft_pending_compaction_bytes_limit", "0"},
          {"hard_pending_compaction_bytes_limit", "0"}};
}

}  // namespace

uint64_t TableNumberIn(absl::string_view message) {
  uint64_t number = 0;
  constexpr absl::string_view kForeign = "Mismatch in unique ID on table file ";
  if (const size_t at = message.find(kForeign); at != absl::string_view::npos) {
    const absl::string_view rest = message.substr(at + kForeign.size());
    if (absl::SimpleAtoi(rest.substr(0, rest.find('.')), &number))
      return number;
  }
  // A table that is gone is looked for by the name of old versions, too, and
  // the error has only that.
  const size_t end = std::min(message.find(".sst"), message.find(".ldb"));
  if (end == absl::string_view::npos) return 0;
  size_t begin = end;
  while (begin > 0 && absl::ascii_isdigit(message[begin - 1])) --begin;
  return absl::SimpleAtoi(message.substr(begin, end - begin), &number) ? number
                                                                       : 0;
}

// --- Compactions -------------------------------------------------------------

void CompactionSwitch::Watch(rocksdb::DB& db, FamilyHandles families) {
  db_ = &db;
  families_.assign(families.begin(), families.end());
  for (rocksdb::ColumnFamilyHandle* const family : families_) {
    const Options options = BehindLevel0(db, family);
    if (options.empty()) continue;
    const rocksdb::Status set =
        db.SetOptions(family, {options.begin(), options.end()});
    if (!set.ok() && log_) {
      log_(absl::StrCat("writes may stall on compactions of column family ",
                        family->GetName(), ": ", set.ToString()));
    }
  }
}

void CompactionSwitch::Set(Family family, bool compacted) {
  const absl::MutexLock lock(&mutex_);
  wanted_[static_cast<size_t>(family)] = compacted;
  if (wanted_ != told_ && !stopping_ && !thread_.joinable()) {
    thread_ = std::thread([this] { Run(); });
  }
}

void CompactionSwitch::Stop() {
  std::thread thread;
  {
    const absl::MutexLock lock(&mutex_);
    stopping_ = true;
    thread.swap(thread_);
  }
  if (thread.joinable()) thread.join();
}

void CompactionSwitch::Run() {
  const auto has_work = [this]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mutex_) {
    return stopping_ || wanted_ != told_;
  };
  while (true) {
    size_t family = 0;
    bool compacted = false;
    {
      const absl::MutexLock lock(&mutex_, absl::Condition(&has_work));
      if (stopping_) return;
      while (wanted_[family] == told_[family]) ++family;
      compacted = wanted_[family];
      told_[family] = compacted;
    }
    Tell(family, compacted);
  }
}

void CompactionSwitch::Tell(size_t family, bool compacted) {
  rocksdb::ColumnFamilyHandle* const handle = families_[family];
  // Without compactions no write is held up for the lack of them.
  Options options = compacted ? BehindLevel0(*db_, handle) : Options();
  options["disable_auto_compactions"] = compacted ? "false" : "true";
  const rocksdb::Status set =
      db_->SetOptions(handle, {options.begin(), options.end()});
  if (!log_) return;
  log_(absl::StrCat("column family ", handle->GetName(),
                    compacted ? ": compaction resumed"
                              : ": compaction paused while one of its SST "
                                "files cannot be read; reads will slow down",
                    set.ok() ? "" : "; failed to apply this change: ",
                    set.ok() ? "" : set.ToString()));
}

// --- Tables ------------------------------------------------------------------

void TableWatch::Watch(rocksdb::DB& db, FamilyHandles families,
                       std::shared_ptr<StandIns> stand_ins) {
  compactions_.Watch(db, families);
  const absl::MutexLock lock(&mutex_);
  db_ = &db;
  families_.assign(families.begin(), families.end());
  stand_ins_ = std::move(stand_ins);
  if (stand_ins_ == nullptr) return;
  for (const rocksdb::Status& cause : stand_ins_->Causes()) Note(cause);
}

void TableWatch::Stop() {
  {
    const absl::MutexLock lock(&mutex_);
    db_ = nullptr;
  }
  compactions_.Stop();
}

void TableWatch::OnFailedRead(const rocksdb::Status& status) {
  if (!IsDamage(status)) return;
  const absl::MutexLock lock(&mutex_);
  Note(status);
}

bool TableWatch::OnFailedCompaction(const rocksdb::Status& status) {
  if (!IsDamage(status)) return false;
  const absl::MutexLock lock(&mutex_);
  // While the database is being opened: it is tried again, and noted then.
  if (db_ == nullptr) return TableNumberIn(status.ToString()) != 0;
  Damaged* const damaged = Note(status);
  if (damaged == nullptr) return false;
  damaged->blocks = true;
  compactions_.Set(damaged->table.family, false);
  return true;
}

void TableWatch::OnCompaction() {
  if (size() == 0) return;
  const absl::MutexLock lock(&mutex_);
  LookAgain();
}

TableWatch::Damaged* TableWatch::Note(const rocksdb::Status& status) {
  const uint64_t number = TableNumberIn(status.ToString());
  if (number == 0 || db_ == nullptr) return nullptr;
  const auto known = damaged_.find(number);
  if (known != damaged_.end()) return &known->second;
  const Tables tables = TablesOf(*db_);
  const rocksdb::LiveFileMetaData* const found = Find(tables, number);
  if (found == nullptr) return nullptr;
  const auto family = std::find_if(
      families_.begin(), families_.end(),
      [&](auto* one) { return one->GetName() == found->column_family_name; });
  if (family == families_.end()) return nullptr;
  Damaged& damaged = damaged_[number];
  damaged.table = {number, static_cast<Family>(family - families_.begin()),
                   found->smallestkey, found->largestkey};
  damaged.can_go = CanGo(damaged.table.family, *found);
  size_ = damaged_.size();
  Say(absl::StrCat(
      "SST file ", found->name, " in column family ", found->column_family_name,
      ", ", found->size, " bytes at level ", found->level,
      ", cannot be read and ",
      !damaged.can_go ? "cannot be dropped; replace the disk of this node: "
      : IsDerived(damaged.table)
          ? "will be dropped: "
          : "will be dropped once another owner of its data is up: ",
      status.ToString()));
  return &damaged;
}

bool TableWatch::CanGo(Family family,
                       const rocksdb::LiveFileMetaData& table) const {
  const DamagedTable keys{0, family, table.smallestkey, table.largestkey};
  return (family != Family::kMeta || IsDerived(keys) || HoldsOnlyFolds(keys)) &&
         (table.level > 0 ||
          (stand_ins_ != nullptr && stand_ins_->Has(table.file_number)));
}

rocksdb::Status TableWatch::TakeOut(const DamagedTable& table) {
  const Tables tables = TablesOf(*db_);
  const rocksdb::LiveFileMetaData* const found = Find(tables, table.number);
  if (found != nullptr && found->level == 0) {
    // With its range would go all of the lower levels.
    if (stand_ins_ != nullptr && stand_ins_->Empty(table.number)) {
      damaged_.erase(table.number);
    }
    return rocksdb::Status::OK();
  }
  const rocksdb::Slice first(table.first);
  const rocksdb::Slice last(table.last);
  const rocksdb::RangePtr range(&first, &last);
  return rocksdb::DeleteFilesInRanges(
      db_, families_[static_cast<size_t>(table.family)], &range, 1,
      /*include_end=*/true);
}

void TableWatch::LookAgain() {
  if (db_ == nullptr) return;
  const Tables tables = TablesOf(*db_);
  std::array<bool, kFamilyCount> compacted;
  compacted.fill(true);
  for (auto entry = damaged_.begin(); entry != damaged_.end();) {
    const rocksdb::LiveFileMetaData* const found = Find(tables, entry->first);
    if (found == nullptr) {
      entry = damaged_.erase(entry);
      continue;
    }
    Damaged& damaged = entry->second;
    const Family family = damaged.table.family;
    damaged.can_go = CanGo(family, *found);
    if (damaged.blocks) compacted[static_cast<size_t>(family)] = false;
    ++entry;
  }
  size_ = damaged_.size();
  for (size_t i = 0; i < kFamilyCount; ++i) {
    compactions_.Set(static_cast<Family>(i), compacted[i]);
  }
}

std::vector<DamagedTable> TableWatch::List() const {
  std::vector<DamagedTable> tables;
  if (size() == 0) return tables;
  const absl::MutexLock lock(&mutex_);
  for (const auto& [number, damaged] : damaged_) {
    if (damaged.can_go) tables.push_back(damaged.table);
  }
  return tables;
}

absl::Status TableWatch::GiveUp(uint64_t table, uint32_t shard,
                                uint32_t shards) {
  const absl::MutexLock lock(&mutex_);
  const auto found = damaged_.find(table);
  if (found == damaged_.end() || !found->second.can_go) return absl::OkStatus();
  found->second.agreed.insert(shard);
  if (found->second.agreed.size() < shards) return absl::OkStatus();
  const DamagedTable gone = found->second.table;
  const rocksdb::Status deleted = TakeOut(gone);
  if (!deleted.ok()) {
    return absl::UnavailableError(
        absl::StrCat("cannot drop SST file ", table, ": ", deleted.ToString()));
  }
  LookAgain();
  if (damaged_.contains(table)) {
    return absl::UnavailableError(
        absl::StrCat("SST file ", table, " is being compacted"));
  }
  Say(absl::StrCat("SST file ", table, " was dropped; its data will be ",
                   IsDerived(gone) ? "rebuilt from this node's rows"
                                   : "restored from other owners"));
  ++given_up_;
  return absl::OkStatus();
}

}  // namespace dovetail::replica
