// The file VOLUME in a data directory: where it has last run.
//
// While its original is down, a copied volume looks like a node that has moved,
// and its deletes would reach the cluster. So a directory needs --take-over or
// --new-cluster (copied_volume.h) if
//
//   - the host name has changed, as for a snapshot of a disk;
//   - `advertise` has changed, as for a pod that was cloned with its name;
//   - or its files are copies, and an address has changed.
//
// A new IP address alone needs neither. address_pin.h is stricter.
#ifndef DOVETAIL_SRC_SERVER_DATA_VOLUME_RECORD_H_
#define DOVETAIL_SRC_SERVER_DATA_VOLUME_RECORD_H_

#include "absl/status/status.h"
#include "src/server/data/cluster_file.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

inline constexpr char kVolumeFile[] = "VOLUME";

// Writes nothing. Errors: FailedPrecondition; those of files.h.
absl::Status CheckVolume(const Config& config, const ClusterState& state);

// Call it after the check, with the database locked. Errors: those of files.h.
absl::Status RecordVolume(const Config& config, const ClusterState& state);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_DATA_VOLUME_RECORD_H_
