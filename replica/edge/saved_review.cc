#include "replica/edge/saved_review.h"

#include <utility>

#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/edge/resend.h"
#include "replica/hash.h"

namespace dovetail::replica {

absl::Status SavedReview::DoubtAll() {
  if (DOVETAIL_MUTANT("edge: what the cluster lost is not sent again")) {
    return absl::OkStatus();
  }
  doubt_from_ = 0;
  SavedChange change{mirror_.pending().saved().shown_until, true};
  return Commit(change);
}

bool SavedReview::IsOverfull() const {
  const bool keeps = !mirror_.subscriptions().all().empty();
  return mirror_.pending().saved().bytes > (keeps ? bytes_max_ : 0);
}

PartitionId SavedReview::PartitionOfDelta(const crdt::Delta& delta) const {
  const crdt::ObjectId& object = delta.leaves.front().object;
  return PartitionOf(object.bucket, object.key, mirror_.partitions());
}

bool SavedReview::IsShown(const crdt::Delta& delta) const {
  return mirror_.subscriptions()
      .CursorOf(PartitionOfDelta(delta))
      .shown.ContainsRun(delta.events);
}

absl::StatusOr<bool> SavedReview::Walk(
    uint64_t from,
    absl::FunctionRef<bool(LoggedWrite&&, const crdt::Delta&)> visit) {
  constexpr size_t kBytesPerStep = 128 << 10;
  size_t bytes = 0;
  bool more = false;
  absl::Status damage;
  DOVETAIL_RETURN_IF_ERROR(
      mirror_.pending().ScanSaved(from, [&](LoggedWrite&& logged) {
        more = bytes >= kBytesPerStep;
        if (more) return false;
        bytes += logged.bytes;
        const absl::StatusOr<crdt::Delta> delta = DeltaOf(logged.write);
        damage = delta.status();
        return delta.ok() && visit(std::move(logged), *delta);
      }));
  DOVETAIL_RETURN_IF_ERROR(damage);
  return more;
}

absl::Status SavedReview::Step(Judge judge) {
  const SavedCounts saved = mirror_.pending().saved();
  SavedChange change{saved.shown_until, saved.in_doubt};
  if (saved.in_doubt) {
    uint64_t next = doubt_from_;
    const auto resend = [&](LoggedWrite&& logged, const crdt::Delta& delta) {
      next = logged.place + 1;
      // Where it does not follow, it would never learn of the loss.
      if (!IsShown(delta) || judge(PartitionOfDelta(delta), logged.place) ==
                                 Absence::kNotFollowed) {
        change.resend.push_back(std::move(logged));
      }
      return true;
    };
    DOVETAIL_ASSIGN_OR_RETURN(change.in_doubt, Walk(doubt_from_, resend));
    DOVETAIL_RETURN_IF_ERROR(Commit(change));
    doubt_from_ = next;
    return absl::OkStatus();
  }
  if (IsOverfull()) {
    const auto forget = [&](LoggedWrite&& logged, const crdt::Delta&) {
      change.forget.push_back(std::move(logged));
      return true;
    };
    DOVETAIL_RETURN_IF_ERROR(Walk(0, forget).status());
    if (!change.forget.empty()) return Commit(change);
    return absl::DataLossError(
        "saved writes are counted but missing from storage");
  }
  std::vector<LoggedWrite> not_followed;
  const auto lift = [&](LoggedWrite&& logged, const crdt::Delta& delta) {
    const bool shown = IsShown(delta);
    const Absence absence = shown
                                ? Absence::kNotFollowed
                                : judge(PartitionOfDelta(delta), logged.place);
    if (absence == Absence::kTooEarly) return false;
    change.shown_until = logged.place + 1;
    if (absence == Absence::kLost) {
      change.resend.push_back(std::move(logged));
      return true;
    }
    overlay_.Lift(logged.place, delta);
    if (!shown) not_followed.push_back(std::move(logged));
    return true;
  };
  DOVETAIL_ASSIGN_OR_RETURN(const bool more, Walk(saved.shown_until, lift));
  DOVETAIL_RETURN_IF_ERROR(mirror_.InsistOn(not_followed));
  if (change.shown_until != saved.shown_until) {
    DOVETAIL_RETURN_IF_ERROR(Commit(change));
  }
  due_ = more;
  return absl::OkStatus();
}

absl::Status SavedReview::Commit(SavedChange& change) {
  DOVETAIL_RETURN_IF_ERROR(MarkResent(change.resend));
  DOVETAIL_RETURN_IF_ERROR(mirror_.pending().ChangeSaved(change));
  resent_ += change.resend.size();
  for (const auto* gone : {&change.resend, &change.forget}) {
    for (const LoggedWrite& logged : *gone) {
      DOVETAIL_ASSIGN_OR_RETURN(const crdt::Delta delta, DeltaOf(logged.write));
      overlay_.Lift(logged.place, delta);
    }
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
