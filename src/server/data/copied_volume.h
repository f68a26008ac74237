// A data directory that is a copy of another node's
// (net/peer/duplicate_guard.h).
//
//   DUPLICATE    it was seen beside its original, and does not start unasked
//   NEW_CLUSTER  the name that --new-cluster gave it. The conversion is
//   complete
//                once the file NODE has that name too
#ifndef DOVETAIL_SRC_SERVER_DATA_COPIED_VOLUME_H_
#define DOVETAIL_SRC_SERVER_DATA_COPIED_VOLUME_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "replica/cluster/cluster_config.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

// Marks the directory as a copy. Returns the reason to exit with.
std::string MarkAsDuplicate(const Config& config, absl::string_view why);

// Makes the origin show that --new-cluster created the cluster, if it did
// (replica/origin/fork_id.h). Every start checks, because release 0.3.0 left no
// mark.
absl::Status MarkOriginOfCopy(const Config& config,
                              replica::ClusterConfig& cluster);

// Before anything else reads the directory: carries out --take-over or
// --new-cluster. Errors: FailedPrecondition, also for a marked directory
// without either.
absl::Status PrepareCopiedVolume(Config& config);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_DATA_COPIED_VOLUME_H_
