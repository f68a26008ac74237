#include "src/cli/json/bulk_writes.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "src/cli/forms.h"
#include "src/console/phrases.h"

namespace dovetail::cli {
namespace {

constexpr size_t kBulkWritesInFlightMax = 128;
constexpr size_t kBulkBytesInFlightMax = 2 << 20;
constexpr size_t kBulkFailuresInARowMax = 4 * kBulkWritesInFlightMax;

}  // namespace

BulkWrites::Done BulkWrites::Begin(std::string name, size_t bytes) {
  PrintFailures();
  std::unique_lock lock(mutex_);
  ended_.wait(lock, [this] {
    return in_flight_ < kBulkWritesInFlightMax &&
           bytes_in_flight_ < kBulkBytesInFlightMax;
  });
  ++in_flight_;
  bytes_in_flight_ += bytes;
  return [this, name = std::move(name),
          bytes](const absl::StatusOr<bool>& end) {
    const std::lock_guard ending(mutex_);
    --in_flight_;
    bytes_in_flight_ -= bytes;
    if (end.ok()) {
      ++(*end ? written_ : skipped_);
      if (failed_in_a_row_ < kBulkFailuresInARowMax) failed_in_a_row_ = 0;
    } else {
      const bool maybe = MayHaveTakenEffect(end.status());
      ++failed_;
      in_doubt_ += maybe ? 1 : 0;
      if (!absl::IsInvalidArgument(end.status()) &&
          !absl::IsFailedPrecondition(end.status()))
        ++failed_in_a_row_;
      unprinted_.push_back(absl::StrCat(name, ": ", end.status().message(),
                                        maybe ? " (it may be written)" : ""));
    }
    ended_.notify_all();
  };
}

absl::Status BulkWrites::CheckIsWorthGoingOn() {
  const std::lock_guard lock(mutex_);
  if (failed_in_a_row_ < kBulkFailuresInARowMax) return absl::OkStatus();
  return absl::UnavailableError(
      absl::StrCat(failed_in_a_row_, " writes in a row have failed"));
}

void BulkWrites::PrintFailures() {
  std::unique_lock lock(mutex_);
  const std::vector<std::string> lines = std::exchange(unprinted_, {});
  lock.unlock();
  for (const std::string& line : lines)
    output_.error << "dovetail: " << line << "\n";
}

void BulkWrites::ShowProgress(uint64_t done, std::optional<uint64_t> all) {
  if (!progress_.IsDue()) return;
  std::unique_lock lock(mutex_);
  const uint64_t written = written_;
  lock.unlock();
  progress_.Show(done, all,
                 absl::StrFormat("%d %s, %.0f a second", written, verb_,
                                 progress_.PerSecond(written)));
}

Exit BulkWrites::Finish(const absl::Status& stopped) {
  std::unique_lock lock(mutex_);
  ended_.wait(lock, [this] { return in_flight_ == 0; });
  lock.unlock();
  progress_.Finish();
  PrintFailures();
  if (written_ > 0) output_.NoteEffect();
  if (!stopped.ok())
    output_.error << "dovetail: stopped: " << stopped.message() << "\n";
  const bool ok = stopped.ok() && failed_ == 0;
  if (output_.json) {
    output_.out << Dump({{"ok", ok},
                         {verb_, written_},
                         {"skipped", skipped_},
                         {"failed", failed_},
                         {"complete", stopped.ok()}});
  } else {
    output_.out << verb_ << " " << console::Counted(written_, "document");
    if (skipped_ > 0) output_.out << ", skipped " << skipped_;
    if (failed_ > 0) output_.out << "; " << failed_ << " failed";
  }
  output_.out << "\n";
  return ok ? Exit::kOk : in_doubt_ > 0 ? Exit::kMaybe : Exit::kFailed;
}

}  // namespace dovetail::cli
