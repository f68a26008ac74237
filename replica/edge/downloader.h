// Keeps the mirror of a device level with the cluster: it gives a Follower
// (replica/follow/follower.h) what the device holds, and makes rows of the
// answers. The rows of an answer and its cursors are one batch.
//
//   lost events   the partition is compared, and own writes that went with them
//                 are sent again (saved_review.h)
//   refused       the rows of that subscription go; it is asked for again at
//                 each start, on request, and after pauses that double
#ifndef DOVETAIL_REPLICA_EDGE_DOWNLOADER_H_
#define DOVETAIL_REPLICA_EDGE_DOWNLOADER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "replica/edge/mirror.h"
#include "replica/edge/overlay.h"
#include "replica/edge/saved_review.h"
#include "replica/follow/follower.h"

namespace dovetail::replica {

struct DownloadOptions : FollowerOptions {
  // Short at first, because an invitation can overtake the membership.
  absl::Duration refused_pause_min = absl::Seconds(1);
  absl::Duration refused_pause_max = absl::Minutes(10);
  // After so long a saved write that no answer shows is taken for lost.
  absl::Duration shown_within = absl::Minutes(1);
  // Events do not tell that an owner has mended damage: a comparison does.
  absl::Duration compare_period = absl::Hours(24);
  uint64_t saved_bytes_max = 64 << 20;
};

struct DownloadCounts {
  uint64_t partitions = 0;  // subscribed
  uint64_t behind = 0;      // of these: not level since the last TryAll
  // Since the start.
  uint64_t objects = 0;  // changed by answers, once for each
  uint64_t bytes = 0;    // of answers
  uint64_t pages = 0;    // answers that had objects, or compared
  uint64_t anew = 0;     // partitions that had lost events
  uint64_t resent = 0;   // saved writes
};

class Downloader {
 public:
  // `mirror` must be open, and outlive it.
  Downloader(Mirror& mirror, const DownloadOptions& options);

  // --- As of a Follower ---
  void OnLinkChanged();
  // Errors: of the storage.
  absl::StatusOr<std::vector<NumberedAsk>> Next(Now now);
  void OnAnswer(uint64_t call, const absl::StatusOr<std::string>& answer,
                absl::Duration now);
  // When Next has something to ask, unless Work comes before.
  absl::Duration NextTurn();
  bool WantsOtherGateway() const { return follower_.WantsOtherGateway(); }

  // One step of what needs no network, such as taking in an answer. Returns the
  // objects that it changed. A failure is noted in trouble().
  std::set<crdt::ObjectId> Work(Now now);
  absl::Duration NextWork();
  // The part of it that drops the rows of subscriptions that have ended, for a
  // caller that waits. Requires: there are such. Errors: of the storage.
  absl::Status SweepSome(std::set<crdt::ObjectId>& changed);

  // That write has left the log, and is laid over nothing any more.
  void OnDiscarded(uint64_t place) { overlay_.Forget(place); }
  // Has the next answers confirm all that is saved so far.
  void DoubtSaved();
  // Has everything asked for at once, refused subscriptions too.
  uint64_t TryAll();
  // Whether the mirror has all that its owners had at that TryAll.
  bool IsLevel(uint64_t since);
  // Whether it has all that a session has seen of a partition, as far as that
  // is subscribed. Seals in it are asked about until ForgetSeals().
  bool HasFetched(PartitionId partition, const crdt::EventSet& seen);
  void ForgetSeals() { follower_.ForgetSeals(); }

  // Why it does not get on, until it does.
  absl::Status trouble() const;
  DownloadCounts Counts();
  bool HasRefused() const;  // subscriptions

 private:
  // The question whether refused subscriptions are allowed by now.
  struct Appeal {
    std::optional<NumberedAsk> asked;
    absl::Duration due = -absl::InfiniteDuration();
    absl::Duration first_at = absl::InfiniteDuration();  // since a new refusal
    uint64_t answered = 0;  // the last call that was
  };
  // Writes saved before `place` are lost if `call` does not show them.
  struct Overdue {
    uint64_t place = 0;
    uint64_t call = 0;
    uint64_t next_place = 0;
    absl::Duration next_due = -absl::InfiniteDuration();
  };

  // --- downloader.cc: what to ask ---
  // Tells the follower what has changed in the subscriptions.
  void Notice();
  absl::Status AddHeld(FollowAsk& ask);
  absl::Status CompareWhatIsOld(uint64_t wall_ms);
  absl::Status TakeRefusals(const FollowAsk& ask, const FollowAnswer& answer);

  // --- downloader_intake.cc: what becomes of the rows ---
  absl::Status Step(Now now, std::set<crdt::ObjectId>& changed);
  absl::Status Take(Now now, std::set<crdt::ObjectId>& changed);
  absl::Status TakeRows(FollowAnswer& answer, FollowCursors& cursors,
                        std::set<crdt::ObjectId>& changed);
  absl::Status AskAboutOvertakers(FollowCursors& cursors);
  absl::Status Sweep(std::set<crdt::ObjectId>& changed);

  Mirror& mirror_;
  Subscriptions& subscriptions_;
  const DownloadOptions options_;
  Follower follower_;
  Overlay overlay_;
  SavedReview review_;
  uint64_t version_ = 0;  // of the subscriptions that the follower has
  uint64_t wanted_ = 1;   // by the last TryAll
  // The end of the pending log when its rows were last compared.
  std::map<PartitionId, uint64_t> compared_before_;
  Appeal appeal_;
  Overdue overdue_;
  std::optional<LeafPlace> swept_until_;
  uint64_t swept_for_ = 0;  // a version of the subscriptions
  absl::Duration work_due_ = -absl::InfiniteDuration();
  absl::Status disk_trouble_;
  DownloadCounts counts_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_DOWNLOADER_H_
