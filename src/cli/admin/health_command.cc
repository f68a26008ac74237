#include "src/cli/admin/health_command.h"

#include <algorithm>
#include <vector>

#include "absl/time/clock.h"
#include "src/cli/forms.h"
#include "src/console/health.h"

namespace dovetail::cli {
namespace {

// A node cannot tell whether its advertised address works for clients.
void TryClientAddresses(console::Survey& cluster) {
  const std::vector<net::ClusterMember>& members = cluster.view.members;
  ClientOptions options;
  options.name = "dovetail cluster health";
  options.timeout = absl::Seconds(3);
  std::vector<absl::Status> results(members.size());
  console::InParallel(members.size(), [&](size_t i) {
    const net::ClusterMember& it = members[i];
    if (it.in_ring && it.health && it.health->stalled_ms == 0)
      results[i] = console::ConnectToMember(it, options).status();
  });
  for (size_t i = 0; i < members.size(); ++i) {
    if (!results[i].ok()) cluster.bad_addresses[members[i].id] = results[i];
  }
}

}  // namespace

Exit RunHealth(Client& client, const Output& output) {
  using console::Severity;
  auto cluster = console::FetchSurvey(client);
  if (!cluster.ok())
    return Fail(output, OperationKind::kRead, cluster.status());
  TryClientAddresses(*cluster);
  const console::Health health = AssessHealth(*cluster, absl::Now());
  const ClusterView& view = cluster->view;
  if (output.json) {
    output.out << Dump(console::ToJson(health)) << "\n";
  } else {
    output.out << NameOf(health.verdict) << ": "
               << std::ranges::count_if(
                      view.members,
                      [](const auto& it) { return it.in_ring && it.reachable; })
               << " of " << cluster->ring->spec().members.size()
               << " nodes are up, as seen by " << view.node_name << "\n";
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
