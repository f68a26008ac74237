#include "net/node.h"

#include <algorithm>
#include <chrono>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "net/admin/backup_runner.h"
#include "net/admin/bucket_admin.h"
#include "net/admin/cluster_view.h"
#include "net/admin/edge_info.h"
#include "net/admin/maintenance_runner.h"
#include "net/admin/redis_admin.h"
#include "net/admin/rights_admin.h"
#include "net/admin/ring_admin.h"
#include "net/client_types.h"
#include "net/host/output_queue.h"
#include "net/host/shard_answers.h"
#include "net/metrics/load_watch.h"
#include "net/metrics/node_monitor.h"
#include "net/rpc/ring_waits.h"
#include "net/wire/dovetail.capnp.h"
#include "replica/cluster/placement_of.h"
#include "replica/cluster/ring.h"
#include "replica/hash.h"
#include "replica/shard/shard.h"

namespace dovetail::net {
namespace {

using replica::NodeId;

// Of those who speak plain to a node with an identity, in one view.
constexpr size_t kPlainClientsShown = 20;

}  // namespace

class Node::Impl : public std::enable_shared_from_this<Node::Impl> {
 public:
  Impl(EventLoop& loop, Config config, Hooks hooks)
      : loop_(loop),
        config_(std::move(config)),
        self_(replica::NodeIdOf(config_.cluster, config_.name)),
        hooks_(std::move(hooks)),
        rights_(loop, config_.trust),
        started_(std::chrono::steady_clock::now()) {}

  absl::Status Start(replica::Storage& storage);
  absl::Status Stop();

  RpcServer& rpc() { return *rpc_; }
  BackupRunner& backups() { return *backups_; }
  ClusterDriver& cluster() { return *cluster_; }
  Host& host() { return *host_; }
  CommandPort& commands() { return *commands_; }
  MetricsServer& metrics() { return *metrics_; }
  NodeMonitor& monitor() { return *monitor_; }

 private:
  absl::Status StartHost(replica::Storage& storage);
  absl::Status StartRpc();
  absl::Status StartCluster();
  ClusterDriver::Events ClusterEvents();
  absl::Status StartMetrics();
  void OnOutput(HostOutput output);

  // Asks the first `shards` shards (0: all) for `read`'s result and calls
  // `done` with all of them, in order of the shards, on the loop's thread.
  template <class T>
  void Gather(std::function<T(replica::Shard&)> read,
              std::function<void(std::vector<T>)> done, uint32_t shards = 0) {
    shard_answers_.Gather<T>(*host_, shards == 0 ? host_->shards() : shards,
                             std::move(read), std::move(done));
  }
  void Status(std::function<void(const NodeStatus&)> done);
  void Digests(std::function<void(const NodeDigests&)> done);
  NodeStatus OwnStatus() const;
  void View(bool whole, std::function<void(const ClusterView&)> done);
  void Admin(ClusterAdmin admin,
             std::function<void(const absl::StatusOr<PlanView>&)> done);
  void Buckets(BucketRequest request,
               std::function<void(const absl::StatusOr<BucketPage>&)> done);
  void Inspect(
      const crdt::ObservedToken& asked,
      std::function<void(const absl::StatusOr<replica::ObjectCopy>&)> done);
  void StartLoad();
  uint64_t DataBytes() const;

