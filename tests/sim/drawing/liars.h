// Clients that lie with tokens: they remove and reset at keys of their own what
// nobody has read there. What they name is another's: a write that is yet to
// come, of any node or session; one at another key; or one that nobody will
// ever make. Whatever they say, everybody else must see what they would have
// seen without them: the oracle is not told of it. Only their own keys are not
// judged, but for being the same on all nodes.
//
// A device that lies sends the same under ids: in any order and with gaps, with
// any time, again and again and at any node. And it follows what others write
// with cursors that it has made up.
//
// A third kind sends several nodes different operations under the same numbers,
// or under runs that overlap. Replicas then differ at its keys for a while.
#ifndef DOVETAIL_TESTS_SIM_DRAWING_LIARS_H_
#define DOVETAIL_TESTS_SIM_DRAWING_LIARS_H_

#include <cstdint>
#include <set>
#include <vector>

#include "crdt/dot.h"
#include "crdt/operation.h"
#include "replica/request.h"
#include "tests/sim/stream.h"
#include "tests/sim/world/sim_cluster.h"

namespace dovetail::sim {

class Liars {
 public:
  // One of them tells a random node something.
  void LieAny(SimCluster& cluster, Stream& chance);
  void LieAsDevice(SimCluster& cluster, Stream& chance);
  void ReuseNumbers(SimCluster& cluster, Stream& chance);

  // The only actor of which a dot may name two events.
  static constexpr crdt::ActorId kReuser =
      crdt::MakeActorId(crdt::ActorKind::kSession, 0x11D);

  // Their requests have numbers of their own.
  static bool IsLiars(replica::RequestId id) {
    return static_cast<uint64_t>(id) >= kFirstRequest &&
           static_cast<uint64_t>(id) < 2 * kFirstRequest;
  }
  static bool IsTheirs(const crdt::ObjectId& object);

 private:
  static constexpr uint64_t kFirstRequest = uint64_t{1} << 59;

  // Whether it is time for another: a lie makes turns, and turns make lies.
  static bool IsDue(const SimCluster& cluster, int64_t& not_before_us);
  void Write(SimCluster& cluster, uint32_t node, replica::WriteRequest write);
  void Upload(SimCluster& cluster, uint32_t node, Stream& chance);
  void Follow(SimCluster& cluster, uint32_t node, Stream& chance);

  int64_t not_before_us_ = 0;
  int64_t device_not_before_us_ = 0;
  int64_t reuse_not_before_us_ = 0;
  uint64_t next_reused_ = 1;
  std::vector<replica::WriteRequest> uploaded_;
  std::set<crdt::Dot> ids_;  // of these
  uint64_t next_request_ = kFirstRequest;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_DRAWING_LIARS_H_
