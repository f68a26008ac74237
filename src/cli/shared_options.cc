#include "src/cli/shared_options.h"

#include <CLI/CLI.hpp>
#include <optional>

#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "src/cli/forms.h"

namespace dovetail::cli {

void SharedOptions::AddTo(CLI::App& app) {
  app.add_option("--node,--nodes", nodes,
                 "nodes to connect to, HOST:PORT[,...]; uses the first that\n"
                 "responds and fails over to the next")
      ->envname("DOVETAIL_NODES")
      ->capture_default_str();
  app.add_option(
         "--r", r,
         "read consistency level: default, one, quorum, all, local_one,\n"
         "local_quorum, each_quorum, or a number of replicas")
      ->capture_default_str();
  app.add_option("--w", w, "write consistency level (same values as --r)")
      ->capture_default_str();
  app.add_option("--quorums", quorums,
                 "sloppy (fallback nodes replace unreachable owners, with\n"
                 "hinted handoff), strict (only owners count), or default")
      ->capture_default_str();
  app.add_flag("--here", here,
               "accept the connected node's local copy, even if the node does\n"
               "not own the key; writes from authenticated clients are still\n"
               "forwarded to an owner");
  app.add_option(
         "--durability", durability,
         "when to acknowledge a write: fsync (on disk), wal (in the\n"
         "write-ahead log, fsynced within a second), or default (fsync,\n"
         "unless the bucket or the node is set otherwise)")
      ->capture_default_str();
  app.add_option("--timeout", timeout,
                 "timeout per operation, e.g. 500ms or 2s");
  app.add_option("--session", session,
                 "session file for causal consistency: the command observes\n"
                 "everything that earlier commands using this file observed");
  app.add_option("--identity", identity,
                 "identity file (see dovetail ca), or KEY,CHAIN,ROOTS;\n"
                 "enables mutual TLS. For ws:// and wss://, a token file")
      ->envname("DOVETAIL_IDENTITY");
  app.add_option_function<std::string>(
      "--edge", [this](const std::string& directory) { edge = directory; },
      "read and write the edge store in this directory instead of\n"
      "the cluster (see dovetail edge)");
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
