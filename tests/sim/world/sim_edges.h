// Devices beside a simulated cluster. They follow the bucket that the plan
// writes to, and edit one of their own; they go offline, change gateways and
// subscriptions, lose power, fill their disks, and are restored and cloned.
//
// What they do comes from a stream of the seed, not from lines of the plan.
// The rules that they are held to: tests/sim/judge/edge_watch.h.
#ifndef DOVETAIL_TESTS_SIM_WORLD_SIM_EDGES_H_
#define DOVETAIL_TESTS_SIM_WORLD_SIM_EDGES_H_

#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "tests/edge/device.h"
#include "tests/sim/judge/checker.h"
#include "tests/sim/judge/edge_watch.h"
#include "tests/sim/world/sim_cluster.h"

namespace dovetail::sim {

class SimEdges {
 public:
  // All references must outlive it.
  SimEdges(const Plan& plan, Scheduler& scheduler, Trace& trace,
           hooks::Run& hooks, SimCluster& cluster, Checker& checker);

  void Start();
  // Once the nodes agree. Empty: every device has sent all and has all, and was
  // judged. Else what one of them lacks; it is asked to fetch that.
  std::string Unsettled();

 private:
  struct Upload {
    std::vector<absl::Status> results;
    size_t missing = 0;
  };
  struct Seat {
    Seat(uint32_t its, uint64_t& actors)
        : number(its), device(std::make_unique<MemoryDisk>(), actors) {}
    const uint32_t number;
    Device device;
    EdgeWatch::Memory memory;
    std::unique_ptr<Disk> image;
    EdgeWatch::Memory in_image;
    std::optional<uint32_t> gateway;
    uint64_t gateway_starts = 0;
    uint64_t link = 0;
    std::map<uint64_t, Upload> uploads;
    int64_t offline_until_us = 0;
    int64_t wake_at_us = kNever;
  };
  // A request that is under way.
  struct Sent {
    uint32_t seat = 0;
    uint64_t link = 0;
    uint64_t call = 0;
    size_t index = 0;
  };

  void Act();
  void Write(Seat& seat, const std::optional<crdt::Operation>& edit);
  void ChangeSubscription(Seat& seat);
  void Toggle(Seat& seat, const replica::Subscription& subscription);
  // One in `times`, if the devices have that habit and the plan is not over.
  bool Strikes(int64_t habit, uint64_t times);
  void Restart(Seat& seat);
  void HangUp(Seat& seat);
  void Wake(Seat& seat, int64_t at_us);
  void Turn(Seat& seat);
  void Send(Seat& seat);
  replica::RequestId NewRequest(const Seat& seat, uint64_t call, size_t index);
  // Null if nobody waits for it any more.
  Seat* Arrive(replica::RequestId id, Sent& sent);
  void OnReply(const replica::ClientReply& reply);
  void OnFollowed(const replica::FollowReply& reply);
  replica::Now NowAt(const Seat& seat) const;
  void Expect(const absl::Status& status);

  const Plan& plan_;
  Scheduler& scheduler_;
  Trace& trace_;
  hooks::Run& hooks_;
  SimCluster& cluster_;
  Checker& checker_;
  Stream chance_;
  EdgeWatch watch_;
  uint64_t actors_ = 0;
  uint64_t links_ = 0;
  uint64_t next_request_ = EdgeWatch::kFirstRequest;
  std::deque<Seat> seats_;
  std::map<replica::RequestId, Sent> sent_;
  bool read_anew_ = false;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_SIM_EDGES_H_
