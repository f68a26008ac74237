// The directory of an edge, and the options that it remembers.
#ifndef DOVETAIL_SRC_EDGE_DIRECTORY_H_
#define DOVETAIL_SRC_EDGE_DIRECTORY_H_

#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "net/tls/identity.h"
#include "replica/store/rocks_storage.h"
#include "src/edge/edge.h"

namespace dovetail::internal {

struct EdgeSettings {
  net::IdentityName who{"unnamed", net::Role::kEdge, "unnamed"};
  std::string identity;  // an absolute path, or empty
  std::vector<std::string> nodes;
};

// Caches and buffers for a small device.
replica::RocksOptions EdgeStorageOptions();

// Makes nothing unless `options` are good. Errors: as of Edge::Open.
absl::StatusOr<std::unique_ptr<replica::RocksStorage>> OpenEdgeDirectory(
    const std::string& directory, const EdgeOptions& options);

// Errors: FailedPrecondition (no edge); Unavailable (it is open); of the disk.
absl::Status WipeEdgeDirectory(const std::string& directory);

// What `storage` remembers, changed by what `options` say. `pending`: how many
// writes wait there.
absl::StatusOr<EdgeSettings> UpdateSettings(replica::Storage& storage,
                                            const EdgeOptions& options,
                                            uint64_t pending);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_EDGE_DIRECTORY_H_
