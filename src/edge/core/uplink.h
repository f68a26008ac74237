// The connection of an edge to one node after the other: it dials while there
// is something to send or to follow, and carries the calls of
// replica/edge/uploader.h and downloader.h.
//
// All of it on the thread of the host's timers, which must not run after it has
// gone.
#ifndef DOVETAIL_SRC_EDGE_CORE_UPLINK_H_
#define DOVETAIL_SRC_EDGE_CORE_UPLINK_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <random>
#include <string>
#include <vector>

#include "src/client/connection/session.h"
#include "src/edge/core/edge_state.h"

namespace dovetail::internal {

class Uplink {
 public:
  explicit Uplink(EdgeState& state);

  // Does what there is to do. To be called each second, and after a write if
  // the state asks for that.
  void Turn();
  // The same, without the pause that failures have earned.
  void Hurry();
  // After Turn(): a jump of the clock would have been corrected.
  bool has_checked_clock() const {
    return phase_ == Phase::kConnected && !awaits_hello_;
  }

 private:
  enum class Phase { kApart, kDialling, kGreeting, kConnected };
  // Of one write, by Lifetime::operation.
  using ExpiringObjects = std::map<uint32_t, ObjectId>;

  void TurnAt(absl::Duration at);
  // One step of the downloader's work, and who watches is told.
  void TakeIn(absl::Duration now);
  void Exchange(absl::Duration now);
  absl::Status Dial();
  void Greet(std::unique_ptr<Connection> connection);
  // It brings the time, too.
  void Hello(std::function<absl::Status(const net::Hello&)> then);
  void OnTime(uint64_t time_ms, absl::Duration asked_at);
  // Errors: as of KnownCluster::Accept and CheckIncrementsNotUndeleted.
  absl::Status LearnCluster(const net::Hello& hello);
  // Whether to leave a node that is cut off from its cluster.
  bool SeeksOtherNode(absl::Duration now);
  // Under the lock.
  void NoteIfSynced();
  absl::Status OnHello(const net::Hello& hello);
  // After a login, whose token may have other claims. Under the lock.
  void RetryWhatWasRefused();
  void Send(replica::UploadCall call);
  absl::Status OnAnswer(uint64_t call,
                        const std::vector<ExpiringObjects>& writes,
                        const absl::StatusOr<std::vector<Result>>& answer);
  void Send(const replica::NumberedAsk& call);
  absl::Status OnFollowed(uint64_t call,
                          const absl::StatusOr<std::string>& answer);
  // When a connection that has been silent until then is given up.
  absl::Duration Deadline() const;
  void HangUp();
  // Goes on to the next node; after a pause if all have failed.
  void Fail(const absl::Status& why);
  // A callback for this connection alone, which ends it by returning an error.
  template <class F>
  auto OfThisLink(F handle);

  EdgeState& state_;
  const std::vector<std::string>& nodes_;
  size_t node_ = 0;
  Phase phase_ = Phase::kApart;
  uint64_t link_ = 0;  // counts connections
  std::unique_ptr<Session> session_;
  // A session must not be destroyed inside its callbacks.
  std::vector<std::unique_ptr<Session>> ended_;
  std::string secret_;                     // that the node was told last
  std::map<uint64_t, size_t> call_bytes_;  // of those in flight
  struct Following {
    absl::Duration sent;
    absl::Duration patience;
  };
  std::map<uint64_t, Following> following_;
  size_t unfinished_bytes_ = 0;  // of the session, at the last turn
  uint64_t told_saves_ = 0;      // of the subscriptions, to watchers
  absl::Duration heard_at_;
  absl::Duration dial_at_;
  absl::Duration time_due_at_;
  absl::Duration wall_at_steady_zero_;  // when the time was last asked for
  absl::Duration turn_at_ = absl::InfiniteDuration();
  absl::Duration pause_;
  size_t failures_ = 0;    // in a row
  size_t rejections_ = 0;  // in a row
  bool awaits_hello_ = false;
  bool isolated_ = false;  // this node
  size_t dials_left_ = 0;  // in search of another
  absl::Duration search_at_;
  std::minstd_rand jitter_;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_CORE_UPLINK_H_
