// The file STOPPED, which tells a data directory that was stopped cleanly from
// a copy of it. The node may have acknowledged writes since the copy was made,
// so there the records of a clean stop (replica/commands/doubts.h) are void.
//
// The file names its own inode and birth time, which a copy does not keep. Each
// start deletes it, so putting files back creates it anew.
#ifndef DOVETAIL_SRC_SERVER_DATA_STOP_MARKER_H_
#define DOVETAIL_SRC_SERVER_DATA_STOP_MARKER_H_

#include "absl/status/status.h"
#include "replica/store/storage.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

// After an error, the next start counts as one after a crash.
absl::Status WriteStopMarker(const Config& config);

// Before the shards open. Deletes the marker, and unless it is the original,
// also the records of a clean stop.
absl::Status ConsumeStopMarker(const Config& config, replica::Storage& storage);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_DATA_STOP_MARKER_H_
