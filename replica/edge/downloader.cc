#include "replica/edge/downloader.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/hash.h"

namespace dovetail::replica {

Downloader::Downloader(Mirror& mirror, const DownloadOptions& options)
    : mirror_(mirror),
      subscriptions_(mirror.subscriptions()),
      options_(options),
      follower_(subscriptions_.cursors(), options),
      overlay_(mirror.pending()),
      review_(mirror, overlay_, options.saved_bytes_max) {
  DoubtSaved();
}

void Downloader::Notice() {
  for (const PartitionId partition : subscriptions_.TakeReadAnew()) {
    follower_.Void(partition);
  }
  for (const PartitionId partition : subscriptions_.TakeRaised()) {
    follower_.OnMoreShown(partition);
  }
  if (mirror_.partitions() == 0 || version_ == subscriptions_.version()) return;
  version_ = subscriptions_.version();
  follower_.Follow(subscriptions_.active(), mirror_.partitions());
}

bool Downloader::HasRefused() const {
  return subscriptions_.all().size() > subscriptions_.active().size();
}

void Downloader::OnLinkChanged() {
  follower_.OnLinkChanged();
  if (std::exchange(appeal_.asked, std::nullopt)) {
    appeal_.due = -absl::InfiniteDuration();
  }
}

void Downloader::DoubtSaved() {
  overdue_.place = overdue_.next_place = mirror_.pending().saved().end;
  overdue_.call = follower_.NewCallId();
}

uint64_t Downloader::TryAll() {
  Notice();
  appeal_.due = work_due_ = -absl::InfiniteDuration();
  // The next answer may need no space.
  if (absl::IsResourceExhausted(disk_trouble_))
    disk_trouble_ = absl::OkStatus();
  return wanted_ = follower_.TryAll();
}

bool Downloader::IsLevel(uint64_t since) {
  Notice();
  return subscriptions_.left().empty() && !review_.HasWork() &&
         (subscriptions_.all().empty() || mirror_.partitions() != 0) &&
         (!HasRefused() || appeal_.answered >= since) &&
         follower_.CountBehind(since) == 0;
}

bool Downloader::HasFetched(PartitionId partition, const crdt::EventSet& seen) {
  Notice();
  return !follower_.Follows(partition) || follower_.HasFetched(partition, seen);
}

absl::Status Downloader::trouble() const {
  return disk_trouble_.ok() ? follower_.trouble() : disk_trouble_;
}

DownloadCounts Downloader::Counts() {
  Notice();
  DownloadCounts counts = counts_;
  counts.partitions = follower_.followed();
  counts.behind = follower_.CountBehind(wanted_);
  counts.resent = review_.resent();
  return counts;
}

// While lost writes are looked for, a comparison would drop what they wrote.
absl::Duration Downloader::NextTurn() {
  Notice();
  return std::min(
      review_.doubts() ? absl::InfiniteDuration() : follower_.NextTurn(),
      HasRefused() && !appeal_.asked ? appeal_.due : absl::InfiniteDuration());
}

absl::StatusOr<std::vector<NumberedAsk>> Downloader::Next(Now now) {
  Notice();
  if (now.steady >= overdue_.next_due) {
    const uint64_t place = overdue_.next_place;
    DoubtSaved();
    overdue_.place = place;
    overdue_.next_due = now.steady + options_.shown_within;
    DOVETAIL_RETURN_IF_ERROR(CompareWhatIsOld(now.wall_ms));
    Notice();
  }
  std::vector<NumberedAsk> calls;
  if (!review_.doubts()) {
    calls = follower_.Next(now.steady,
                           [this](FollowAsk& ask) { return AddHeld(ask); });
  }
  if (!HasRefused() || appeal_.asked || now.steady < appeal_.due) return calls;
  NumberedAsk& appeal = appeal_.asked.emplace();
  appeal.id = follower_.NewCallId();
  for (const auto& [subscription, entry] : subscriptions_.all()) {
    if (entry.state != Subscriptions::State::kRefused) continue;
    appeal.ask.subscriptions.push_back(subscription);
  }
  // So the pauses double, however many more appeals are made on request.
  appeal_.first_at = std::min(appeal_.first_at, now.steady);
  appeal_.due = now.steady + std::min(now.steady - appeal_.first_at +
                                          options_.refused_pause_min,
                                      options_.refused_pause_max);
  calls.push_back(appeal);
  return calls;
}

absl::Status Downloader::AddHeld(FollowAsk& ask) {
  DOVETAIL_RETURN_IF_ERROR(overlay_.CatchUp().status());
  ask.writers = overlay_.Writers();
  if (ask.writers.size() > kFollowWritersMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "the edge has unconfirmed writes of more than ", kFollowWritersMax,
        " starts (kFollowWritersMax); unsubscribe until they are sent"));
  }
  if (!ask.compare) return absl::OkStatus();
  for (const FollowAsk::Part& part : ask.parts)
    compared_before_[part.partition] = mirror_.pending().end();
  const auto asked = [&](const crdt::ObjectId& object) {
    return ask.Find(PartitionOf(object.bucket, object.key,
                                mirror_.partitions())) != nullptr;
  };
  DOVETAIL_ASSIGN_OR_RETURN(
      ask.compare, mirror_.rows().PageOf(SubscribedKeys(ask.subscriptions),
                                         ask.compare->from, asked,
                                         ask.page_bytes, WideLeaves::kTotals));
  return absl::OkStatus();
}