  EventLoop& loop_;
  const Config config_;
  const NodeId self_;
  const Hooks hooks_;
  RightsAdmin rights_;
  const std::shared_ptr<RequestRecords> records_ =
      std::make_shared<RequestRecords>();
  const std::chrono::steady_clock::time_point started_;
  ShardAnswers shard_answers_{loop_};
  OutputQueue outputs_;
  std::unique_ptr<Host> host_;
  std::unique_ptr<CommandPort> commands_;
  std::unique_ptr<RpcServer> rpc_;
  std::unique_ptr<ClusterDriver> cluster_;
  std::unique_ptr<MetricsServer> metrics_;
  std::shared_ptr<LoadWatch> load_;
  std::shared_ptr<BucketMeter> buckets_;
  std::shared_ptr<MaintenanceRunner> maintenance_;
  std::shared_ptr<NodeMonitor> monitor_;
  std::shared_ptr<RingAdmin> ring_admin_;
  std::shared_ptr<RedisAdmin> redis_admin_;
  replica::DiskId disk_ = 0;
  EdgeInfoCache edge_info_{config_.cluster};
  replica::RingStamp placed_;  // the ring that the shards know
  RingWaits ring_waits_{loop_};
  std::unique_ptr<BackupRunner> backups_;
};

absl::Status Node::Impl::Start(replica::Storage& storage) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto actors,
                            replica::RecordedActors(storage));
  disk_ = crdt::ActorBits(actors.empty() ? config_.actor : actors.front());
  DOVETAIL_RETURN_IF_ERROR(StartHost(storage));
  buckets_ = std::make_shared<BucketMeter>(loop_, *host_, storage, hooks_.log);
  if (const absl::Status loaded = buckets_->Load(); !loaded.ok()) {
    hooks_.log(
        absl::StrCat("cannot read which buckets exceed their quotas, so they "
                     "accept writes until they are measured: ",
                     loaded.message()));
  }
  DOVETAIL_RETURN_IF_ERROR(StartRpc());
  DOVETAIL_RETURN_IF_ERROR(StartCluster());
  DOVETAIL_RETURN_IF_ERROR(StartMetrics());
  ring_admin_ = std::make_shared<RingAdmin>(loop_, *cluster_);
  redis_admin_ = std::make_shared<RedisAdmin>(loop_, *cluster_, *commands_);
  if (config_.has_redis_port) redis_admin_->KeepTrying();
  StartLoad();
  monitor_ = std::make_shared<NodeMonitor>(
      NodeMonitor::Parts{loop_, config_, hooks_, *host_, *rpc_, *commands_,
                         *cluster_, *load_, *buckets_});
  monitor_->Start();
  maintenance_ = std::make_shared<MaintenanceRunner>(MaintenanceRunner::Parts{
      loop_, *host_, *cluster_, *buckets_, storage, records_->traffic,
      config_.actor, hooks_.maintain, hooks_.housekeeping});
  maintenance_->Start();
  return absl::OkStatus();
}

absl::Status Node::Impl::StartHost(replica::Storage& storage) {
  const replica::CommittedRing& committed = *config_.config.ring;
  DOVETAIL_ASSIGN_OR_RETURN(const replica::Placement placement,
                            replica::PlacementOf(committed));
  placed_ = committed.stamp();
  const Host::Config config{.options = config_.host,
                            .shard = config_.shard,
                            .placement = placement,
                            .ring = placed_,
                            .self = self_,
                            .actor = config_.actor,
                            .region = config_.region,
                            .flags = config_.config.flags(),
                            .disk = disk_};
  // Turns end on shard threads; sockets belong to the loop's.
  auto on_output = [this, weak = weak_from_this()](HostOutput output) {
    if (!outputs_.Push(std::move(output))) return;
    loop_.Soon([weak] {
      const auto self = weak.lock();
      if (self == nullptr) return;
      for (HostOutput& one : self->outputs_.Take())
        self->OnOutput(std::move(one));
    });
  };
  DOVETAIL_ASSIGN_OR_RETURN(
      host_, Host::Start(config, storage, on_output, hooks_.fatal));
  commands_ =
      std::make_unique<CommandPort>(loop_, *host_, placement.partitions());
  return absl::OkStatus();
}

