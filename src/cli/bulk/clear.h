// `dovetail bucket clear`: deletes the objects of a bucket or prefix.
#ifndef DOVETAIL_SRC_CLI_BULK_CLEAR_H_
#define DOVETAIL_SRC_CLI_BULK_CLEAR_H_

#include <cstdint>
#include <ostream>

#include "absl/status/status.h"
#include "src/cli/bulk/export.h"
#include "src/client/client.h"

namespace dovetail::cli {

// `deleted` counts the listed objects, also if it fails. Errors: those of the
// listings and deletes.
absl::Status ClearRange(Client& client, const ExportOptions& range,
                        std::ostream& notes, uint64_t& deleted);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_BULK_CLEAR_H_
