// The links between simulated nodes: frames are delayed, lost, doubled, held
// back, brought again long after, and overtake one another, also across
// restarts of both ends. That the link to a process ends with it is the
// cluster's business, too: frames say which one sent them. Links are cut one
// way, two ways or clogged for a while. Whether a node *believes* that a link
// is up is the cluster's business.
#ifndef DOVETAIL_TESTS_SIM_WORLD_NETWORK_H_
#define DOVETAIL_TESTS_SIM_WORLD_NETWORK_H_

#include <cstdint>
#include <deque>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "tests/sim/drawing/plan.h"
#include "tests/sim/stream.h"
#include "tests/sim/world/scheduler.h"

namespace dovetail::sim {

struct SentFrame {
  std::string bytes;
  uint64_t start = 0;  // of the sender: its first, second, …; with `tcp_links`,
                       // the number of the connection
  int64_t sent_us = 0;
};
using Frame = std::shared_ptr<const SentFrame>;

struct NetworkStats {
  uint64_t sent = 0;
  uint64_t bytes = 0;
  uint64_t delivered = 0;
  uint64_t lost = 0;
  uint64_t doubled = 0;
  uint64_t late = 0;
  uint64_t replayed = 0;
};

class Network {
 public:
  using Deliver =
      std::function<void(uint32_t from, uint32_t to, const Frame& frame)>;

  // The references must outlive the network.
  Network(Scheduler& scheduler, const Plan& plan, Deliver deliver);

  // `reliable`: it is not lost, repeated or delayed at random.
  void Send(uint32_t from, uint32_t to, std::string frame, uint64_t start = 0,
            bool reliable = false);

  // Instead of the one that the plan's regions give.
  void SetRoundTrip(uint32_t a, uint32_t b, int64_t us) {
    At(a, b).distance_us = At(b, a).distance_us = us / 2;
  }

  // --- Faults; each lasts until the given time ---
  void Cut(uint32_t from, uint32_t to, int64_t until_us);
  void Clog(uint32_t from, uint32_t to, int64_t until_us);
  // Brings again up to three frames of those lately sent.
  void Replay(uint32_t from, uint32_t to);
  void Mend(uint32_t from, uint32_t to) { At(from, to).cut_until_us = 0; }
  // Ends them.
  void HealLinks();
  // Ends all of it, the random loss too.
  void HealAll();

  bool IsCut(uint32_t from, uint32_t to) const;
  const NetworkStats& stats() const { return stats_; }

 private:
  struct Link {
    Stream chance;
    int64_t cut_until_us = 0;
    int64_t clogged_until_us = 0;
    int64_t distance_us = 0;  // one way
    int64_t last_arrival_us = 0;
    std::deque<Frame> recent;  // at most kRecentMax
  };
  static constexpr size_t kRecentMax = 32;

  Link& At(uint32_t from, uint32_t to) { return links_[from * nodes_ + to]; }
  void Schedule(uint32_t from, uint32_t to, Frame frame, int64_t delay_us);

  Scheduler& scheduler_;
  const PlanOptions& options_;
  const uint32_t nodes_;
  const Deliver deliver_;
  std::vector<Link> links_;
  bool healed_ = false;
  NetworkStats stats_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_NETWORK_H_
