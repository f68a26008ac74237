// An edge of a workload, which talks to one node at a time.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_LINKED_EDGE_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_LINKED_EDGE_H_

#include <cstdint>
#include <functional>

#include "tests/edge/device.h"
#include "tests/sim/world/driver.h"

namespace dovetail::sim {

class LinkedEdge {
 public:
  // Is told of each write that a node has accepted.
  using OnWritten = std::function<void(const replica::WriteRequest&,
                                       const replica::WriteReply&)>;

  // The references must outlive it. `actors` is as of Device.
  LinkedEdge(Driver& world, uint64_t& actors, OnWritten on_written = nullptr);

  // Takes answers in, and sends what is due. Connects to `node` if it needs
  // another gateway.
  void Exchange(size_t node);
  // As `sync` does: a full disk's refusal is otherwise retried much later.
  void RetryIfIdle();
  // Runs the cluster until all is uploaded and downloaded; false if it never
  // is.
  bool Sync();
  // Answers that are on their way are lost.
  void HangUp();
  void Restart();

  Device& device() { return device_; }
  uint64_t wall_ms() const;

 private:
  void Send(const replica::UploadCall& call);
  void OnReply(const replica::UploadCall& call, size_t index,
               const replica::ClientReply& reply);

  Driver& world_;
  Device device_;
  const OnWritten on_written_;
  size_t gateway_ = 0;
  crdt::ActorId process_{};
  uint64_t connection_ = 0;  // 0: none
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_LINKED_EDGE_H_