absl::Status Node::Impl::StartRpc() {
  backups_ = std::make_unique<BackupRunner>(loop_, hooks_.backup);
  RpcServer::Backend backend;
  backend.hello = {.protocol_version = wire::PROTOCOL_VERSION,
                   .oldest_protocol_version = wire::OLDEST_PROTOCOL_VERSION,
                   .server = absl::StrCat("dovetaild ", config_.version),
                   .node = self_,
                   .node_name = config_.name,
                   .partitions = config_.config.ring->ring().partitions};
  backend.ring = [this] { return placed_; };
  backend.time_ms = [this] { return host_->ClusterTimeMs(); };
  backend.edge_info = [this] { return edge_info_.Get(cluster_->cluster()); };
  backend.catch_up = [this](const replica::RingStamp& ring, auto go) {
    ring_waits_.Add(ring, std::move(go));
    cluster_
        ->Do([&](replica::Cluster& cluster, absl::Duration now) {
          cluster.HandleClientRing(ring, now);
          return absl::OkStatus();
        })
        .IgnoreError();  // logged
  };
  backend.submit = [this](std::vector<replica::ClientRequest> requests,
                          uint64_t source) {
    return host_->Submit(std::move(requests), source);
  };
  backend.follow = std::bind_front(&Host::Follow, host_.get());
  backend.status = [this](Allowed<AskStatus>, auto done) {
    Status(std::move(done));
  };
  backend.digests = [this](Allowed<AskDigests>, auto done) {
    Digests(std::move(done));
  };
  backend.cluster = [this](Allowed<AskCluster> ask, auto done) {
    View(ask->whole, std::move(done));
  };
  backend.admin = [this](Allowed<ClusterAdmin> admin, auto done) {
    Admin(*std::move(admin), std::move(done));
  };
  backend.buckets = [this](Allowed<BucketRequest> request, auto done) {
    Buckets(*std::move(request), std::move(done));
  };
  backend.backup = [this](Allowed<MakeBackup> backup, auto done) {
    backups_->Run(backup->name, std::move(done));
  };
  backend.rights = [this](Allowed<RightsRequest> request) {
    return rights_.Run(*request, *cluster_, WallMs());
  };
  backend.inspect = [this](Allowed<AskInspect> ask, auto done) {
    Inspect(ask->token, std::move(done));
  };
  backend.maintain = [this](Allowed<MaintenanceRequest> request, auto done) {
    maintenance_->Run(*std::move(request), std::move(done));
  };
  backend.rules = rights_.rules();
  backend.records = records_;
  records_->partition_of = [this](absl::string_view bucket,
                                  absl::string_view key) {
    return replica::PartitionOf(
        bucket, key, config_.config.ring->ring().partitions, host_->redis());
  };
  backend.memory_used = hooks_.memory_used;
  backend.log = hooks_.log;
  DOVETAIL_ASSIGN_OR_RETURN(rpc_,
                            RpcServer::Open(loop_, config_.listen, config_.rpc,
                                            std::move(backend), config_.trust));
  return absl::OkStatus();
}

absl::Status Node::Impl::StartCluster() {
  ClusterDriver::Config config;
  config.self = {.cluster = config_.cluster,
                 .node = self_,
                 .partitions = config_.config.ring->ring().partitions,
                 .incarnation = config_.actor,
                 .name = config_.name,
                 .peer_address = config_.peer_address,
                 .client_address = AdvertisedAddress(config_.client_address,
                                                     rpc_->endpoint()),
                 .zone = config_.zone,
                 .region = config_.region,
                 .redis_address = config_.redis_address};
  config.self.nonce = disk_;
  config.voting = config_.voting;
  config.listen = config_.peer_listen;
  config.config = config_.config;
  config.peers = config_.peers;
  config.announcements = config_.announcements;
  config.incarnation = config_.incarnation;
  config.membership = config_.membership;
  config.links = config_.links;
  config.trust = config_.trust;
  DOVETAIL_ASSIGN_OR_RETURN(
      cluster_, ClusterDriver::Open(loop_, std::move(config), ClusterEvents()));
  return absl::OkStatus();
}

