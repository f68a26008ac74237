// Says where the time of a slow request went: in the shard's queue, on this
// node's disk, or at which replica. It never names a key, because those who
// read the log need not have the right to read it. On one shard's thread.
#ifndef DOVETAIL_NET_HOST_SLOW_REQUEST_LOG_H_
#define DOVETAIL_NET_HOST_SLOW_REQUEST_LOG_H_

#include <cstdint>
#include <deque>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "replica/measure/request_stats.h"
#include "replica/ownership/placement.h"

namespace dovetail::net {

class SlowRequestLog {
 public:
  using Ended = replica::RequestWatch::Ended;

  // A zero `threshold` turns it off.
  SlowRequestLog(absl::Duration threshold, replica::NodeId self,
                 replica::Placement placement)
      : threshold_(threshold == absl::ZeroDuration() ? absl::InfiniteDuration()
                                                     : threshold),
        self_(self),
        placement_(std::move(placement)) {}

  void SetPlacement(const replica::Placement& placement) {
    placement_ = placement;
  }
  // After its commit.
  void OnTurnEnded(absl::Duration began, absl::Duration ended);

  bool IsSlow(const Ended& request) const { return request.took >= threshold_; }
  // Both add a line to `notices`, unless there have been too many lately.
  void Add(const Ended& request, const replica::ClientReply& reply,
           std::vector<std::string>& notices);
  void AddCommands(const Ended& request, std::vector<std::string>& notices);

 private:
  struct Turn {
    absl::Duration began;
    absl::Duration ended;
  };

  // `awaited`: for whom it has waited once this node had done its part.
  void AddLine(absl::string_view what, const Ended& request,
               absl::string_view awaited, absl::string_view outcome,
               std::vector<std::string>& notices);
  std::string Awaited(const replica::ClientReply& reply) const;

  const absl::Duration threshold_;
  const replica::NodeId self_;
  replica::Placement placement_;
  std::deque<Turn> long_turns_;  // the latest
  absl::Duration second_began_ = -absl::InfiniteDuration();
  int lines_ = 0;  // in that second
  uint64_t omitted_ = 0;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_SLOW_REQUEST_LOG_H_
