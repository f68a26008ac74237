// The directory of an edge, and the identity file that it names.
#ifndef DOVETAIL_SRC_EDGE_DIRECTORY_H_
#define DOVETAIL_SRC_EDGE_DIRECTORY_H_

#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/store/rocks_storage.h"
#include "src/edge/core/settings.h"
#include "src/edge/edge.h"

namespace dovetail::internal {

// Errors: InvalidArgument; those of the identity file.
absl::StatusOr<EdgeSettings> WithOptions(EdgeSettings settings,
                                         const EdgeOptions& options);

// Caches and buffers for a small device.
replica::RocksOptions EdgeStorageOptions();

// Makes nothing unless `options` are good. Errors: as of Edge::Open.
absl::StatusOr<std::unique_ptr<replica::RocksStorage>> OpenEdgeDirectory(
    const std::string& directory, const EdgeOptions& options);

// Errors: FailedPrecondition (no edge); Unavailable (it is open); of the disk.
absl::Status WipeEdgeDirectory(const std::string& directory);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_DIRECTORY_H_
