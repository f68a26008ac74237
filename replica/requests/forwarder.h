// Requests that came to a node which owns nothing of their partition: an owner
// coordinates in its stead, since it holds what the operation is to observe and
// is one of the replicas that must answer anyway. An owner that is being filled
// passes requests on, too, and one with a full disk passes writes on.
//
//   Start        send the request to the owner that is preferred of those that
//                can be reached; none: the node stands in (it coordinates)
//   OnForward    at the owner: take it like a client's, under an id of its own
//   OnReplies    at the end of the owner's turn: the reply goes back as a
//                message, not to a client
//   OnForwarded  pass the reply on
//   OnPeerDown   a read goes to another owner, or is coordinated here. A write
//                is not tried again: the owner may have taken it
//   OnTimers     it may have been lost on the way: the same owner is sent it
//                again, each time after twice as long. Past the deadline: an
//                error that says the write may still take effect
//
// A message may come twice, or so late that the receiver has restarted since; a
// counter must not be added to twice for that. So requests are numbered from
// process to process, by partition, and a number is taken once. A write that is
// sent again keeps its number and the process that it was meant for.
//
// The writes of a pipeline (WriteRequest::pipeline) all go where its first one
// in that partition went. Each names the one before it, and is taken after it.
//
// A request is forwarded once. Its receiver coordinates it even if it has
// another idea of who owns what; whoever takes a write hands it over. Only a
// write with conditions goes on, until it has found the leaseholder.
#ifndef DOVETAIL_REPLICA_REQUESTS_FORWARDER_H_
#define DOVETAIL_REPLICA_REQUESTS_FORWARDER_H_

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "replica/requests/alarms.h"
#include "replica/requests/stop_notices.h"
#include "replica/shard/shard_core.h"
#include "replica/shard/shard_part.h"

namespace dovetail::replica {

class Forwarder final : public ShardPart {
 public:
  // `coordinate` takes care of a request at this node.
  using Coordinate = std::function<void(ClientRequest, PartitionId, Now)>;
  Forwarder(ShardCore& core, const StopNotices& stops, Coordinate coordinate)
      : core_(core), stops_(stops), coordinate_(std::move(coordinate)) {}

  // Whether the request is for somebody else: then it is on its way, and
  // `request` is used up.
  bool Start(ClientRequest& request, PartitionId partition, Now now);
  // To a node of the caller's choice. Requires: it can be reached.
  void SendTo(NodeId owner, ClientRequest request, PartitionId partition,
              Now now);
  // Whether `node` has asked not to be sent any.
  bool IsStopping(NodeId node, PartitionId partition) const {
    return stops_.IsStopping(node, partition);
  }
  // Whether a request that another node has forwarded is unanswered.
  bool serves_peers() const { return !origins_.empty(); }
  // The node that has forwarded this request here, if any.
  std::optional<NodeId> SenderOf(RequestId id) const;
  // The request to coordinate for `from`; nullopt: it has been here before, or
  // was meant for an earlier process of this node.
  std::optional<ClientRequest> OnForward(NodeId from, PartitionId partition,
                                         Forward forward);
  void OnForwarded(NodeId from, PartitionId partition, Forwarded forwarded);
  void OnPeerDown(NodeId peer, Now now) override;
  void OnTimers(Now now) override;
  void Round(Now now) override;
  // Turns the replies to other nodes' requests into messages.
  void OnReplies(std::vector<ClientReply> replies);

  absl::Duration next_deadline() const override { return alarms_.next(); }
  size_t in_flight() const override { return jobs_.size(); }

 private:
  struct Job {
    ClientRequest request;  // of a read: to send it again; else id and options
    PartitionId partition{};
    NodeId owner{};
    Patience patience;  // until it is sent again
    bool write = false;
    uint64_t number = 0;
    crdt::ActorId receiver{};  // the process that the number is for
    uint64_t after = 0;        // as in Forward
  };
  using Jobs = std::map<uint64_t, Job>;
  // The last write of a pipeline in one partition.
  struct Route {
    NodeId coordinator{};
    absl::Duration deadline;
    uint64_t number = 0;  // both as in Job; 0 if it stayed here
    crdt::ActorId receiver{};
  };

  bool MayForwardTo(NodeId node, PartitionId partition) const {
    return core_.peers.IsUp(node) && !IsStopping(node, partition);
  }
  // This node, if the request is to stay here.
  NodeId ChooseCoordinator(const ClientRequest& request, PartitionId partition);
  std::optional<NodeId> PickOwner(PartitionId partition,
                                  const ClientRequest& request) const;
  std::optional<NodeId> OwnerOfSession(PartitionId partition,
                                       const RequestOptions& options,
                                       crdt::ActorId session) const;
  bool HasSchemas();
  bool RelievesFullDisk(NodeId owner, const RequestOptions& options) const;
  absl::Duration ResendAfter(const Job& job) const;
  // To the process that its owner is now.
  void SendNew(uint64_t sequence, Job& job, Now now);
  void Send(uint64_t sequence, Job& job, Now now);
  void SendAgain(Jobs::iterator job, Now now);
  void End(Jobs::iterator job);

  ShardCore& core_;
  const StopNotices& stops_;
  const Coordinate coordinate_;
  std::shared_ptr<const BucketDefaults> buckets_;  // last seen
  bool has_schemas_ = false;                       // any of those
  Jobs jobs_;
  // By pipeline and partition, until their deadlines.
  std::map<std::pair<uint64_t, PartitionId>, Route> routes_;
  Alarms<uint64_t> alarms_;
  uint64_t next_sequence_ = 1;
  // Requests of other nodes, by the id they have here.
  struct Origin {
    NodeId node{};
    PartitionId partition{};
    ReadTicket ticket;
  };
  std::map<RequestId, Origin> origins_;
  uint64_t next_id_ = 1;
  // The numbers given out, by partition and receiving process; and those taken,
  // as if they were events of the sending process: a few intervals for each.
  // By partition, for the shards of two nodes need not be the same ones: two
  // of a sender may meet one of the receiver's.
  std::map<std::pair<PartitionId, crdt::ActorId>, uint64_t> numbers_;
  std::map<PartitionId, crdt::EventSet> taken_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_REQUESTS_FORWARDER_H_
