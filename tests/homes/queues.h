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
#ifndef DOVETAIL_TESTS_HOMES_QUEUES_H_
#define DOVETAIL_TESTS_HOMES_QUEUES_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "tests/homes/judge.h"
#include "tests/homes/world.h"

namespace dovetail::homes {

class Queues {
 public:
  // The references must outlive it.
  Queues(World& world, Judge& judge, bool as_one_redis)
      : world_(world), judge_(judge), as_one_redis_(as_one_redis) {}

  void SendOne(size_t node);
  // Once all is quiet.
  void LookAtEnd();
  uint64_t sent() const { return sent_; }
  uint64_t answered() const { return answered_; }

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

  World& world_;
  Judge& judge_;
  const bool as_one_redis_;
  std::map<std::string, Queue> queues_;
  std::set<int64_t> raised_to_;
  uint64_t next_item_ = 1;
  uint64_t sent_ = 0;
  uint64_t answered_ = 0;
};

// How the order that a node has stored for a key differs from its rows; empty
// if it does not.
std::string OrderDifference(World& world, size_t node, const std::string& key,
                            crdt::Type type);
// Rows of all stored orders.
size_t OrderRows(World& world, size_t node);

}  // namespace dovetail::homes

#endif  // DOVETAIL_TESTS_HOMES_QUEUES_H_
