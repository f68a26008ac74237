// What must hold of the devices of a simulation (world/sim_edges.h).
//
// In the bucket of the plan: wherever a device has fetched all that it was
// shown, it shows what the oracle says of those events.
//
// In their own bucket each addition to a counter is another power of four, and
// each element is added once. So a device can be seen to count nothing twice,
// to keep what it has written or shown, and to bring back nothing that it saw
// go. An addition may vanish only by the reset of a device that showed it,
// whatever entries are retired. A device may take events for lost only if the
// plan can lose what was fsynced.
//
// At the end the rows of each device are those of the owners, and count each of
// its own additions.
#ifndef DOVETAIL_TESTS_SIM_JUDGE_EDGE_WATCH_H_
#define DOVETAIL_TESTS_SIM_JUDGE_EDGE_WATCH_H_

#include <cstdint>
#include <optional>
#include <set>
#include <string>

#include "crdt/operation.h"
#include "replica/request.h"
#include "tests/sim/drawing/plan.h"
#include "tests/sim/stream.h"

namespace dovetail::sim {

class Checker;
class LinkedEdge;
class SimCluster;

class EdgeWatch {
 public:
  static constexpr char kBucket[] = "edges";

  // What the disk of a device has to show.
  struct Memory {
    std::set<int64_t> additions;  // by their numbers
    std::set<int64_t> synced;     // its own ones that outlive a power failure
    std::set<int64_t> own;
    std::set<std::string> seen;  // elements
    std::set<std::string> gone;
    // Earlier additions were dropped here, with a subscription.
    int64_t kept_from = 0;
    // A full disk and then a start: it may forget what an owner has to have.
    bool was_full = false;
    bool may_go_back = false;
    void LosePower();
  };

  // All references must outlive it.
  EdgeWatch(const Plan& plan, SimCluster& cluster, Checker& checker)
      : plan_(plan), cluster_(cluster), checker_(checker) {}

  std::optional<crdt::Operation> DrawEdit(LinkedEdge& device, Stream& chance);
  std::optional<crdt::Operation> DrawAddition();
  // To one of the sums among `changed`, as a watcher of the device would.
  std::optional<crdt::Operation> DrawReaction(
      const std::set<crdt::ObjectId>& changed);
  void OnEdited(const crdt::Operation& edit, bool fsync, Memory& memory) const;
  // Before a device drops the rows of subscriptions that have ended.
  void OnSweeping(LinkedEdge& device, Memory& memory) const;
  void Judge(LinkedEdge& device, const std::set<crdt::ObjectId>& changed,
             Memory& memory, Stream& chance);

  // --- The end; the nodes agree ---
  // False if the plan has left a partition that no owner can answer for.
  bool CanSettle() const;
  // As a device does once a day.
  void ReadAnewWhatWasDamaged(LinkedEdge& device) const;
  std::string Lacks(LinkedEdge& device) const;
  void JudgeAtTheEnd(LinkedEdge& device, Memory& memory);

 private:
  crdt::Operation NextAddition();
  void JudgeByOracle(LinkedEdge& device, const crdt::ObjectId& object);
  void JudgeEdits(LinkedEdge& device, Memory& memory);
  replica::PartitionId Home(const crdt::ObjectId& object) const;
  uint32_t OwnerOf(replica::PartitionId partition) const;

  const Plan& plan_;
  SimCluster& cluster_;
  Checker& checker_;
  int64_t additions_ = 0;
  std::set<int64_t> taken_back_;  // additions
  int64_t elements_ = 0;
  bool may_go_back_ = false;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_JUDGE_EDGE_WATCH_H_
