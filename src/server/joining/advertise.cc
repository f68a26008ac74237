#include "src/server/joining/advertise.h"

#include <ifaddrs.h>
#include <net/if.h>
#include <netdb.h>
#include <netinet/in.h>

#include <array>
#include <utility>

#include "absl/strings/match.h"

namespace dovetail::server {

std::vector<std::string> AddressesOfMachine() {
  std::vector<std::string> addresses;
  ifaddrs* all = nullptr;
  if (getifaddrs(&all) != 0) return addresses;  // the caller warns
  for (const auto& [family, size] :
       {std::pair(AF_INET, sizeof(sockaddr_in)),
        std::pair(AF_INET6, sizeof(sockaddr_in6))}) {
    for (const ifaddrs* it = all; it != nullptr; it = it->ifa_next) {
      std::array<char, NI_MAXHOST> host{};
      if (it->ifa_addr == nullptr || it->ifa_addr->sa_family != family ||
          (it->ifa_flags & (IFF_UP | IFF_LOOPBACK)) != IFF_UP ||
          getnameinfo(it->ifa_addr, static_cast<socklen_t>(size), host.data(),
                      host.size(), nullptr, 0, NI_NUMERICHOST) != 0)
        continue;
      if (!absl::StartsWith(host.data(), "fe80:") &&
          !absl::StartsWith(host.data(), "169.254."))
        addresses.emplace_back(host.data());
    }
  }
  freeifaddrs(all);
  return addresses;
}

Advertised ChooseAdvertised(const Config& config,
                            const replica::MemberRecord& self,
                            const std::vector<std::string>& of_machine) {
  const auto choose = [&](net::Endpoint chosen, const std::string& listed,
                          const net::Endpoint& listen) {
    if (chosen.host.empty())
      chosen = net::ParseEndpoint(listed).value_or(chosen);
    if (net::IsWildcard(chosen)) chosen.host = config.advertise.host;
    if (chosen.host.empty()) chosen.host = listen.host;
    if (chosen.port == 0) chosen.port = listen.port;
    return chosen;
  };
  Advertised all;
  all.client =
      choose(config.advertise, self.client_address, config.client_endpoint);
  all.peer =
      choose(config.peer_advertise, self.peer_address, config.peer_endpoint);
  std::vector<net::Endpoint*> ports = {&all.client, &all.peer};
  if (config.metrics_endpoint)
    ports.push_back(&all.metrics.emplace(
        choose(config.metrics_advertise, "", *config.metrics_endpoint)));
  if (config.redis_cluster_endpoint)
    ports.push_back(&all.redis_cluster.emplace(choose(
        config.redis_cluster_advertise, "", *config.redis_cluster_endpoint)));

  std::string host;
  for (const net::Endpoint& other : {all.peer, all.client}) {
    if (!net::IsWildcard(other) && !net::IsLoopback(other)) host = other.host;
  }
  for (net::Endpoint* const port : ports) {
    if (!net::IsWildcard(*port)) continue;
    if (host.empty())
      host = all.guessed_host =
          of_machine.empty() ? "127.0.0.1" : of_machine.front();
    port->host = host;
  }
  return all;
}

}  // namespace dovetail::server
