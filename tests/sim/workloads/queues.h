// Clients of a list, of a sorted set and of a key that they watch, and what
// must hold of what they are told.
//
//   pop      nothing that was not pushed; nothing twice, but for one for each
//            move in doubt, which may put back what was popped meanwhile
//   WATCH    a number that is read, raised and written back is written once
//   the end  what was pushed is there or was popped, but for one for each pop
//            in doubt; every replica's stored order is that of its rows
//
// In a cut with sloppy quorums an item may be popped twice.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_QUEUES_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_QUEUES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

class Queues final : public Workload {
 public:
  explicit Queues(Driver& world) : world_(world) {}
  void SendOne(size_t node) override;
  void Finish() override;

 private:
  struct Queue {
    std::set<std::string> begun;  // to be pushed
    std::set<std::string> pushed;
    std::set<std::string> popped;
    std::vector<std::string> popped_again;
    size_t lost_pops = 0;
    size_t moves_in_doubt = 0;
  };
  // nullopt: it may have taken effect. Not called if it has not.
  using Done =
      std::function<void(const std::optional<std::vector<std::string>>&)>;

  void Send(size_t node, std::vector<crdt::Words> commands, Done done);
  void Push(size_t node, const std::string& key);
  void Pop(size_t node, const std::string& key);
  void RaiseWatched(size_t node);

  Driver& world_;
  std::map<std::string, Queue> queues_;
  std::set<int64_t> raised_to_;
  uint64_t next_item_ = 1;
};

// How the order that a node has stored for a key differs from its rows; empty
// if it does not.
std::string OrderDifference(Driver& world, size_t node, const std::string& key,
                            crdt::Type type);
// Rows of all stored orders.
size_t OrderRows(Driver& world, size_t node);

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_QUEUES_H_
