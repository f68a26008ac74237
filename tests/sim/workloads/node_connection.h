// An edge's connection to a simulated node. It decodes the calls and encodes
// the replies as the node's RPC server does.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_NODE_CONNECTION_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_NODE_CONNECTION_H_

#include <capnp/message.h>

#include <functional>
#include <memory>
#include <vector>

#include "net/wire/client_codec.h"
#include "net/wire/dovetail.capnp.h"
#include "src/client/connection/platform.h"
#include "tests/sim/world/driver.h"

namespace dovetail::sim {

// Each may be left out.
struct UploadHooks {
  // For each write that a node has accepted, also if the reply is lost.
  std::function<void(const replica::WriteRequest&, const replica::WriteReply&)>
      on_written = nullptr;
  // For each write that a node may have applied without reaching a majority.
  std::function<void(const replica::WriteRequest&)> on_minority = nullptr;
  // May change the results of a call on their way to the edge.
  std::function<void(std::vector<net::ClientResult>&)> on_results = nullptr;
};

inline uint64_t TrueWallMs(const Driver& world) {
  return kEpochMs + absl::ToInt64Milliseconds(world.now());
}

class NodeConnection final : public internal::Connection {
 public:
  // Requires: the node runs. The connection breaks soon after the node stops or
  // `is_cut` becomes true. The references must outlive the simulation's run.
  NodeConnection(Driver& world, size_t node, std::function<bool()> is_cut,
                 const UploadHooks& hooks);

  void Start(Events events) override;
  void Call(Method method, size_t bytes, Fill fill, OnReply done) override;
  void Defer(std::function<void()> task) override;
  size_t unfinished_bytes() const override { return 0; }
  void Drop(absl::Status reason) override;

 private:
  using Reply = std::function<void(Fill)>;

  bool IsBroken() const;
  void WatchForBreak();
  void Hello(const Reply& reply);
  void Execute(net::wire::ExecuteRequest::Reader request, const Reply& reply);
  void Follow(net::wire::Dovetail::FollowParams::Reader request,
              const Reply& reply);

  Driver& world_;
  const size_t node_;
  const crdt::ActorId process_;
  const uint64_t id_;
  const std::function<bool()> is_cut_;
  const UploadHooks& hooks_;
  Events events_;
  std::shared_ptr<char> open_ = std::make_shared<char>();  // null once dropped
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_NODE_CONNECTION_H_
