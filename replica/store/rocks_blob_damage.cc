#include "replica/store/rocks_blob_damage.h"

#include <memory>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "replica/store/rocks_errors.h"
#include "replica/store/rocks_tables.h"

namespace dovetail::replica {
namespace {

constexpr int kSingleReportsMax = 8;
constexpr size_t kReportsMax = 64;
constexpr size_t kReportKeyBytesMax = 8 << 20;
// Each is read again on the thread of a shard.
constexpr size_t kKeysPerGiveUp = 256;

rocksdb::ReadOptions WithoutFillingCache() {
  rocksdb::ReadOptions options;
  options.fill_cache = false;
  return options;
}

}  // namespace

bool IsBlobDamage(const rocksdb::Status& status) {
  if (!IsDamage(status)) return false;
  const std::string text = absl::AsciiStrToLower(status.ToString());
  return TableNumberIn(status.ToString()) == 0 &&
         (absl::StrContains(text, "blob") ||
          absl::StrContains(text, "column family id mismatch"));
}

std::string FailedKey(rocksdb::Iterator& it) {
  std::string key;
  const rocksdb::Status found =
      it.GetProperty("rocksdb.iterator.internal-key", &key);
  DOVETAIL_CHECK(found.ok());
  return key;
}

void DamagedBlobs::OnUnreadable(Family family, const std::string& key,
                                const rocksdb::Status& why) {
  const std::lock_guard lock(mutex_);
  if (reports_.size() >= kReportsMax) return;  // it will be read again
  for (const auto& [number, report] : reports_) {
    if (report.family == family && report.keys.contains(key)) return;
  }
  if (single_reports_ >= kSingleReportsMax) {
    search_.TryStart([this, family] { Search(family); });
    return;
  }
  ++single_reports_;
  reports_[next_number_++] = {family, {key}};
  // A node that finds this in its log at a start exits, and says what to do.
  database_.Log(
      std::string(family == Family::kLog
                      ? "an entry of the delta log cannot be read: "
                      : "a value in a blob file cannot be read and will be "
                        "dropped once another owner of it is up: ") +
      why.ToString());
}

void DamagedBlobs::Search(Family family) {
  // An iterator pins files, so it is replaced after this many values.
  constexpr uint64_t kValuesPerIterator = 100'000;
  constexpr uint64_t kValuesPerLogLine = 10'000'000;
  Report report{family};
  std::string next;
  uint64_t values = 0;
  size_t bytes = 0;
  database_.Log("searching the blob files for more unreadable values");
  while (bytes < kReportKeyBytesMax && !search_.stopping()) {
    const std::unique_ptr<rocksdb::Iterator> it(database_.db.NewIterator(
        WithoutFillingCache(), database_.handle(family)));
    it->Seek(next);
    while (it->Valid() && ++values % kValuesPerIterator != 0 &&
           !search_.stopping())
      it->Next();
    if (it->Valid()) {
      next = it->key().ToString();
      if (values % kValuesPerLogLine == 0)
        database_.Log(absl::StrCat("searched ", values, " values"));
    } else if (IsBlobDamage(it->status())) {
      next = *report.keys.insert(FailedKey(*it)).first + '\0';
      bytes += next.size();
    } else {
      if (!it->status().ok())
        database_.Log("the search ended early: " + it->status().ToString());
      break;
    }
  }
  database_.Log(absl::StrCat("found ", report.keys.size(),
                             " unreadable values in blob files"));
  const std::lock_guard lock(mutex_);
  single_reports_ = 0;
  if (!report.keys.empty()) reports_[next_number_++] = std::move(report);
}

void DamagedBlobs::AppendTo(std::vector<DamagedTable>& tables) const {
  const std::lock_guard lock(mutex_);
  for (const auto& [number, report] : reports_) {
    tables.push_back(
        {number, report.family, *report.keys.begin(), *report.keys.rbegin()});
  }
}

absl::Status DamagedBlobs::GiveUp(uint64_t number, uint32_t shard,
                                  uint32_t shards, Storage& storage) {
  const std::lock_guard lock(mutex_);
  const auto found = reports_.find(number);
  if (found == reports_.end()) return absl::OkStatus();
  Report& report = found->second;
  report.agreed.insert(shard);
  if (report.agreed.size() < shards) return absl::OkStatus();
  WriteBatch deletes;
  auto next = report.keys.lower_bound(report.next_key);
  for (size_t i = 0; i < kKeysPerGiveUp && next != report.keys.end(); ++i) {
    const std::string& key = *next++;
    // It may have been overwritten before its partition was quarantined.
    rocksdb::PinnableSlice value;
    if (IsBlobDamage(database_.db.Get(WithoutFillingCache(),
                                      database_.handle(report.family), key,
                                      &value))) {
      deletes.Delete(report.family, key);
    }
  }
  DOVETAIL_RETURN_IF_ERROR(storage.Commit(deletes, CommitMode::kWritten));
  report.dropped += deletes.size();
  if (next != report.keys.end()) {
    report.next_key = *next;
    return absl::UnavailableError(
        "more unreadable values remain to be dropped");
  }
  database_.Log(absl::StrCat(
      "dropped ", report.dropped,
      " unreadable value(s), which will be restored from other owners"));
  reports_.erase(found);
  return absl::OkStatus();
}

uint64_t DamagedBlobs::size() const {
  const std::lock_guard lock(mutex_);
  return reports_.size();
}

uint64_t DamagedBlobs::given_up() const {
  const std::lock_guard lock(mutex_);
  return next_number_ - kFirstNumber - reports_.size();
}

}  // namespace dovetail::replica
