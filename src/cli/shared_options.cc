#include "src/cli/shared_options.h"

#include <CLI/CLI.hpp>
#include <optional>

#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "src/cli/format/words.h"

namespace dovetail::cli {

void SharedOptions::AddTo(CLI::App& app) {
  app.add_option(
         "--node,--nodes", nodes,
         "nodes to connect to, HOST:PORT[,...]: the first that answers\n"
         "is used, and the next one if it fails")
      ->envname("DOVETAIL_NODES")
      ->capture_default_str();
  app.add_option(
         "--r", r,
         "replicas that must answer a read: default, one, quorum, all,\n"
         "local_one, local_quorum, each_quorum, or a number")
      ->capture_default_str();
  app.add_option("--w", w,
                 "replicas that must acknowledge a write (values as for --r)")
      ->capture_default_str();
  app.add_option(
         "--quorums", quorums,
         "sloppy: other nodes stand in for unreachable owners; strict:\n"
         "only owners count; or default")
      ->capture_default_str();
  app.add_flag("--here", here,
               "accept the connected node's copy as an answer, even if the\n"
               "node does not own the key; writes of clients with an\n"
               "identity go to an owner all the same");
  app.add_option("--durability", durability,
                 "when to acknowledge a write: wal (in the log, which is\n"
                 "fsynced within a second), fsync (on disk), or default")
      ->capture_default_str();
  app.add_option("--timeout", timeout,
                 "time limit for one operation, as in 500ms or 2s");
  app.add_option("--session", session,
                 "file of a causal session: the command sees all that earlier\n"
                 "commands with this file saw");
  app.add_option("--identity", identity,
                 "identity file: connections are encrypted, and the cluster\n"
                 "knows who asks (dovetail ca)")
      ->envname("DOVETAIL_IDENTITY");
  app.add_option_function<std::string>(
      "--edge", [this](const std::string& directory) { edge = directory; },
      "directory of an edge: read and write there, not at a node\n"
      "(dovetail edge)");
  app.add_flag("--json", json, "print JSON, one value per line");
}

absl::StatusOr<CallOptions> SharedOptions::Call() const {
  CallOptions call;
  DOVETAIL_ASSIGN_OR_RETURN(call.read, ParseLevel(r));
  DOVETAIL_ASSIGN_OR_RETURN(call.write, ParseLevel(w));
  DOVETAIL_ASSIGN_OR_RETURN(call.quorums, ParseQuorums(quorums));
  call.here = here;
  if (durability != "default") {
    DOVETAIL_ASSIGN_OR_RETURN(call.durability, ParseDurability(durability));
  }
  if (!timeout.empty()) {
    DOVETAIL_ASSIGN_OR_RETURN(call.timeout, ParseTimeout(timeout));
  }
  return call;
}

BucketWords SharedOptions::Said(const CLI::App& app) const {
  const auto said = [&](const char* option, const std::string& word) {
    return app.count(option) > 0 ? std::optional(word) : std::nullopt;
  };
  return {said("--r", r),
          said("--w", w),
          said("--quorums", quorums),
          said("--durability", durability),
          said("--timeout", timeout),
          std::nullopt,
          std::nullopt,
          here};
}

std::vector<std::string> SharedOptions::Nodes() const {
  return absl::StrSplit(nodes, ',', absl::SkipWhitespace());
}

}  // namespace dovetail::cli
