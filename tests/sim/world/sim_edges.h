// Devices beside a simulated cluster. They follow the bucket that the plan
// writes to, and edit one of their own; they go offline, change gateways and
// subscriptions, lose power, fill their disks, and are restored and cloned.
//
// What they do comes from a stream of the seed, not from lines of the plan.
// The rules that they are held to: tests/sim/judge/edge_watch.h.
#ifndef DOVETAIL_TESTS_SIM_WORLD_SIM_EDGES_H_
#define DOVETAIL_TESTS_SIM_WORLD_SIM_EDGES_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/judge/checker.h"
#include "tests/sim/judge/edge_watch.h"
#include "tests/sim/workloads/linked_edge.h"

namespace dovetail::sim {

class SimEdges {
 public:
  // All references must outlive it.
  SimEdges(const Plan& plan, Driver& world, hooks::Run& hooks,
           Checker& checker);

  void Start();
  // Once the nodes agree. Empty: every device has sent all and has all, and was
  // judged. Else what one of them lacks; it is asked to fetch that.
  std::string Unsettled();

 private:
  struct Seat {
    uint32_t number = 0;
    std::optional<LinkedEdge> edge = {};
    EdgeWatch::Memory memory = {};
    std::optional<SimDisk> image = {};
    EdgeWatch::Memory in_image = {};
    absl::Duration offline_until = {};
  };

  LinkedEdgeOptions DrawOptions(Seat& seat);
  void Act();
  void Write(Seat& seat, const std::optional<crdt::Operation>& edit);
  void GoOffline(Seat& seat, absl::Duration time);
  void ChangeSubscription(Seat& seat);
  void Toggle(Seat& seat, const replica::Subscription& subscription);
  // One in `times`, if the devices have that habit and the plan is not over.
  bool Strikes(int64_t habit, uint64_t times);
  void Restart(Seat& seat);
  void Enter(const Seat& seat);
  void OnStep(Seat& seat, const std::set<crdt::ObjectId>& changed);
  void OnResults(Seat& seat, std::vector<net::ClientResult>& results);
  void Expect(const absl::Status& status);

  const Plan& plan_;
  Driver& world_;
  hooks::Run& hooks_;
  Stream chance_;
  EdgeWatch watch_;
  uint64_t actors_ = 0;
  std::deque<Seat> seats_;
  bool read_anew_ = false;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_SIM_EDGES_H_
