// `dovetail edge lost` and `dismiss`.
#ifndef DOVETAIL_SRC_CLI_EDGE_LOST_EDITS_H_
#define DOVETAIL_SRC_CLI_EDGE_LOST_EDITS_H_

#include <cstddef>
#include <string>

#include "src/cli/commands.h"
#include "src/edge/edge.h"

namespace dovetail::cli {

Exit ShowLostEdits(Edge& edge, size_t limit, const Output& output);
// With `all`, the bucket and key are ignored.
Exit DismissLostEdits(Edge& edge, std::string bucket, std::string key, bool all,
                      const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_EDGE_LOST_EDITS_H_
