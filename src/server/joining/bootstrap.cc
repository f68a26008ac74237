#include "src/server/joining/bootstrap.h"

#include <algorithm>
#include <boost/asio/signal_set.hpp>
#include <csignal>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <random>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "net/io/steady_now.h"
#include "net/metrics/metrics_server.h"
#include "net/rpc/rendezvous_server.h"
#include "replica/cluster/rendezvous.h"
#include "src/server/joining/advertise.h"
#include "src/server/joining/seed_calls.h"
#include "src/server/joining/start.h"

namespace dovetail::server {
namespace {

using replica::RendezvousMessage;

constexpr absl::Duration kRendezvousTick = absl::Milliseconds(500);
constexpr absl::Duration kRendezvousRoundMax = absl::Seconds(6);
constexpr absl::Duration kLogAgainAfter = absl::Seconds(30);

// With the defaults of a new cluster.
Config AsFounder(Config config) {
  if (config.partitions == 0) config.partitions = kPartitionsDefault;
  if (config.replicas == 0) config.replicas = kReplicasDefault;
  return config;
}

RendezvousMessage Introduce(const Config& config) {
  const Advertised at = ChooseAdvertised(config, {}, AddressesOfMachine());
  std::random_device random;
  return {{replica::NodeIdOf(config.cluster, config.node), config.node,
           ToString(at.peer), ToString(at.client), config.zone, config.region},
          std::uniform_int_distribution<uint64_t>(1)(random),
          absl::StrCat("cluster=", config.cluster,
                       " bootstrap_expect=", config.bootstrap_expect,
                       " partitions=", config.partitions,
                       " replicas=", config.replicas,
                       " autopilot=", config.autopilot ? "true" : "false")};
}

absl::StatusOr<ClusterState> CreateCluster(
    Config& config, std::vector<replica::MemberRecord> nodes) {
  nodes.resize(std::min<size_t>(nodes.size(), kMembersMax));  // others join
  Config founder = AsFounder(config);
  founder.replicas =
      std::min(founder.replicas, static_cast<uint32_t>(nodes.size()));
  for (const replica::MemberRecord& node : nodes) {
    DOVETAIL_ASSIGN_OR_RETURN(const net::Endpoint peer,
                              net::ParseEndpoint(node.peer_address));
    founder.members.push_back(
        {node.name, peer, node.client_address, node.zone, node.region});
  }
  config.partitions = founder.partitions;
  config.joins_founders = true;
  return FoundedState(founder);
}

class Bootstrapper {
 public:
  Bootstrapper(Config& config, std::shared_ptr<net::Trust> trust,
               std::function<void(absl::string_view)> log)
      : config_(config), trust_(std::move(trust)), log_(std::move(log)) {}

  absl::StatusOr<ClusterState> Run() && {
    const auto why_waiting = [this] { return why_waiting_; };
    server_.emplace(loop_, trust_,
                    net::RendezvousServer::Backend{
                        [this](const RendezvousMessage& theirs) {
                          rendezvous_.OnCall(theirs, net::SteadyNow());
                          return rendezvous_.message();
                        },
                        why_waiting, log_});
    DOVETAIL_RETURN_IF_ERROR(server_->Listen(config_.client_endpoint));
    std::unique_ptr<net::MetricsServer> probes;
    if (config_.metrics_endpoint) {
      DOVETAIL_ASSIGN_OR_RETURN(
          probes,
          net::MetricsServer::Open(loop_, *config_.metrics_endpoint, {},
                                   [](const auto& done) { done(""); }, trust_,
                                   {why_waiting, nullptr, why_waiting}));
    }
    boost::asio::signal_set signals(loop_.context(), SIGTERM, SIGINT);
    signals.async_wait([this](const boost::system::error_code& error, int) {
      if (!error) Finish(absl::CancelledError("stopped"));
    });
    BeginRound();
    loop_.Run();
    return *std::move(outcome_);
  }

 private:
  void BeginRound() {
    round_began_ = net::SteadyNow();
    calls_ = std::make_shared<SeedCalls>(loop_, trust_);
    for (const std::string& seed : config_.join)
      calls_->Start(
          seed, kMembersMax,
          std::bind_front(&Bootstrapper::Call, this, /*is_seed=*/true));
    for (const std::string& node : rendezvous_.BeginRound(round_began_))
      calls_->Start(
          node, kMembersMax,
          std::bind_front(&Bootstrapper::Call, this, /*is_seed=*/false));
    loop_.After(kRendezvousTick, [this] { EndRound(); });
  }

  void Call(bool is_seed, internal::Session& session,
            const SeedCalls::Done& done) {
    session.Rendezvous(rendezvous_.message().Encode(),
                       [this, is_seed, &session,
                        done](const absl::StatusOr<std::string>& bytes) {
                         if (absl::IsInvalidArgument(bytes.status()))
                           return Join(session, done);
                         if (!bytes.ok()) return done(bytes.status());
                         const auto theirs = RendezvousMessage::Decode(*bytes);
                         if (theirs.ok())
                           rendezvous_.OnAnswer(*theirs, is_seed,
                                                net::SteadyNow());
                         done(theirs.status());
                       });
  }

  void Join(internal::Session& session, const SeedCalls::Done& done) {
    session.Cluster([this, done](const absl::StatusOr<ClusterView>& view) {
      done(view.status());
      if (!view.ok() || outcome_) return;
      log_("joining the cluster of node " + crdt::Word(view->node_name));
      Finish(JoinedState(config_, *view));
    });
  }

  void EndRound() {
    if (outcome_) return;
    const absl::Duration now = net::SteadyNow();
    if (!calls_->is_done() && now < round_began_ + kRendezvousRoundMax)
      return loop_.After(kRendezvousTick, [this] { EndRound(); });
    rendezvous_.OnTrouble(calls_->trouble());
    auto members = rendezvous_.EndRound(now);
    if (members.ok()) {
      log_(
          absl::StrCat("creating the cluster; nodes found: ", members->size()));
      return Finish(CreateCluster(config_, *std::move(members)));
    }
    const absl::Status why = absl::UnavailableError(absl::StrCat(
        "waiting to create the cluster: ", members.status().message()));
    if (std::exchange(why_waiting_, why) != why || now >= log_again_at_) {
      log_(why.message());
      log_again_at_ = now + kLogAgainAfter;
    }
    BeginRound();
  }

  void Finish(absl::StatusOr<ClusterState> outcome) {
    outcome_ = std::move(outcome);
    server_.reset();  // at once: it must not say that it still waits
    loop_.Stop();
  }

  Config& config_;
  const std::shared_ptr<net::Trust> trust_;
  const std::function<void(absl::string_view)> log_;
  net::EventLoop loop_;
  replica::Rendezvous rendezvous_{Introduce(AsFounder(config_)),
                                  config_.bootstrap_expect, net::SteadyNow()};
  absl::Status why_waiting_ =
      absl::UnavailableError("waiting to create the cluster: asking the seeds");
  absl::Duration round_began_;
  absl::Duration log_again_at_;
  std::optional<absl::StatusOr<ClusterState>> outcome_;
  std::optional<net::RendezvousServer> server_;
  std::shared_ptr<SeedCalls> calls_;
};

}  // namespace

absl::StatusOr<ClusterState> Bootstrap(
    Config& config, const std::shared_ptr<net::Trust>& trust,
    const std::function<void(absl::string_view)>& log) {
  return Bootstrapper(config, trust, log).Run();
}

}  // namespace dovetail::server
