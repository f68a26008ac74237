#include "replica/store/rocks_blob_gc.h"

#include <algorithm>
#include <cmath>

namespace dovetail::replica {
namespace {

constexpr double kGarbageToStart = 0.35;
constexpr double kGarbageToStop = 0.25;
// Bounds what one compaction relocates, however large the values are.
constexpr double kBlobFilesPerTable = 12;
constexpr int kPausedJobs = 64;

}  // namespace

double BlobCollector::Cutoff(Family family, bool collecting) const {
  using Properties = rocksdb::DB::Properties;
  const auto figure = [&](const std::string& name) {
    return static_cast<double>(database_.Property(family, name));
  };
  // One compaction would relocate more than its headroom. The reclaimer
  // collects them in steps that fit the disk.
  if (database_.IsUniversal(family)) return 0;
  const double allowed = collecting ? kGarbageToStop : kGarbageToStart;
  if (paused_for_ > 0 || figure(Properties::kLiveBlobFileGarbageSize) <=
                             allowed * figure(Properties::kLiveBlobFileSize)) {
    return 0;
  }
  uint64_t tables = 1;
  for (int level = 1; level < database_.db.NumberLevels(); ++level) {
    tables += database_.TablesAtLevel(family, level);
  }
  const double share = kBlobFilesPerTable * static_cast<double>(tables) /
                       std::max(1.0, figure(Properties::kNumBlobFiles));
  return std::min(0.5, share);
}

void BlobCollector::Adjust() {
  if (paused_for_ > 0) --paused_for_;
  for (const Family family : {Family::kRows, Family::kLog}) {
    const double before = database_.db.GetOptions(database_.handle(family))
                              .blob_garbage_collection_age_cutoff;
    const double cutoff = Cutoff(family, before > 0);
    if (std::abs(cutoff - before) <= before / 4) continue;
    // If the task is busy, the next call tries again.
    task_.TryStart([this, family, cutoff] {
      const rocksdb::Status set = database_.db.SetOptions(
          database_.handle(family),
          {{"blob_garbage_collection_age_cutoff", absl::StrCat(cutoff)}});
      if (set.ok()) return;
      database_.Log("cannot adjust garbage collection of blob files: " +
                    set.ToString());
    });
  }
}

void BlobCollector::Pause() {
  if (paused_for_.exchange(kPausedJobs) <= 0) {
    database_.Log(
        "garbage collection of blob files is paused, because a value cannot be "
        "read");
  }
  Adjust();
}

}  // namespace dovetail::replica
