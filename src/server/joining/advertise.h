// The addresses that a node tells others. For each port, the first of these
// applies: its own advertise setting; its entry in `members`; the host of
// `advertise`; the address that it listens on. A wildcard is replaced by the
// host of another port, or else by an address of this machine.
#ifndef DOVETAIL_SRC_SERVER_JOINING_ADVERTISE_H_
#define DOVETAIL_SRC_SERVER_JOINING_ADVERTISE_H_

#include <optional>
#include <string>
#include <vector>

#include "replica/cluster/cluster_config.h"
#include "src/server/data/cluster_file.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

// Port 0 stands for the port that is bound.
struct Advertised {
  net::Endpoint client;
  net::Endpoint peer;
  std::optional<net::Endpoint> metrics;
  std::optional<net::Endpoint> redis_cluster;
  std::string guessed_host;  // empty unless an address of this machine was used
};

// Those of running interfaces, without loopback and link-local ones; IPv4
// first.
std::vector<std::string> AddressesOfMachine();

// `self` has the addresses from `members`, or empty ones.
Advertised ChooseAdvertised(const Config& config,
                            const replica::MemberRecord& self,
                            const std::vector<std::string>& of_machine);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_JOINING_ADVERTISE_H_
