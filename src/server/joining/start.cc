#include "src/server/joining/start.h"

#include <algorithm>
#include <chrono>
#include <memory>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "crdt/check.h"
#include "net/view_config.h"
#include "replica/cluster/admission.h"
#include "replica/cluster/ring_plan.h"
#include "replica/hash.h"
#include "src/client/client.h"
#include "src/server/joining/bootstrap.h"

namespace dovetail::server {
namespace {

// Between two rounds of asking. A second: a node that starts beside the one it
// joins should not wait long, and one that waits for days should not be a
// burden.
constexpr std::chrono::seconds kJoinRetry{1};
// Rounds after which it is said again that it waits.
constexpr int kSayAgain = 30;

absl::StatusOr<replica::CommittedRing> RingOf(const Config& config) {
  replica::RingSpec spec;
  spec.partitions = config.partitions;
  spec.replicas = config.replicas;
  for (const MemberConfig& member : config.members) {
    replica::RingMember owner;
    owner.id = replica::NodeIdOf(config.cluster, member.name);
    owner.name = member.name;
    owner.zone = member.zone;
    owner.region = member.region;
    spec.members.push_back(std::move(owner));
  }
  return replica::FirstRing(std::move(spec), replica::NodeId{});
}

std::vector<replica::MemberRecord> PeersOf(const Config& config) {
  std::vector<replica::MemberRecord> peers;
  for (const MemberConfig& member : config.members) {
    if (member.name == config.node) continue;
    peers.push_back({replica::NodeIdOf(config.cluster, member.name),
                     member.name, ToString(member.peer), member.client,
                     member.zone, member.region});
  }
  return peers;
}

// Where others find this node; what is empty is where it listens.
replica::MemberRecord SelfOf(const Config& config) {
  replica::MemberRecord self;
  self.id = replica::NodeIdOf(config.cluster, config.node);
  self.name = config.node;
  self.zone = config.zone;
  self.region = config.region;
  for (const MemberConfig& member : config.members) {
    if (member.name != config.node) continue;
    if (member.peer.port != 0) self.peer_address = ToString(member.peer);
    self.client_address = member.client;
  }
  return self;
}

// The addresses of the list are what an operator says now.
void Overlay(const std::vector<replica::MemberRecord>& said,
             std::vector<replica::MemberRecord>& peers) {
  for (const replica::MemberRecord& peer : said) {
    const auto found =
        std::find_if(peers.begin(), peers.end(),
                     [&](const auto& known) { return known.id == peer.id; });
    if (found == peers.end()) {
      peers.push_back(peer);
    } else {
      found->peer_address = peer.peer_address;
    }
  }
}

// Whether nobody has changed the ring yet, so that other `members` are an
// attempt to. The first vote keeps the members, and the autopilot admits new
// ones.
bool HasInitialMembers(const replica::ClusterConfig& config) {
  const replica::CommittedRing& ring = *config.ring;
  return ring.epoch() == 1 ||
         (ring.epoch() == 2 && ring.voted() &&
          !config.autopilot.settings().on &&
          ring.before()->ring.members == ring.ring().members);
}

absl::Status Contradicts(const Config& config, absl::string_view what) {
  return absl::FailedPreconditionError(
      absl::StrCat("data_dir: ", config.data_dir, " ", what));
}

}  // namespace

absl::StatusOr<std::unique_ptr<Client>> ConnectToSeeds(const Config& config) {
  return Client::Connect(config.join,
                         {.route = false, .identity = config.identity});
}

absl::StatusOr<ClusterView> AskSeeds(const Config& config) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto client, ConnectToSeeds(config));
  return client->Cluster();
}

absl::StatusOr<ClusterView> WaitForSeeds(
    const Config& config, const std::function<void(absl::string_view)>& log) {
  std::string said;
  for (int round = 0;; ++round) {
    absl::StatusOr<ClusterView> view = AskSeeds(config);
    if (view.ok() && view->provisional && !config.restore.empty()) {
      view = absl::UnavailableError("its initial members have not all met yet");
    }
    if (view.ok() || absl::IsInvalidArgument(view.status())) return view;
    if (said != view.status().message() || round % kSayAgain == 0) {
      said = std::string(view.status().message());
      log(absl::StrCat("waiting for a node of the cluster at ",
                       absl::StrJoin(config.join, ", "), ": ", said));
    }
    std::this_thread::sleep_for(kJoinRetry);
  }
}

absl::StatusOr<Known> ReadKnown(const std::string& data_dir) {
  Known known;
  DOVETAIL_ASSIGN_OR_RETURN(known.identity, ReadNodeFile(data_dir));
  DOVETAIL_ASSIGN_OR_RETURN(known.state, LoadClusterState(data_dir));
  return known;
}