ClusterDriver::Events Node::Impl::ClusterEvents() {
  ClusterDriver::Events events;
  events.post = [this](const replica::ShardControl::Any& input) {
    using replica::ShardControl;
    if (const auto* it = std::get_if<ShardControl::NewBuckets>(&input)) {
      edge_info_.SetBuckets(*it->buckets);
      records_->SetBuckets(*it->buckets);
      return buckets_->SetBuckets(it->buckets);  // which marks those over quota
    }
    host_->Post(input);
    if (const auto* it = std::get_if<ShardControl::NewPlacement>(&input))
      ring_waits_.OnRing(placed_ = it->ring);
  };
  events.collect_stats = [this](auto done) {
    Gather<replica::ShardStats>(&replica::Shard::stats, std::move(done));
  };
  events.on_rights = [this](const std::vector<replica::RightsRule>& rules) {
    rights_.OnRules(rules);
    edge_info_.OnPermissionsChanged();
  };
  events.on_messages = [this](NodeId from, auto messages) {
    host_->Deliver(from, std::move(messages));
  };
  events.log = hooks_.log;
  events.on_duplicate = [this](absl::string_view why) {
    // A peer that has just restarted may have met the copy first.
    if (hooks_.duplicate && !monitor_->IsEstablished()) hooks_.duplicate(why);
  };
  events.save_announcements = hooks_.save_announcements;
  events.save = hooks_.save ? hooks_.save : [](const auto&, const auto&) {
    return absl::OkStatus();
  };
  events.on_adopt = hooks_.adopt;
  if (config_.hand_over) events.handed_over = hooks_.handed_over;
  return events;
}

absl::Status Node::Impl::StartMetrics() {
  if (!config_.metrics_listen) return absl::OkStatus();
  auto opened = MetricsServer::Open(
      loop_, *config_.metrics_listen, config_.metrics,
      [this](auto done) { monitor_->CollectMetrics(std::move(done)); },
      config_.trust,
      {[this] { return monitor_->CheckReady(); }, hooks_.console,
       [this] { return monitor_->CheckCaughtUp(); }});
  if (!opened.ok()) {
    return absl::Status(
        opened.status().code(),
        absl::StrCat("metrics_listen: ", opened.status().message()));
  }
  metrics_ = *std::move(opened);
  hooks_.log(
      absl::StrCat("metrics: ", config_.trust == nullptr ? "http" : "https",
                   "://", ToString(metrics_->endpoint()), "/metrics"));
  return absl::OkStatus();
}

void Node::Impl::OnOutput(HostOutput output) {
  for (const std::string& line : output.notices) hooks_.log(line);
  if (cluster_ != nullptr) {
    for (auto& frame : output.frames) {
      cluster_->Send(frame.to, std::move(frame.bytes));
    }
  }
  if (rpc_ == nullptr) return;
  commands_->OnOutput(output);
  rpc_->OnReplies(std::move(output.replies));
  rpc_->OnFollowReplies(std::move(output.follows));
}

void Node::Impl::Status(std::function<void(const NodeStatus&)> done) {
  using Part = std::pair<replica::ShardStats, std::vector<replica::Transfer>>;
  Gather<Part>(
      [](replica::Shard& shard) {
        return Part(shard.stats(), shard.Transfers());
      },
      [this, done](const std::vector<Part>& parts) {
        NodeStatus status = OwnStatus();
        // Right after a commit, the last sample has no transfers yet.
        const bool sampled = !status.transfers.empty();
        for (const auto& [stats, transfers] : parts) {
          status.shards.push_back(stats);
          if (sampled) continue;
          for (const auto& one : transfers)
            status.transfers.emplace_back().transfer = one;
        }
        done(status);
      });
}

