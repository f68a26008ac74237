// Ties a database to its cluster. It has its own copy of the origin, because it
// can be moved into another data directory without the file CLUSTER.
#ifndef DOVETAIL_SRC_SERVER_DATA_DATABASE_ORIGIN_H_
#define DOVETAIL_SRC_SERVER_DATA_DATABASE_ORIGIN_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/cluster/cluster_config.h"
#include "replica/origin/origin.h"
#include "replica/store/storage.h"

namespace dovetail::server {

inline constexpr char kOriginKey[] = "no";  // in the meta family

// Stores the origin of `config` in the database, or if there is none, reads it
// from there. Errors: FailedPrecondition if the database has another one; of
// the storage.
absl::Status BindOrigin(replica::Storage& storage,
                        replica::ClusterConfig& config);

// Whether it has no rows and no deltas. Errors: of the storage.
absl::StatusOr<bool> HoldsNothing(replica::Storage& storage);
// Removes the closed database of a data directory, atomically.
absl::Status RemoveDatabase(const std::string& data_dir);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_DATA_DATABASE_ORIGIN_H_
