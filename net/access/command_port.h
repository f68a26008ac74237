// The way into a node for clients that speak another protocol than ours
// (src/redis/). What passes has passed a gate, and waits in the same lines of
// the shards as everybody's requests. On the loop's thread.
#ifndef DOVETAIL_NET_ACCESS_COMMAND_PORT_H_
#define DOVETAIL_NET_ACCESS_COMMAND_PORT_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/statusor.h"
#include "net/access/gate.h"
#include "net/client_types.h"
#include "net/host/host.h"
#include "net/io/event_loop.h"
#include "replica/measure/request_stats.h"
#include "replica/protocol/command_request.h"

namespace dovetail::net {

class CommandPort {
 public:
  using OnAnswers = std::function<void(replica::CommandReply)>;
  using OnListing = std::function<void(absl::StatusOr<replica::ListReply>)>;

  // The references must outlive it.
  CommandPort(EventLoop& loop, Host& host, uint32_t partitions)
      : loop_(loop), host_(host), partitions_(partitions) {}

  // Whether Redis support is enabled, as far as this node has heard.
  bool is_enabled() const { return host_.redis(); }
  // If it is not: Unavailable while that will pass by itself, and otherwise
  // FailedPrecondition with the remedy.
  absl::Status CheckEnabled() const {
    return is_enabled() ? absl::OkStatus() : obstacle_;
  }
  void SetObstacle(absl::Status why) { obstacle_ = std::move(why); }
  // The message of the latter kind, or empty.
  std::string fault() const {
    const absl::Status why = CheckEnabled();
    return std::string(absl::IsFailedPrecondition(why) ? why.message() : "");
  }
  replica::PartitionId PartitionOf(absl::string_view key) const;

  struct Run {
    replica::PartitionId partition{};
    // Of one bucket. They become the bucket and the commands of `batch`.
    std::vector<Allowed<CommandCall>> commands;
    replica::CommandBatch batch;
    OnAnswers done;
    bool waits = false;  // as in CommandRequest
  };
  // `source`: as in Host::Submit. Each `done` runs once, never inside the call,
  // unless the node stops first.
  void Submit(std::vector<Run> runs, uint64_t source);
  void List(Allowed<ListCall> call, uint64_t source, OnListing done);
  // The first of the databases of Redis in which any owner has an object; empty
  // if there is none. Errors: of a listing that all owners answer.
  void FindDatabaseInUse(std::function<void(absl::StatusOr<std::string>)> done);

  // Takes out what is for this port.
  void OnOutput(HostOutput& output);

  // Counted by the listener, which knows whether it will retry.
  replica::RequestCounts& outcomes() { return outcomes_; }

 private:
  void StartListing(replica::ListRequest request,
                    const replica::RequestOptions& options, uint64_t source,
                    OnListing done);
  // In a later round of the loop.
  void Refuse(HostOutput refusals);

  EventLoop& loop_;
  Host& host_;
  const uint32_t partitions_;
  uint64_t next_id_ = 1;
  absl::Status obstacle_ = absl::UnavailableError("the node is starting");
  replica::RequestCounts outcomes_;
  absl::flat_hash_map<replica::RequestId, OnAnswers> runs_;
  absl::flat_hash_map<replica::RequestId, OnListing> listings_;
  // Last, so first to go: what a posted task holds on to.
  const std::shared_ptr<CommandPort*> self_ =
      std::make_shared<CommandPort*>(this);
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ACCESS_COMMAND_PORT_H_
