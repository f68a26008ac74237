#include "src/console/members.h"

#include <algorithm>
#include <atomic>
#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/udp.hpp>
#include <future>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "net/io/endpoint.h"
#include "net/view_config.h"

namespace dovetail::console {
namespace {

// A node on a wildcard address advertises an interface, but with `plain =
// "loopback"` it admits a local operator without an identity only on loopback.
absl::StatusOr<std::unique_ptr<Client>> ConnectOrUseLoopback(
    const std::string& address, const ClientOptions& options) {
  auto client = Client::Connect({address}, options);
  auto endpoint = net::ParseEndpoint(address);
  if (client.ok() || !endpoint.ok() || net::IsLoopback(*endpoint))
    return client;
  boost::system::error_code not_local;
  const boost::asio::ip::udp::endpoint host(
      boost::asio::ip::make_address(endpoint->host, not_local), 0);
  boost::asio::io_context context;
  boost::asio::ip::udp::socket socket(context);
  if (!not_local) socket.open(host.protocol(), not_local);
  if (!not_local) socket.bind(host, not_local);
  if (not_local) return client;
  endpoint->host = host.address().is_v6() ? "::1" : "127.0.0.1";
  auto local = Client::Connect({ToString(*endpoint)}, options);
  return std::move(local.ok() ? local : client);
}

}  // namespace

const net::ClusterMember* Survey::Find(replica::NodeId id) const {
  const auto found =
      std::ranges::find(view.members, id, &net::ClusterMember::id);
  return found == view.members.end() ? nullptr : &*found;
}

absl::StatusOr<Survey> SurveyOf(ClusterView view,
                                std::shared_ptr<const replica::Ring> earlier) {
  DOVETAIL_ASSIGN_OR_RETURN(replica::ClusterConfig config, net::ConfigIn(view));
  if (!config.ring)
    return absl::FailedPreconditionError("the node has no ring");
  if (earlier == nullptr || earlier->spec() != config.ring->ring())
    earlier = replica::ComputeShared(config.ring->ring());
  config.origin = view.origin;
  net::CopyCensus copies = CountCopies(view.members, config, *earlier);
  return Survey{std::move(view), std::move(config), std::move(earlier),
                std::move(copies)};
}

absl::StatusOr<ClusterView> FetchWholeView(Client& client) {
  DOVETAIL_ASSIGN_OR_RETURN(ClusterView view, client.Cluster());
  const bool reduced = std::ranges::all_of(
      view.members, [](const auto& it) { return it.peer_address.empty(); });
  if (reduced) DOVETAIL_RETURN_IF_ERROR(client.Status().status());
  return view;
}

absl::StatusOr<Survey> FetchSurvey(Client& client) {
  DOVETAIL_ASSIGN_OR_RETURN(ClusterView view, FetchWholeView(client));
  return SurveyOf(std::move(view));
}

absl::StatusOr<std::unique_ptr<Client>> ConnectToMember(
    const net::ClusterMember& member, ClientOptions options) {
  if (member.client_address.empty())
    return absl::UnavailableError("its client address is not known");
  options.route = false;
  DOVETAIL_ASSIGN_OR_RETURN(
      auto client, ConnectOrUseLoopback(member.client_address, options));
  DOVETAIL_ASSIGN_OR_RETURN(const net::Hello hello, client->Identify());
  const bool names_itself = hello.node != replica::NodeId{};
  if (!names_itself || hello.node == member.id) return client;
  return absl::UnavailableError(absl::StrCat(
      "its address ", member.client_address, " leads to another node, ",
      hello.node_name, "; correct its `advertise` setting"));
}

absl::StatusOr<net::MaintenanceReply> MemberClient::Maintain(
    const net::MaintenanceRequest& request) const {
  DOVETAIL_RETURN_IF_ERROR(client.status());
  return (*client)->Maintain(request);
}

std::vector<MemberClient> ConnectToAll(const ClusterView& view,
                                       const ClientOptions& options) {
  std::vector<MemberClient> all;
  for (const net::ClusterMember& member : view.members) {
    if (member.in_ring || member.reachable)
      all.push_back({member, absl::UnavailableError("it is unreachable")});
  }
  InParallel(all.size(), [&](size_t i) {
    if (all[i].member.reachable)
      all[i].client = ConnectToMember(all[i].member, options);
  });
  return all;
}

void InParallel(size_t count, absl::FunctionRef<void(size_t)> run,
                size_t threads) {
  std::atomic<size_t> next = 0;
  std::vector<std::future<void>> workers;
  while (workers.size() < std::min(count, threads)) {
    workers.push_back(
        std::async(std::launch::async | std::launch::deferred, [&] {
          for (size_t i = next++; i < count; i = next++) run(i);
        }));
  }
  for (auto& worker : workers) worker.get();
}

absl::Duration CertificateLifetime(const net::ClusterMember& member) {
  return absl::Milliseconds(member.health && member.health->safety
                                ? member.health->safety->identity_lifetime_ms
                                : 0);
}

}  // namespace dovetail::console
