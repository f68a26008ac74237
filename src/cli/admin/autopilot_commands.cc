#include "src/cli/admin/autopilot_commands.h"

#include <unistd.h>

#include <algorithm>
#include <cstdint>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "absl/time/clock.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "net/view_config.h"
#include "replica/cluster/cluster_config.h"
#include "replica/maybe.h"
#include "src/cli/forms.h"
#include "src/cli/progress.h"

namespace dovetail::cli {
namespace {

absl::Status PrintAutopilot(Client& client, const Output& output) {
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, client.Cluster());
  // Without the permission to inspect, the view would only seem to say "off".
  if (view.voting_config.empty()) {
    DOVETAIL_RETURN_IF_ERROR(client.Status().status());
  }
  DOVETAIL_ASSIGN_OR_RETURN(const replica::ClusterConfig config,
                            net::ConfigIn(view));
  std::vector<std::string> draining;
  std::vector<std::string> excluded;
  std::vector<std::string> out;
  for (const net::ClusterMember& member : view.members) {
    if (member.excluded)
      (member.in_ring ? draining : excluded).push_back(member.name);
  }
  if (config.ring && config.ring->voted()) {
    for (const auto& member : config.ring->voted()->out)
      out.push_back(member.name);
  }
  const replica::AutopilotSettings& settings = config.autopilot.settings();
  if (output.json) {
    output.out << Dump({{"state", view.autopilot.state},
                        {"next", view.autopilot.next},
                        {"reason", view.autopilot.reason},
                        {"waiting", view.autopilot.waiting},
                        {"votes", !view.voting_config.empty()},
                        {"steady_ms", settings.steady_ms},
                        {"dead_after_ms", settings.dead_after_ms},
                        {"disk_max", settings.disk_max_percent},
                        {"draining", draining},
                        {"excluded", excluded},
                        {"out", out}})
               << "\n";
    return absl::OkStatus();
  }
  output.out << "autopilot: " << AutopilotSummary(view.autopilot) << "\n";
  if (settings.on) {
    output.out << "  steady " << settings.steady() << ", dead-after "
               << settings.dead_after() << ", disk-max "
               << settings.disk_max_percent << "%\n";
  }
  const auto list = [&](const char* title,
                        const std::vector<std::string>& names) {
    if (!names.empty())
      output.out << "  " << title << ": " << absl::StrJoin(names, ", ") << "\n";
  };
  list("draining", draining);
  list("taken out as dead", out);
  list("excluded until `dovetail cluster join NODE` and `commit`", excluded);
  return absl::OkStatus();
}

// How many partitions `name` still has; nullopt once it is not needed any more.
absl::StatusOr<std::optional<uint64_t>> LeftToDrain(const ClusterView& view,
                                                    const std::string& name) {
  DOVETAIL_ASSIGN_OR_RETURN(const replica::ClusterConfig config,
                            replica::DecodeClusterConfig(view.config));
  uint64_t left = 0;
  bool needed = false;
  bool reachable = false;
  for (const net::ClusterMember& member : view.members) {
    const bool current = member.load && member.load->epoch == config.epoch();
    if (member.name == name) {
      if (member.in_ring &&
          (!member.excluded || view.autopilot.state == "off")) {
        return absl::FailedPreconditionError(
            member.excluded ? "the autopilot was turned off"
                            : "the drain was cancelled");
      }
      reachable = member.reachable;
      left = member.reachable && member.load ? member.load->held : 0;
      if (member.in_ring) left = std::max<uint64_t>(left, member.partitions);
      needed |= member.in_ring || left > 0 || (member.reachable && !current);
    } else if (member.in_ring && member.reachable) {
      // New owners need to hear from it even about an empty partition.
      needed |= !current || member.load->filling > 0;
    }
  }
  if (needed) return left;
  if (reachable) return std::nullopt;
  return absl::UnavailableError(
      absl::StrCat(name,
                   " has left the ring, but is unreachable; start it to hand "
                   "off any writes that only it has"));
}

absl::Status AwaitDrain(Client& client, const std::string& name,
                        const Output& output) {
  constexpr absl::Duration kErrorPatience = absl::Seconds(30);
  const bool terminal = ::isatty(STDERR_FILENO) == 1;
  Progress progress(terminal ? &output.error : nullptr);
  uint64_t all = 1;
  std::string reason;
  for (absl::Time answered = absl::Now();;
       absl::SleepFor(absl::Milliseconds(250))) {
    const absl::StatusOr<ClusterView> view = client.Cluster();
    if (!view.ok() && absl::Now() < answered + kErrorPatience) continue;
    answered = absl::Now();
    const auto left = view.ok() ? LeftToDrain(*view, name) : view.status();
    if (!left.ok() || !*left) {
      if (left.ok()) progress.Show(all, all, "done");
      progress.Finish();
      return left.status();
    }
    const replica::AutopilotStatus& status = view->autopilot;
    if (std::exchange(reason, status.reason) != status.reason &&
        !reason.empty()) {
      output.error << (terminal ? "\r\033[K" : "")
                   << "waiting: " << status.waiting << "\n";
    }
    all = std::max(all, **left);
    progress.Show(all - **left, all, absl::StrCat(**left, " partitions left"));
  }
}

}  // namespace

std::string AutopilotSummary(const replica::AutopilotStatus& status) {
  if (!status.waiting.empty())
    return absl::StrCat(status.state, "; waiting: ", status.waiting);
  if (!status.next.empty())
    return absl::StrCat(status.state, "; next: ", status.next);
  return status.state == "on" ? "on; nothing to do" : status.state;
}

Exit RunAutopilot(Client& client,
                  const std::optional<replica::SetAutopilot>& change,
                  const Output& output) {
  if (change) {
    const auto done = client.Administer(*change);
    if (!done.ok())
      return Fail(output, OperationKind::kMutation, done.status());
    output.NoteEffect();
  }
  const absl::Status shown = PrintAutopilot(client, output);
  return shown.ok() ? Exit::kOk : Fail(output, OperationKind::kRead, shown);
}

Exit RunDrain(Client& client, const std::string& node, bool wait,
              const Output& output) {
  const auto started = client.Administer(net::DrainNode{node});
  if (!started.ok())
    return Fail(output, OperationKind::kMutation, started.status());
  output.NoteEffect();
  const absl::Status waited =
      wait ? AwaitDrain(client, node, output) : absl::OkStatus();
  if (!waited.ok())
    return Fail(output, OperationKind::kMutation, replica::MarkMaybe(waited));
  if (output.json) {
    output.out << Dump({{"node", node}, {"drained", wait}}) << "\n";
  } else if (wait) {
    output.out << node << " is drained and can be shut down\n";
  } else {
    output.out
        << node
        << " leaves once that is safe; see `dovetail cluster autopilot`\n";
  }
  return Exit::kOk;
}

}  // namespace dovetail::cli