absl::Status Downloader::CompareWhatIsOld(uint64_t wall_ms) {
  const auto period =
      static_cast<uint64_t>(absl::ToInt64Milliseconds(options_.compare_period));
  for (const auto& [partition, cursor] : subscriptions_.cursors()) {
    const auto [early, late] = std::minmax(wall_ms, cursor.compared_ms);
    if (cursor.compares || late - early < period) continue;
    DOVETAIL_RETURN_IF_ERROR(subscriptions_.ReadAnew(partition));
  }
  return absl::OkStatus();
}

void Downloader::OnAnswer(uint64_t call,
                          const absl::StatusOr<std::string>& answer,
                          absl::Duration now) {
  Notice();
  if (answer.ok()) counts_.bytes += answer->size();
  if (!appeal_.asked || appeal_.asked->id != call) {
    return follower_.OnAnswer(call, answer, now);
  }
  const FollowAsk ask = std::exchange(appeal_.asked, std::nullopt)->ask;
  const absl::StatusOr<FollowAnswer> decoded =
      answer.ok() ? DecodeAnswerTo(ask, *answer) : answer.status();
  if (decoded.ok()) disk_trouble_ = TakeRefusals(ask, *decoded);
  if (decoded.ok() && disk_trouble_.ok()) {
    appeal_.answered = call;
  } else {
    appeal_.due = now + options_.pause_max / 8;
  }
}

absl::Status Downloader::TakeRefusals(const FollowAsk& ask,
                                      const FollowAnswer& answer) {
  std::set<Subscription> allowed(ask.subscriptions.begin(),
                                 ask.subscriptions.end());
  for (const FollowAnswer::Refusal& refusal : answer.refusals) {
    const Subscription& refused = ask.subscriptions[refusal.subscription];
    allowed.erase(refused);
    if (std::ranges::binary_search(subscriptions_.active(), refused)) {
      appeal_.due = -absl::InfiniteDuration();
      appeal_.first_at = absl::InfiniteDuration();
    }
    DOVETAIL_RETURN_IF_ERROR(subscriptions_.Refuse(refused, refusal.why));
  }
  for (const Subscription& one : allowed) {
    if (!subscriptions_.all().contains(one)) continue;  // it has ended since
    DOVETAIL_RETURN_IF_ERROR(subscriptions_.Add(one, mirror_.partitions()));
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
