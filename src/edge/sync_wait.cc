#include "src/edge/sync_wait.h"

#include <algorithm>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::internal {
namespace {

// A longer time would overflow the clock of a condition variable.
constexpr absl::Duration kSyncTimeoutMax = absl::Hours(24 * 365 * 10);
// Between questions to an owner that lacks what a session has seen.
constexpr std::chrono::milliseconds kCatchUpPause(100);

// Whether the mirror has these events, wherever it is subscribed.
absl::StatusOr<bool> HasFetched(
    EdgeState& state, const std::vector<replica::SessionToken>& session) {
  const uint32_t partitions = state.mirror->partitions();
  bool all = true;
  for (const replica::SessionToken& token : session) {
    if (partitions == 0) return false;
    DOVETAIL_RETURN_IF_ERROR(CheckCluster(token, partitions));
    // Each is looked at, so that all seals are asked about at once.
    all = state.downloader->HasFetched(token.partition, token.events) && all;
  }
  return all;
}

}  // namespace

absl::Status CheckCluster(const replica::SessionToken& token,
                          uint32_t partitions) {
  if (token.partitions == partitions) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("the session belongs to a cluster with ", token.partitions,
                   " partitions; this one has ", partitions));
}

SyncWait::SyncWait(EdgeState& state, std::function<void()> wake,
                   absl::Duration timeout, Timeout kind)
    : state_(state),
      lock_(state.Lock()),
      wake_(std::move(wake)),
      timeout_(absl::ToChronoNanoseconds(
          std::clamp(timeout, absl::ZeroDuration(), kSyncTimeoutMax))),
      kind_(kind),
      deadline_(Clock::now() + timeout_) {
  ++state_.syncs_waiting;
  state_.wrong_cluster = absl::OkStatus();
}

absl::Status SyncWait::CheckMayWait() const {
  if (state_.settings.nodes.empty()) {
    return absl::FailedPreconditionError(
        "this edge has no nodes configured; specify them when opening it");
  }
  if (in_callback_) {
    return absl::FailedPreconditionError(
        "waiting for a sync inside a watch callback would deadlock");
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> SyncWait::Until(absl::FunctionRef<bool()> done) {
  const auto progress = [this] {
    return std::tuple(state_.uploader->writes_made_safe(),
                      state_.downloader->Counts().pages,
                      state_.partial_transfers);
  };
  wake_();
  for (auto before = progress();;) {
    const bool in_time = state_.progressed.wait_until(lock_, deadline_, [&] {
      return done() || !state_.wrong_cluster.ok() || state_.syncs_cancelled;
    });
    if (state_.syncs_cancelled)
      return absl::UnavailableError("the sync was cancelled");
    DOVETAIL_RETURN_IF_ERROR(state_.wrong_cluster);
    if (kind_ == Timeout::kTotal || before == progress()) return in_time;
    before = progress();
    deadline_ = Clock::now() + timeout_;
    if (in_time) return true;
  }
}

absl::StatusOr<bool> SyncWait::CatchUp(
    const std::vector<replica::SessionToken>& session) {
  DOVETAIL_RETURN_IF_ERROR(CheckMayWait());
  replica::Downloader& downloader = *state_.downloader;
  const absl::Cleanup leave = [&] { downloader.ForgetSeals(); };
  absl::StatusOr<bool> fetched;
  const auto over = [&] {
    fetched = HasFetched(state_, session);
    return !fetched.ok() || *fetched;
  };
  // Events of other keys do not end a held call, so it asks again and again.
  while (!over() && Clock::now() < deadline_) {
    const uint64_t since = downloader.TryAll();
    DOVETAIL_RETURN_IF_ERROR(
        Until([&] { return downloader.IsLevel(since) || over(); }).status());
    state_.progressed.wait_until(
        lock_, std::min(deadline_, Clock::now() + kCatchUpPause), over);
  }
  return fetched;
}

absl::StatusOr<SyncWait::Synced> SyncWait::Sync() {
  DOVETAIL_RETURN_IF_ERROR(CheckMayWait());
  replica::Downloader& downloader = *state_.downloader;
  downloader.DoubtSaved();
  while (true) {
    const uint64_t resent = downloader.Counts().resent;
    const replica::Uploader::Try all = state_.uploader->TryAll();
    // The download proceeds even if the upload does not end.
    downloader.TryAll();
    absl::StatusOr<replica::Uploader::Outcome> up;
    const auto uploaded = [&] {
      up = state_.uploader->OutcomeOf(all);
      return !up.ok() || up->has_value();
    };
    DOVETAIL_RETURN_IF_ERROR(Until(uploaded).status());
    if (!up.ok()) return up.status();
    if (!up->has_value()) return Synced();
    const uint64_t since = downloader.TryAll();
    const auto downloaded = [&] {
      return downloader.IsLevel(since) && !state_.tells_watchers;
    };
    DOVETAIL_ASSIGN_OR_RETURN(const bool down, Until(downloaded));
    // Otherwise the cluster had lost writes, which are pending again.
    if (!down || downloader.Counts().resent == resent) return Synced{*up, down};
  }
}

}  // namespace dovetail::internal
