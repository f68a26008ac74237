// Finds the objects of a bucket or prefix in which a cluster differs from a
// backup. It reads both in order of their keys, and compares fingerprints of
// what a reader sees, so memory grows neither with the bucket nor with an
// object.
#ifndef DOVETAIL_SRC_CLI_BULK_RANGE_DIFF_H_
#define DOVETAIL_SRC_CLI_BULK_RANGE_DIFF_H_

#include <cstdint>
#include <functional>

#include "absl/status/status.h"
#include "src/cli/bulk/export.h"
#include "src/cli/caller.h"

namespace dovetail::cli {

enum class Difference : uint8_t {
  kNone,
  kChanged,  // in its value or its expiry time
  kMissing,  // from the cluster
  kNew,      // the backup lacks it
};

// Calls `found` for every object of either side. An error of it ends the
// search. Errors: also those of listings and reads.
absl::Status CompareRange(
    Caller& cluster, Caller& backup, const ExportOptions& range,
    const std::function<absl::Status(const ObjectId&, Difference)>& found);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_RANGE_DIFF_H_
