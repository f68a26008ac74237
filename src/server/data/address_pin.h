// The file ADDRESS in a data directory: where a node with `pin_address` runs.
//
// Beyond the check of volume_record.h, a pinned directory starts at any other
// address only with --take-over or --new-cluster (copied_volume.h). The file
// decides, not the setting, because a copy usually runs with other settings.
#ifndef DOVETAIL_SRC_SERVER_DATA_ADDRESS_PIN_H_
#define DOVETAIL_SRC_SERVER_DATA_ADDRESS_PIN_H_

#include <string>

#include "absl/status/status.h"
#include "src/server/data/cluster_file.h"
#include "src/server/joining/start.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

inline constexpr char kAddressFile[] = "ADDRESS";

// A stored format: pins are compared as text. The host name tells apart two
// machines that listen on a wildcard address with the same settings.
std::string AddressToPin(const Config& config, const ClusterState& state);

// Whether the node may start with `state`, which StartState() has made of
// `known`. Writes nothing. Errors: FailedPrecondition; those of files.h.
absl::Status CheckAddressPin(const Config& config, const Known& known,
                             const ClusterState& state);

// Writes or removes the file, as the setting says. Without the setting, a pin
// follows a take-over. Call it after the check, with the database locked.
// Errors: those of files.h.
absl::Status UpdateAddressPin(const Config& config, const ClusterState& state);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_DATA_ADDRESS_PIN_H_
