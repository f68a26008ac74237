// What a quorum has acknowledged a quorum must show, whoever owns what by then:
// reads of the two tight objects of draw_operations.cc, with strict quorums, at
// a majority, or at one replica where all had acknowledged. While partitions
// move these are what a client would notice first: that a new owner was taken
// for more than it had, or an old one for gone.
//
// A write counts from its answer on, if so many owners by the ring of its
// coordinator, named in its receipt, hold it, whoever has heard of a newer one.
// It no longer counts once a disk was replaced anywhere, or power lost where it
// was not fsynced, or a ring was forced on one whose owners were not complete,
// or a member removed, or that ring turned out to be void. It never counts if
// its coordinator had lost its disk, and with it a newer ring that it had heard
// of (docs/limits.md). It must be in an answer in which
// somebody had a part who went by its ring when the read was asked for: nodes
// that all have not heard of a ring may miss what others wrote by it.
#ifndef DOVETAIL_TESTS_SIM_JUDGE_QUORUM_WATCH_H_
#define DOVETAIL_TESTS_SIM_JUDGE_QUORUM_WATCH_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "crdt/operation.h"
#include "replica/request.h"
#include "tests/sim/stream.h"
#include "tests/sim/world/sim_cluster.h"

namespace dovetail::sim {

class QuorumWatch {
 public:
  // A strict read of one of the two objects at a random node.
  void ReadAny(SimCluster& cluster, Stream& chance);
  // At this one, and at a quorum: of a plan.
  void Read(SimCluster& cluster, uint32_t node, const crdt::ObjectId& object);
  static bool IsWatched(const crdt::ObjectId& object);

  // By the ring of who coordinated a write.
  struct Copies {
    uint32_t coordinator = 0;
    replica::RingStamp ring;
    bool all_knew = false;  // that ring, all the time
    uint32_t owners = 0;    // of its partition
    uint32_t held = 0;      // by so many of them
    bool fsync = false;
  };
  // A write of one operation was acknowledged.
  void OnAcknowledged(const SimCluster& cluster, const crdt::Operation& what,
                      std::optional<uint64_t> id, const Copies& copies);
  // Somebody is about to remove it.
  void MayRemove(const std::string& element) { removed_.insert(element); }
  void OnStopped(uint32_t node, Death death);

  // They have request numbers of their own.
  static bool IsQuorums(replica::RequestId id) {
    return static_cast<uint64_t>(id) >= kFirstRequest &&
           static_cast<uint64_t>(id) < 2 * kFirstRequest;
  }
  bool Awaits(replica::RequestId id) const { return asked_.contains(id); }
  void Forget(replica::RequestId id) { asked_.erase(id); }
  // Of which object, and when. Requires: it was asked for.
  std::pair<crdt::ObjectId, int64_t> AskedFor(replica::RequestId id) const;
  // What is wrong with the answer; empty: nothing. Requires: it was asked for.
  std::string Judge(const SimCluster& cluster, replica::RequestId id,
                    const replica::ReadReply& reply);
  // Answers that were judged with something to be seen.
  uint64_t judged() const { return judged_; }

 private:
  static constexpr uint64_t kFirstRequest = uint64_t{1} << 60;

  struct Write {
    bool exact = false;
    int64_t amount = 0;
    std::string element;
    std::optional<uint64_t> id;  // the same one again adds nothing
    Copies copies;
    int64_t at_us = 0;
  };
  struct Asked {
    uint32_t node = 0;
    bool exact = false;
    bool one = false;  // R = 1
    int64_t at_us = 0;
    // By what rings the nodes went then; epoch 0: it did not run.
    std::vector<replica::RingStamp> rings;
    std::vector<Write> writes;  // acknowledged before
  };
  void Ask(SimCluster& cluster, Asked asked);
  // Whether an answer of `nodes` has to show it.
  static bool MustShow(const SimCluster& cluster, const Asked& asked,
                       const Write& write,
                       const std::vector<replica::NodeId>& nodes);

  std::vector<Write> writes_;
  std::map<replica::RequestId, Asked> asked_;
  std::set<std::string> removed_;
  std::set<uint32_t> forgetful_;  // nodes whose disks were replaced
  uint64_t next_request_ = kFirstRequest;
  uint64_t judged_ = 0;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_JUDGE_QUORUM_WATCH_H_
