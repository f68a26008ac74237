// Runs a command at the cluster that the shared options name.
#ifndef DOVETAIL_SRC_CLI_CLUSTER_JOB_H_
#define DOVETAIL_SRC_CLI_CLUSTER_JOB_H_

#include "src/cli/commands.h"
#include "src/cli/shared_options.h"

namespace dovetail::cli {

// `route`: each request goes to an owner, not all to one node.
Exit RunOnCluster(const SharedOptions& shared, bool route, const Job& job,
                  const Output& output);

}  // namespace dovetail::cli

#endif  // DOVETAIL_SRC_CLI_CLUSTER_JOB_H_
