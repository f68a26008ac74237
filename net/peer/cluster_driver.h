// replica/cluster/control_plane.h in the world: its messages on peer links, its
// time from the clock, its timers on the event loop, its configuration on disk.
// All on the loop's thread: the node strand.
#ifndef DOVETAIL_NET_PEER_CLUSTER_DRIVER_H_
#define DOVETAIL_NET_PEER_CLUSTER_DRIVER_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/io/endpoint.h"
#include "net/io/event_loop.h"
#include "net/peer/peer_link.h"
#include "replica/cluster/control_plane.h"
#include "replica/cluster/membership_options.h"

namespace dovetail::net {

class ClusterDriver {
 public:
  struct Config {
    // Without a peer address: where it listens.
    PeerHello self;
    Endpoint listen;  // where the others reach it
    replica::ClusterConfig config;
    std::vector<replica::MemberRecord> peers;  // whom to dial at the start
    uint64_t incarnation = 0;                  // of gossip
    replica::Announcements announcements;      // as stored
    replica::MembershipOptions membership;
    PeerLinkOptions links;
    std::shared_ptr<Trust> trust;
    replica::VotingOptions voting;  // `save_config` is filled in
  };
  // All on the loop's thread.
  struct Events {
    // As NodeIo::Post and CollectStats.
    std::function<void(replica::ShardControl::Any)> post;
    std::function<void(std::function<void(std::vector<replica::ShardStats>)>)>
        collect_stats;
    // May be left out.
    std::function<void(const std::vector<replica::RightsRule>&)> on_rights;
    std::function<void(replica::NodeId, std::vector<replica::Message>)>
        on_messages;
    std::function<void(absl::string_view)> log;
    // Makes them durable; before others hear of them.
    std::function<absl::Status(const replica::ClusterConfig&,
                               const std::vector<replica::MemberRecord>&)>
        save;
    // Likewise; may be left out.
    std::function<absl::Status(const replica::Announcements&)>
        save_announcements;
    // May be left out.
    std::function<void(const replica::ClusterEvent::Adopt&)> on_adopt;
    // As in PeerLinks::Events.
    std::function<void(absl::string_view)> on_duplicate = nullptr;
    // As in ControlPlane::Setup.
    std::function<void()> handed_over = nullptr;
  };

  // `loop` must outlive it. Errors: of
  // PeerLinks::Open.
  static absl::StatusOr<std::unique_ptr<ClusterDriver>> Open(EventLoop& loop,
                                                             Config config,
                                                             Events events);
  // No event comes afterwards.
  ~ClusterDriver();
  ClusterDriver(const ClusterDriver&) = delete;
  ClusterDriver& operator=(const ClusterDriver&) = delete;

  // Runs `input` on the cluster, then does what comes of it. Errors: of
  // `input`, or Unavailable if its effect could not be stored here.
  absl::Status Do(
      absl::FunctionRef<absl::Status(replica::Cluster&, absl::Duration now)>
          input);
  // As in ControlPlane.
  void RefreshHoldings(std::function<void()> done);
  // A frame of the shards. Dropped unless the peer is admitted.
  void Send(replica::NodeId to, std::string frame);
  // What this node carries: for the others and for who asks it.
  void SetLoad(replica::NodeLoad load);
  const replica::Cluster& cluster() const;
  PeerLinks& links();
  absl::Duration now() const;

 private:
  class Impl;
  explicit ClusterDriver(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_PEER_CLUSTER_DRIVER_H_
