#include "src/cli/admin/health_command.h"

#include <algorithm>

#include "absl/time/clock.h"
#include "src/cli/format/json_tree.h"
#include "src/console/health.h"

namespace dovetail::cli {

Exit RunHealth(Client& client, const Output& output) {
  using console::Severity;
  const auto cluster = console::FetchSurvey(client);
  if (!cluster.ok())
    return Fail(output, OperationKind::kRead, cluster.status());
  const console::Health health = AssessHealth(*cluster, absl::Now());
  const ClusterView& view = cluster->view;
  if (output.json) {
    output.out << Dump(console::ToJson(health)) << "\n";
  } else {
    output.out << NameOf(health.verdict) << ": "
               << std::ranges::count(view.members, true,
                                     &net::ClusterMember::reachable)
               << " of " << view.members.size() << " nodes are up, as seen by "
               << view.node_name << "\n";
    for (const console::Finding& it : health.findings) {
      output.out << "\n[" << it.label() << "] " << it.summary << "\n";
      if (!it.advice.empty()) output.out << "  " << it.advice << "\n";
      if (!it.command.empty()) output.out << "    " << it.command << "\n";
    }
  }
  if (health.verdict == Severity::kHealthy) return Exit::kOk;
  return health.verdict == Severity::kDegraded ? Exit::kDegraded
                                               : Exit::kCritical;
}

Exit RunCanStop(Client& client, const std::string& node, const Output& output) {
  const auto cluster = console::FetchSurvey(client);
  const auto objections =
      cluster.ok() ? ObjectionsToStopping(*cluster, node) : cluster.status();
  if (!objections.ok())
    return Fail(output, OperationKind::kRead, objections.status());
  const bool safe = objections->empty();
  if (output.json) {
    output.out << Dump({{"node", node},
                        {"can_stop", safe},
                        {"reasons", *objections}})
               << "\n";
  } else {
    output.out << (safe ? "yes: " : "no: ") << node
               << (safe ? " can be stopped now\n" : " must keep running\n");
    for (const std::string& why : *objections)
      output.out << "  " << why << "\n";
  }
  return safe ? Exit::kOk : Exit::kDegraded;
}

}  // namespace dovetail::cli
