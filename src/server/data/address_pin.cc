#include "src/server/data/address_pin.h"

#include <spdlog/spdlog.h>

#include <optional>
#include <string>

#include "absl/strings/ascii.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "net/io/endpoint.h"
#include "src/files/files.h"
#include "src/server/joining/advertise.h"
#include "src/server/system/process.h"

namespace dovetail::server {
namespace {

std::string AddressPinPath(const Config& config) {
  return absl::StrCat(config.data_dir, "/", kAddressFile);
}

std::string PinnedPortText(const net::Endpoint& listen,
                           const net::Endpoint& advertised) {
  const std::string bound = net::ToString(listen);
  const std::string told = net::ToString(advertised);
  return bound == told ? bound : absl::StrCat(bound, " as ", told);
}

absl::Status RefuseOtherAddress(const Config& config, absl::string_view before,
                                absl::string_view now) {
  return absl::FailedPreconditionError(absl::StrCat(
      "data_dir: ", config.data_dir, " is pinned to another address (", before,
      "), and this node would run at (", now,
      "). If the node has not moved, correct `listen`, `peer_listen` or "
      "`advertise`, or wait for the network. If it is a copy, start it with "
      "--new-cluster and a new name to run it by itself. If the node has "
      "moved, and will never run at the old address "
      "again, start it once with --take-over"));
}

}  // namespace

std::string AddressToPin(const Config& config, const ClusterState& state) {
  const Advertised told =
      ChooseAdvertised(config, state.self, AddressesOfMachine());
  return absl::StrCat("host ", HostName(), ", clients ",
                      PinnedPortText(config.client_endpoint, told.client),
                      ", peers ",
                      PinnedPortText(config.peer_endpoint, told.peer));
}

absl::Status CheckAddressPin(const Config& config, const Known& known,
                             const ClusterState& state) {
  if (config.take_over) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> stored,
                            files::ReadFileIfAny(AddressPinPath(config)));
  if (stored) {
    const absl::string_view pinned = absl::StripAsciiWhitespace(*stored);
    const std::string now = AddressToPin(config, state);
    return pinned == now ? absl::OkStatus()
                         : RefuseOtherAddress(config, pinned, now);
  }
  // A copy that predates the pin still knows where its original listened.
  if (config.pin_address == true && config.new_cluster.empty() &&
      config.restore.empty() && known.state &&
      known.state->peer_listen != config.peer_listen) {
    return RefuseOtherAddress(config, "peers " + known.state->peer_listen,
                              "peers " + config.peer_listen);
  }
  return absl::OkStatus();
}

absl::Status UpdateAddressPin(const Config& config, const ClusterState& state) {
  const std::string path = AddressPinPath(config);
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> stored,
                            files::ReadFileIfAny(path));
  if (config.pin_address.value_or(stored.has_value())) {
    const std::string now = AddressToPin(config, state);
    if (stored == now + "\n") return absl::OkStatus();
    DOVETAIL_RETURN_IF_ERROR(files::WriteFile(path, now + "\n"));
    spdlog::info("pin_address: {} is now pinned to {}", config.data_dir, now);
  } else if (stored) {
    DOVETAIL_RETURN_IF_ERROR(files::RemoveAll(path));
    DOVETAIL_RETURN_IF_ERROR(files::SyncDirectory(config.data_dir));
    spdlog::warn(
        "pin_address: the setting is false, so {} is no longer pinned, and a "
        "copy of it can take this node's place",
        config.data_dir);
  }
  return absl::OkStatus();
}

}  // namespace dovetail::server
