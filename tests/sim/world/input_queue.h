// What waits for a simulated shard: in the server's queues, which reorder it,
// or in order of arrival.
#ifndef DOVETAIL_TESTS_SIM_WORLD_INPUT_QUEUE_H_
#define DOVETAIL_TESTS_SIM_WORLD_INPUT_QUEUE_H_

#include <deque>
#include <vector>

#include "absl/time/time.h"
#include "net/host/disk_scheduler.h"
#include "net/host/lane_input.h"
#include "tests/sim/drawing/plan.h"

namespace dovetail::sim {

// One of three, and the same for the writes of a pipeline.
replica::ClientTag ClientOf(const replica::ClientRequest& request);

class InputQueue {
 public:
  // `options` and `shard` must outlive it.
  InputQueue(const PlanOptions& options, replica::Shard& shard,
             const crdt::CommandSet* commands,
             net::DiskScheduler::StartPrefetch start_prefetch);

  void Push(net::Input input, absl::Duration now);
  // The inputs of a turn.
  std::vector<net::Boxed> Take(
      const net::DiskScheduler::Conditions& conditions);
  void OnTurnEnded(absl::Duration now) { disk_.OnTurnEnded(now); }
  // When there is something to take.
  absl::Duration next_deadline();

 private:
  const PlanOptions& options_;
  // With `real_queues`.
  net::LaneQueue<net::Boxed> queue_;
  net::DiskScheduler disk_;
  // Without.
  std::deque<net::Boxed> answers_;
  std::deque<net::Boxed> others_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_INPUT_QUEUE_H_