NodeStatus Node::Impl::OwnStatus() const {
  NodeStatus status;
  status.id = self_;
  status.name = config_.name;
  status.version = config_.version;
  status.uptime = absl::FromChrono(std::chrono::steady_clock::now() - started_);
  status.actor = config_.actor;
  status.partitions = config_.config.ring->ring().partitions;
  for (ClusterMember& member :
       MembersOf(cluster_->cluster(), cluster_->now())) {
    status.members.push_back({.id = member.id,
                              .name = std::move(member.name),
                              .address = std::move(member.client_address),
                              .up = member.reachable});
  }
  if (hooks_.storage) status.storage = hooks_.storage();
  if (load_ != nullptr) status.transfers = load_->transfers();
  return status;
}

void Node::Impl::View(bool whole,
                      std::function<void(const ClusterView&)> done) {
  ClusterView known = ViewOf(cluster_->cluster(), cluster_->now());
  known.cluster = config_.cluster;
  if (!whole) return done(ForRouting(std::move(known)));
  AddDetails(cluster_->cluster(), known);
  monitor_->AddHealth(known);
  known.data_bytes = DataBytes();
  if (config_.trust != nullptr) {
    AddIdentities(*config_.trust, cluster_->links(), known);
    known.plain_clients = rpc_->PlainClients(kPlainClientsShown);
  }
  if (monitor_->stalled()) return done(known);
  Gather<replica::ShardStats>(
      &replica::Shard::stats,
      [done, view = std::move(known)](const auto& shards) mutable {
        for (const replica::ShardStats& shard : shards) {
          view.hints += shard.hints;
          view.hint_bytes += shard.hint_bytes;
        }
        done(view);
      });
}

void Node::Impl::Inspect(
    const crdt::ObservedToken& asked,
    std::function<void(const absl::StatusOr<replica::ObjectCopy>&)> done) {
  using Part = absl::StatusOr<std::optional<replica::ObjectCopy>>;
  Gather<Part>(
      [asked](replica::Shard& shard) { return shard.Inspect(asked); },
      [done](const std::vector<Part>& parts) {
        for (const Part& part : parts) {
          if (!part.ok()) return done(part.status());
          if (*part) return done(**part);
        }
        done(absl::UnavailableError("the key's placement is changing; retry"));
      });
}

void Node::Impl::Admin(
    ClusterAdmin admin,
    std::function<void(const absl::StatusOr<PlanView>&)> done) {
  if (std::holds_alternative<EnableRedis>(admin)) {
    const absl::Duration deadline = cluster_->now() + replica::kVoteTimeout / 2;
    return redis_admin_->Enable(deadline, [this, done](absl::Status opened) {
      opened.ok() ? Admin(ShowPlan{}, done) : done(std::move(opened));
    });
  }
  // What the others said of their data may be a moment old; what this node
  // says, not.
  cluster_->RefreshHoldings([this, admin = std::move(admin), done] {
    ring_admin_->Run(admin, done);
  });
}

void Node::Impl::Buckets(
    BucketRequest request,
    std::function<void(const absl::StatusOr<BucketPage>&)> done) {
  if (const auto* list = std::get_if<ListBuckets>(&request)) {
    if (!list->in_use) {
      return done(PageOfBuckets(cluster_->cluster(), *list, {}));
    }
    // The index of objects is the node's: one shard can read it all.
    using Names = absl::StatusOr<std::vector<std::string>>;
    return Gather<Names>(
        [after = list->after](replica::Shard& shard) {
          return shard.BucketsInUse(after, kBucketsPerPage);
        },
        [this, list = *list, done](std::vector<Names> parts) {
          if (!parts[0].ok()) return done(parts[0].status());
          done(PageOfBuckets(cluster_->cluster(), list, *parts[0]));
        },
        /*shards=*/1);
  }
  absl::StatusOr<BucketPage> page = BucketPage();
  const absl::Status stored = cluster_->Do(
      [&](replica::Cluster& cluster, absl::Duration now) -> absl::Status {
        page = RunBucketRequest(cluster, request, WallMs(), now);
        return absl::OkStatus();
      });
  if (page.ok() && !stored.ok()) page = stored;
  done(page);
}

