// Edge::SyncNow() and Edge::CatchUp() as state machines. Their host polls them
// at first, after each EdgeHost::OnProgress() and at poll_at(), until they end.
#ifndef DOVETAIL_SRC_EDGE_CORE_SYNC_WAIT_H_
#define DOVETAIL_SRC_EDGE_CORE_SYNC_WAIT_H_

#include <cstdint>
#include <optional>
#include <tuple>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replica/causality/session_token.h"
#include "src/edge/core/edge_core.h"

namespace dovetail::internal {

class SyncWait {
 public:
  enum class Timeout : uint8_t { kTotal, kWithoutProgress };

  virtual ~SyncWait();
  SyncWait(const SyncWait&) = delete;
  SyncWait& operator=(const SyncWait&) = delete;

  // These two under the lock. True: it has ended, and is polled no more.
  bool Poll();
  virtual absl::Duration poll_at() const { return deadline_; }
  // The outcome; once, after the end.
  absl::Status Finish();

 protected:
  SyncWait(EdgeCore& core, absl::Duration timeout, Timeout kind)
      : core_(core), state_(core.state()), timeout_(timeout), kind_(kind) {}

  // Returns whether the work is done.
  virtual absl::StatusOr<bool> Advance() = 0;
  virtual absl::Status Conclude(bool is_done) = 0;

  // Progress so far restarts a timeout of kWithoutProgress.
  void NoteProgress();

  EdgeCore& core_;
  EdgeState& state_;
  const absl::Duration timeout_;

 private:
  using Progress = std::tuple<uint64_t, uint64_t, uint64_t>;
  Progress ProgressNow() const;
  absl::StatusOr<bool> Step();

  const Timeout kind_;
  bool is_waiting_ = false;
  absl::Duration deadline_;
  Progress progress_;
  absl::StatusOr<bool> is_done_ = false;
};

// Uploads, and then downloads.
class FullSync final : public SyncWait {
 public:
  FullSync(EdgeCore& core, absl::Duration timeout, Timeout kind)
      : SyncWait(core, timeout, kind) {}

 private:
  absl::StatusOr<bool> Advance() override;
  absl::Status Conclude(bool is_done) override;
  void BeginRound();
  absl::Status CheckRoomToFetch();
  // Returns whether it has, which it does once if anything was refused.
  bool AskForNewLogin();

  bool has_asked_for_login_ = false;
  std::optional<replica::Uploader::Try> upload_;
  uint64_t resent_ = 0;  // before this round
  replica::Uploader::Outcome uploaded_;
  uint64_t download_ = 0;
};

// Downloads until the edge has what a session has seen.
class CatchUp final : public SyncWait {
 public:
  CatchUp(EdgeCore& core, absl::Duration timeout,
          std::vector<replica::SessionToken> session)
      : SyncWait(core, timeout, Timeout::kTotal),
        session_(std::move(session)) {}
  ~CatchUp() override;

  absl::Duration poll_at() const override;

 private:
  absl::StatusOr<bool> Advance() override;
  absl::Status Conclude(bool is_done) override;
  absl::StatusOr<bool> HasFetched();

  const std::vector<replica::SessionToken> session_;
  std::optional<uint64_t> download_;
  absl::Duration ask_at_ = -absl::InfiniteDuration();  // without a download
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_CORE_SYNC_WAIT_H_