absl::Status FillIn(Config& config, const Known& known) {
  if (known.identity.has_value()) {
    const NodeIdentity& there = *known.identity;
    if (config.cluster.empty()) config.cluster = there.cluster;
    if (config.node.empty()) config.node = there.node;
    if (config.partitions == 0) config.partitions = there.partitions;
  }
  if (!known.state.has_value()) return absl::OkStatus();
  const ClusterState& state = *known.state;
  if (state.self.name != config.node) {
    return Contradicts(config, absl::StrCat("belongs to node ", state.self.name,
                                            ", not ", config.node));
  }
  config.knows_cluster = true;
  if (!config.members.empty()) return absl::OkStatus();
  if (config.listen.empty()) config.listen = state.listen;
  if (config.peer_listen.empty()) config.peer_listen = state.peer_listen;
  if (config.zone.empty()) config.zone = state.self.zone;
  if (config.region.empty()) config.region = state.self.region;
  return absl::OkStatus();
}

absl::StatusOr<ClusterState> JoinedState(Config& config,
                                         const ClusterView& view) {
  if (!config.cluster.empty() && view.cluster != config.cluster) {
    return absl::FailedPreconditionError(
        absl::StrCat("cluster: the nodes to join belong to cluster ",
                     view.cluster, ", not ", config.cluster));
  }
  config.cluster = view.cluster;
  ClusterState state;
  DOVETAIL_ASSIGN_OR_RETURN(state.config, net::ConfigIn(view));
  if (!state.config.ring.has_value()) {
    return absl::FailedPreconditionError(
        "join: the node that answered has no ring");
  }
  const uint32_t partitions = state.config.ring->ring().partitions;
  if (config.partitions != 0 && config.partitions != partitions) {
    return absl::FailedPreconditionError(absl::StrCat(
        "partitions: the cluster has ", partitions, ", not ", config.partitions,
        "; the number cannot change. Remove the setting to join this cluster, "
        "or copy the data to a new cluster with `dovetail export` and "
        "`dovetail exec`"));
  }
  config.partitions = partitions;
  config.joins_founders = view.provisional;
  state.config.origin = view.origin;
  state.config.redis = view.redis;
  for (const net::ClusterMember& member : view.members) {
    if (member.name == config.node || member.peer_address.empty()) continue;
    state.peers.push_back({member.id, member.name, member.peer_address,
                           member.client_address, member.zone, member.region});
  }
  return state;
}

absl::StatusOr<ClusterState> FoundedState(const Config& config) {
  ClusterState state;
  DOVETAIL_ASSIGN_OR_RETURN(state.config.ring, RingOf(config));
  state.peers = PeersOf(config);
  return state;
}

absl::StatusOr<ClusterState> StartState(
    Config& config, const Known& known, uint64_t wall_ms,
    const std::function<void(absl::string_view)>& log,
    const std::shared_ptr<net::Trust>& trust) {
  ClusterState state;
  if (known.state.has_value()) {
    state = *known.state;
    const uint32_t partitions = state.config.ring->ring().partitions;
    if (partitions != config.partitions) {
      return Contradicts(config,
                         absl::StrCat("belongs to a cluster of ", partitions,
                                      " partitions, not ", config.partitions));
    }
    if (!config.members.empty()) {
      DOVETAIL_ASSIGN_OR_RETURN(const replica::CommittedRing first,
                                RingOf(config));
      if (HasInitialMembers(state.config) &&
          replica::FirstRingDigest(state.config) != first.digest()) {
        return Contradicts(
            config,
            "belongs to a cluster created with different members, zones, "
            "regions or replicas; change membership with `dovetail cluster`, "
            "not by editing the member list");
      }
      Overlay(PeersOf(config), state.peers);
    }
  } else if (config.bootstrap_expect > 0 && config.weight > 0 &&
             config.restore.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(state, Bootstrap(config, trust, log));
  } else if (!config.join.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view,
                              WaitForSeeds(config, log));
    DOVETAIL_ASSIGN_OR_RETURN(state, JoinedState(config, view));
  } else {
    DOVETAIL_ASSIGN_OR_RETURN(state, FoundedState(config));
  }
  const bool listed = !config.members.empty() || !config.advertise.host.empty();
  const replica::MemberRecord before = state.self;
  state.self = SelfOf(config);
  if (!listed && config.listen == state.listen) {
    state.self.client_address = before.client_address;
  }
  if (!listed && config.peer_listen == state.peer_listen) {
    state.self.peer_address = before.peer_address;
  }
  state.listen = config.listen;
  state.peer_listen = config.peer_listen;
  state.incarnation = std::max(state.incarnation + 1, wall_ms);
  return state;
}

absl::StatusOr<replica::Announcements> StartAnnouncements(const Config& config,
                                                          const Known& known) {
  if (known.state.has_value()) {
    return LoadAnnouncements(config.data_dir, known.state->incarnation);
  }
  return FirstAnnouncements(config,
                            config.join.empty() || config.joins_founders);
}

replica::Announcements FirstAnnouncements(const Config& config, bool founder) {
  // A node that joins has no say in the replication factor.
  const bool joins = !config.join.empty() && config.bootstrap_expect == 0;
  const uint32_t goal = joins                       ? 0
                        : config.replicas_goal == 0 ? kReplicasDefault
                                                    : config.replicas_goal;
  replica::Announcements announcements;
  announcements.Record(
      replica::NodeIdOf(config.cluster, config.node),
      {.founder = founder, .replicas_goal = static_cast<uint8_t>(goal)});
  return announcements;
}

}  // namespace dovetail::server