uint64_t Node::Impl::DataBytes() const {
  // What tables hold, and what is not in tables yet.
  uint64_t bytes = 0;
  if (!hooks_.storage) return bytes;
  for (const auto& [name, value] : hooks_.storage()) {
    if (name == "live_data_bytes" || name == "memtable_bytes") bytes += value;
  }
  return bytes;
}

void Node::Impl::StartLoad() {
  load_ = std::make_shared<LoadWatch>(
      loop_, *host_,
      LoadWatch::Config{
          .data_bytes = [this] { return DataBytes(); },
          .tell =
              [this](replica::NodeLoad load) {
                if (hooks_.disk_space) {
                  const std::filesystem::space_info space = hooks_.disk_space();
                  load.disk_bytes = space.capacity;
                  load.disk_free_bytes = space.available;
                }
                cluster_->SetLoad(std::move(load));
              },
          .transfer_bytes_per_second = config_.shard.transfer_bytes_per_second,
          .log = hooks_.log});
  load_->Start();
}

void Node::Impl::Digests(std::function<void(const NodeDigests&)> done) {
  using Part = std::vector<replica::PartitionDigest>;
  Gather<Part>([](replica::Shard& shard) { return shard.Digests(); },
               [this, done](std::vector<Part> parts) {
                 NodeDigests digests;
                 digests.id = self_;
                 digests.name = config_.name;
                 for (Part& part : parts) {
                   digests.partitions.insert(digests.partitions.end(),
                                             part.begin(), part.end());
                 }
                 std::sort(digests.partitions.begin(), digests.partitions.end(),
                           [](const auto& a, const auto& b) {
                             return a.partition < b.partition;
                           });
                 done(digests);
               });
}

absl::Status Node::Impl::Stop() {
  shard_answers_.Stop();
  if (backups_ != nullptr) backups_->Abandon();
  monitor_.reset();
  maintenance_.reset();
  load_.reset();
  ring_admin_.reset();
  redis_admin_.reset();
  metrics_.reset();
  rpc_.reset();
  commands_.reset();
  cluster_.reset();
  buckets_.reset();
  return host_ == nullptr ? absl::OkStatus() : host_->Stop();
}

absl::StatusOr<std::unique_ptr<Node>> Node::Open(EventLoop& loop, Config config,
                                                 replica::Storage& storage,
                                                 Hooks hooks) {
  DOVETAIL_CHECK(config.config.ring.has_value());
  auto impl = std::make_shared<Impl>(loop, std::move(config), std::move(hooks));
  const absl::Status started = impl->Start(storage);
  if (!started.ok()) return started;
  return std::unique_ptr<Node>(new Node(std::move(impl)));
}

Node::Node(std::shared_ptr<Impl> impl) : impl_(std::move(impl)) {}
Node::~Node() { Stop().IgnoreError(); }
void Node::Drain(absl::Duration max, std::function<void()> done) {
  impl_->backups().Abandon();
  impl_->rpc().Drain(max, std::move(done));
}
std::string Node::unfinished_backup() const {
  return impl_->backups().running();
}
absl::Status Node::Stop() { return impl_->Stop(); }
const Endpoint& Node::client_endpoint() const {
  return impl_->rpc().endpoint();
}
const Endpoint& Node::peer_endpoint() const {
  return impl_->cluster().links().endpoint();
}
const Endpoint& Node::metrics_endpoint() const {
  return impl_->metrics().endpoint();
}
PeerLinks& Node::peers() { return impl_->cluster().links(); }
ClusterDriver& Node::cluster() { return impl_->cluster(); }
Host& Node::host() { return impl_->host(); }
RpcServer& Node::clients() { return impl_->rpc(); }
CommandPort& Node::commands() { return impl_->commands(); }
absl::Status Node::CheckReady() const { return impl_->monitor().CheckReady(); }

}  // namespace dovetail::net
