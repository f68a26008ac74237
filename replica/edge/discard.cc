#include "replica/edge/discard.h"

#include <algorithm>

#include "crdt/check.h"

namespace dovetail::replica {
namespace {

constexpr size_t kDiscardBytesPerStep = 64 << 10;

}  // namespace

absl::Status Discard::Step(std::set<crdt::ObjectId>& changed,
                           uint64_t wall_ms) {
  DOVETAIL_RETURN_IF_ERROR(FindSome());
  if (found_until_ < mirror_.pending().end()) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(DropSome(changed, wall_ms));
  done_ = places_.empty();
  if (!done_ || writes_ == 0) return absl::OkStatus();
  uploader_.TryAll();  // they block nothing any more
  return mirror_.pending().RebuildChains();
}

absl::Status Discard::FindSome() {
  uint64_t until = mirror_.pending().end();
  size_t bytes = 0;
  DOVETAIL_RETURN_IF_ERROR(
      mirror_.pending().Scan(found_until_, [&](LoggedWrite&& logged) {
        if (bytes >= kDiscardBytesPerStep) until = logged.place;
        if (logged.place == until) return false;
        bytes += logged.bytes;
        if (Takes(logged.write)) places_.push_back(logged.place);
        return true;
      }));
  found_until_ = until;
  return absl::OkStatus();
}

bool Discard::Takes(const PendingWrite& write) {
  if (write.state == PendingWrite::State::kLastWord) return false;
  const auto is_named = [&](const crdt::Operation& one) {
    return !only_ || (one.object.bucket == only_->first &&
                      one.object.key == only_->second);
  };
  const bool chosen = write.state == PendingWrite::State::kRefused &&
                      std::ranges::any_of(write.operations, is_named);
  if (!chosen && !taken_.IsBuiltOnBy(write)) return false;
  taken_.Add(write);
  return true;
}

absl::Status Discard::DropSome(std::set<crdt::ObjectId>& changed,
                               uint64_t wall_ms) {
  std::vector<LoggedWrite> gone;
  size_t left = places_.size();
  for (size_t bytes = 0; left > 0 && bytes < kDiscardBytesPerStep; ++bytes) {
    DOVETAIL_ASSIGN_OR_RETURN(std::optional<LoggedWrite> logged,
                              mirror_.pending().FindPending(places_[--left]));
    if (!logged) continue;  // the cluster has taken it meanwhile
    bytes += logged->bytes;
    gone.push_back(*std::move(logged));
  }
  if (!gone.empty()) DOVETAIL_RETURN_IF_ERROR(mirror_.TakeBack(gone, wall_ms));
  places_.resize(left);
  writes_ += gone.size();
  for (const LoggedWrite& logged : gone) {
    uploader_.OnDiscarded(logged.place);
    downloader_.OnDiscarded(logged.place);
    for (const crdt::Operation& one : logged.write.operations) {
      changed.insert(one.object);
    }
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
