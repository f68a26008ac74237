// A whole node: shards, the cluster and its links, and the door for clients,
// wired together on one EventLoop. What `dovetaild` runs, and what tests run
// several of in one process.
#ifndef DOVETAIL_NET_NODE_H_
#define DOVETAIL_NET_NODE_H_

#include <cstdint>
#include <filesystem>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "crdt/dot.h"
#include "net/access/command_port.h"
#include "net/client_types.h"
#include "net/health_report.h"
#include "net/host/host.h"
#include "net/io/endpoint.h"
#include "net/io/event_loop.h"
#include "net/metrics/metrics_server.h"
#include "net/metrics/process_counter.h"
#include "net/peer/cluster_driver.h"
#include "net/peer/peer_link.h"
#include "net/rpc/rpc_server.h"
#include "replica/cluster/cluster_config.h"
#include "replica/cluster/membership_options.h"
#include "replica/ids.h"
#include "replica/options.h"
#include "replica/store/storage.h"

namespace dovetail::net {

class Node {
 public:
  struct Config {
    std::string cluster;
    std::string name;  // unique in the cluster; with it the node's id
    std::string zone;
    std::string region;
    replica::ClusterConfig config;             // with a ring
    std::vector<replica::MemberRecord> peers;  // whom to dial at the start
    replica::Announcements announcements;      // as stored
    uint64_t incarnation = 1;  // larger with each start (membership.h)
    Endpoint listen;           // for clients
    Endpoint peer_listen;      // for the other nodes
    // For Prometheus; without it, nowhere.
    std::optional<Endpoint> metrics_listen;
    // HOST:PORT that others are told; empty: where it listens.
    std::string client_address;
    std::string peer_address;
    std::string redis_address;    // as PeerHello has it
    bool has_redis_port = false;  // it then enables Redis support
    std::string version;          // of the program, for `status`
    // Drawn at random at this start and recorded in the storage.
    crdt::ActorId actor{};
    HostOptions host;
    replica::ShardOptions shard;
    replica::MembershipOptions membership;
    PeerLinkOptions links;
    RpcServerOptions rpc;
    MetricsServerOptions metrics;
    // Who this node is; null: connections are plain.
    std::shared_ptr<Trust> trust;
    // It came to bring what it holds to the owners and goes when they have it.
    bool hand_over = false;
    replica::VotingOptions voting;
    uint64_t disk_reserve_bytes = 0;  // of the storage, for health reports
  };
  struct Hooks {
    // One line for people; on the loop's thread.
    std::function<void(absl::string_view)> log;
    // On a shard's thread: the log could not be made durable. Ends the process.
    std::function<void(const absl::Status&)> fatal;
    // Numbers of the storage engine for `status`; on the loop's thread. May be
    // empty.
    std::function<std::vector<std::pair<std::string, uint64_t>>()> storage;
    // What the process has allocated, in bytes; on the loop's thread, ten times
    // a second. May be empty: then memory has no budget.
    std::function<uint64_t()> memory_used = nullptr;
    // Makes the cluster's configuration durable, and who else is known; on the
    // loop's thread. May be empty, for nodes that forget.
    std::function<absl::Status(const replica::ClusterConfig&,
                               const std::vector<replica::MemberRecord>&)>
        save;
    // Copies the data to a backup of this name; on a thread of its own, one at
    // a time. May be empty, for nodes without backups.
    std::function<absl::StatusOr<BackupMade>(const std::string& name)> backup =
        nullptr;
    // With Config::hand_over: nothing is held any more, and the others know
    // that this node leaves. On the loop's thread, once.
    std::function<void()> handed_over = nullptr;
    // As `save`, for what nodes have announced.
    std::function<absl::Status(const replica::Announcements&)>
        save_announcements = nullptr;
    // On the loop's thread, for each scrape.
    std::function<std::vector<ProcessCounter>()> counters = nullptr;
    // On the loop's thread, if the node had no data a moment ago.
    std::function<void(const replica::ClusterEvent::Adopt&)> adopt = nullptr;
    // Of the file system that has the data; zeros if unknown. Once a second.
    std::function<std::filesystem::space_info()> disk_space = nullptr;
    // Since 1970; 0: none. Once a second.
    std::function<uint64_t()> last_backup_ms = nullptr;
    // Serves the other paths of `metrics_listen`.
    HttpServer::Handler console = nullptr;
    // Both run on one thread of their own (admin/maintenance_runner.h).
    std::function<absl::StatusOr<MaintenanceReply>(const MaintenanceRequest&)>
        maintain = nullptr;
    std::function<void()> housekeeping = nullptr;
    // On the loop's thread: a peer has seen this node's original running beside
    // it.
    std::function<void(absl::string_view why)> duplicate = nullptr;
    // Nullopt without a web port. On the loop's thread, once a second.
    std::function<std::optional<TokenKeysReport>()> token_keys = nullptr;
  };

  // Opens the shards, then starts to listen and to dial. Runs while `loop`
  // does; `loop` and `storage` must outlive it.
  // Errors: of Host::Start, ClusterDriver::Open, RpcServer::Open and
  // MetricsServer::Open.
  static absl::StatusOr<std::unique_ptr<Node>> Open(EventLoop& loop,
                                                    Config config,
                                                    replica::Storage& storage,
                                                    Hooks hooks);
  // Stops as Stop() does.
  ~Node();
  Node(const Node&) = delete;
  Node& operator=(const Node&) = delete;

  // Before a Stop(): turns new clients and calls away and answers the calls in
  // flight, but a backup's, which may take for ever; `done` runs once, on the
  // loop's thread, when that is over or after `max`. At most once.
  void Drain(absl::Duration max, std::function<void()> done);

  // Closes the door and the links, lets the shards finish what is queued, and
  // makes everything durable. Errors: of Host::Stop.
  absl::Status Stop();
  // The backup that is still being made, by its name; empty: none is. The
  // destructor waits for it.
  std::string unfinished_backup() const;

  // Where it really listens.
  const Endpoint& client_endpoint() const;
  const Endpoint& peer_endpoint() const;
  // Requires: Config::metrics_listen.
  const Endpoint& metrics_endpoint() const;

  PeerLinks& peers();
  ClusterDriver& cluster();
  Host& host();
  RpcServer& clients();
  CommandPort& commands();
  // What /ready reports.
  absl::Status CheckReady() const;

 private:
  class Impl;
  explicit Node(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_NODE_H_
