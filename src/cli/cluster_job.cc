#include "src/cli/cluster_job.h"

#include <limits>

#include "src/cli/usage.h"

namespace dovetail::cli {

Exit RunOnCluster(const SharedOptions& shared, bool route, const Job& job,
                  const Output& output) {
  const auto usage = [&output](const absl::Status& status) {
    output.error << "dovetail: " << status.message() << "\n";
    return Exit::kUsage;
  };
  const absl::StatusOr<CallOptions> call = shared.Call();
  if (!call.ok()) return usage(call.status());
  ClientOptions options;
  options.name = "dovetail command";
  options.route = route;
  // exec bounds itself, by lines.
  options.operations_in_flight_max = std::numeric_limits<size_t>::max();
  options.bytes_in_flight_max = std::numeric_limits<size_t>::max();
  if (call->timeout > absl::ZeroDuration()) options.timeout = call->timeout;
  auto client = Client::Connect(shared.Nodes(), options);
  if (!client.ok()) {
    if (absl::IsInvalidArgument(client.status())) return usage(client.status());
    Fail(output, OperationKind::kRead, client.status());
    if (!output.json) {
      output.error << HintOf(client.status(), !shared.identity.empty());
    }
    return Exit::kUnreachable;
  }
  Caller caller(**client);
  if (!shared.session.empty()) {
    const absl::Status opened = caller.OpenSession(shared.session);
    if (!opened.ok()) return usage(opened);
  }
  const Exit exit = job(caller, output);
  const absl::Status saved = caller.SaveSession();
  if (saved.ok()) return exit;
  output.error << "dovetail: " << saved.message()
               << "; changes that were made stay in effect\n";
  return Exit::kMaybe;
}

}  // namespace dovetail::cli
