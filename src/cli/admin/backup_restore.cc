#include "src/cli/admin/backup_restore.h"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <filesystem>
#include <memory>
#include <system_error>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "crdt/check.h"
#include "net/io/endpoint.h"
#include "net/io/steady_now.h"
#include "src/backup/backup_reader.h"
#include "src/backup/backup_set.h"
#include "src/backup/divergence.h"
#include "src/backup/restore_ttls.h"
#include "src/cli/admin/backup_catalog.h"
#include "src/cli/admin/daemon.h"
#include "src/cli/forms.h"
#include "src/cli/presence.h"
#include "src/cli/progress.h"
#include "src/client/connection/session.h"
#include "src/client/connection/socket_platform.h"
#include "src/files/files.h"

namespace dovetail::cli {
namespace {

namespace fs = std::filesystem;

absl::StatusOr<std::unique_ptr<Client>> ConnectAsRestorer(
    const std::string& nodes, const RestoreOptions& words) {
  ClientOptions options;
  options.name = "dovetail backup";
  options.route = false;
  options.identity = words.node_identity;
  return Client::Connect(absl::StrSplit(nodes, ',', absl::SkipWhitespace()),
                         options);
}

absl::Status CheckTarget(const std::vector<backup::Source>& sources,
                         const ClusterView& view, const RestoreOptions& words) {
  DOVETAIL_RETURN_IF_ERROR(CheckMembersReach(view, words.peer_listen));
  DOVETAIL_RETURN_IF_ERROR(backup::CheckRestorable(sources, view));
  return words.failback ? absl::OkStatus()
                        : backup::CheckNotDiverged(sources, view);
}

// As the temporary node will see it. If the cluster does not answer yet, that
// node waits for it and checks each backup.
absl::Status CheckCluster(const std::vector<backup::Source>& sources,
                          const std::string& nodes, const RestoreOptions& words,
                          const Output& output) {
  const auto client = ConnectAsRestorer(nodes, words);
  if (absl::StrContains(client.status().message(), internal::kMayRequireTls)) {
    return absl::FailedPreconditionError(
        "the cluster closes plaintext connections, so the temporary restore "
        "node needs an identity for TLS: run `dovetail ca issue node restorer` "
        "and pass --node-identity");
  }
  if (absl::IsUnavailable(client.status())) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(client.status());
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, (*client)->Cluster());
  DOVETAIL_RETURN_IF_ERROR(CheckTarget(sources, view, words));
  for (const net::ClusterMember& member : view.members) {
    const bool full = member.health && member.health->disk_full();
    if (member.partitions > 0 && (full || !member.reachable))
      output.error << "dovetail: note: the restore will wait for "
                   << member.name
                   << (full ? ", whose disk is full" : ", which is unreachable")
                   << std::endl;
  }
  return absl::OkStatus();
}

// Nothing is restored unless all can be.
absl::Status OpenAndCheck(const std::string& nodes, const RestoreOptions& words,
                          const Output& output, backup::BackupSet& set) {
  for (const std::string& path : words.directories)
    DOVETAIL_RETURN_IF_ERROR(set.Add(path, words.name));
  const std::vector<backup::Source>& sources = set.sources();
  DOVETAIL_RETURN_IF_ERROR(CheckCluster(sources, nodes, words, output));
  for (size_t i = 0; i < sources.size(); ++i) {
    output.error << "verifying " << sources[i].label << " (" << i + 1 << " of "
                 << sources.size() << ")\n";
    DOVETAIL_RETURN_IF_ERROR(set.Explain(
        VerifyWithProgress(sources[i].directory, sources[i].label, output)
            .status()));
  }
  return absl::OkStatus();
}

absl::Status KeepNewerWrites(const std::vector<backup::Source>& sources,
                             const std::string& nodes,
                             const RestoreOptions& words,
                             const Output& output) {
  const auto connect = [&]() -> absl::StatusOr<std::unique_ptr<Client>> {
    DOVETAIL_ASSIGN_OR_RETURN(auto client, ConnectAsRestorer(nodes, words));
    // It may not have answered CheckCluster.
    DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, client->Cluster());
    if (view.provisional)
      return absl::UnavailableError("its initial members have not all met yet");
    DOVETAIL_RETURN_IF_ERROR(CheckTarget(sources, view, words));
    return client;
  };
  return backup::PersistNewerObjects(
      sources, connect,
      [&](absl::string_view line) { output.error << line << std::endl; });
}

struct ObjectTally {
  uint64_t all = 0;
  uint64_t present = 0;  // in the cluster
  uint64_t expired = 0;  // in the backup; not among `all`
};

absl::StatusOr<ObjectTally> CompareWithCluster(
    const std::vector<CoveredCluster>& backups, uint64_t now_ms,
    const absl::StatusOr<std::unique_ptr<Client>>& client,
    const Output& output) {
  DOVETAIL_RETURN_IF_ERROR(client.status());
  ObjectTally tally;
  ProgressLog progress;
  for (const auto& [sources, coverage] : backups) {
    DOVETAIL_ASSIGN_OR_RETURN(
        const auto reader,
        backup::BackupReader::Open(sources, coverage, now_ms));
    PresenceCheck cluster(**client, {});
    for (reader->Seek({});; ++tally.all) {
      DOVETAIL_ASSIGN_OR_RETURN(const auto object, reader->Next());
      if (!object) break;
      DOVETAIL_ASSIGN_OR_RETURN(const bool present, cluster.IsPresent(*object));
      tally.present += present ? 1 : 0;
      if (progress.IsDue())
        output.error << "compared " << tally.all << " keys with the cluster"
                     << std::endl;
    }
    tally.expired += reader->expired();
  }
  return tally;
}

// Prints the counts, or with --json adds them to `line`.
void ReportObjects(const absl::StatusOr<ObjectTally>& before,
                   const absl::StatusOr<ObjectTally>& after,
                   const Output& output, Json& line) {
  if (!before.ok() || !after.ok()) {
    output.error << "dovetail: warning: cannot count the restored objects: "
                 << (before.ok() ? after : before).status().message() << "\n";
    return;
  }
  const uint64_t present = std::min(before->present, after->present);
  const uint64_t restored = after->present - present;
  const uint64_t skipped = after->all - after->present;
  line["objects"] = {
      {"restored", restored}, {"present", present}, {"skipped", skipped}};
  if (after->expired > 0) line["objects"]["expired"] = after->expired;
  if (output.json) return;
  output.out << "objects: " << restored << " restored, " << present
             << " already present and merged, " << skipped << " skipped";
  if (after->expired > 0) output.out << ", " << after->expired << " expired";
  output.out << "\n";
  if (skipped > 0)
    output.out
        << "the cluster has deleted the skipped objects since the backup; to "
           "bring them back, run `dovetail backup undelete`\n";
}

// `more`: another backup of the same cluster follows.
absl::Status Restore(const backup::Source& source, bool more,
                     const std::string& nodes, const RestoreOptions& words) {
  const std::string& directory = source.directory;
  // A repository's file system is where the copy can consist of hard links.
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::string data_dir,
      source.repository.empty()
          ? PlaceForCopy(directory, words.data_dir, source.origin.node)
          : PlaceForCopy(
                directory,
                words.data_dir.empty() ? source.repository : words.data_dir,
                absl::StrCat("restoring-", source.unique_name, "-",
                             source.origin.node)));
  std::vector<std::string> arguments = {
      "--restore",  directory,    "--join",         nodes,
      "--listen",   words.listen, "--peer-listen",  words.peer_listen,
      "--data-dir", data_dir,     "--ttls-compared"};
  if (more) arguments.push_back("--more-backups");
  if (words.failback) arguments.push_back("--failback");
  if (words.insecure) arguments.push_back("--insecure");
  if (!words.node_identity.empty()) {
    arguments.insert(arguments.end(), {"--identity", words.node_identity});
  }
  DOVETAIL_ASSIGN_OR_RETURN(const int status, RunDaemon(arguments));
  if (status != 0) {
    return absl::AbortedError(absl::StrCat(
        "the restore of ", source.label, " exited with status ", status,
        "; rerun the command to resume from the copy in ", data_dir,
        " (if that disk is full, choose another with --data-dir)"));
  }
  std::error_code error;
  fs::remove_all(data_dir, error);
  if (error) {
    return absl::FailedPreconditionError(
        absl::StrCat(source.label, " is restored, but ", data_dir,
                     " cannot be removed: ", error.message()));
  }
  return absl::OkStatus();
}

}  // namespace

Exit RunRestore(const std::string& nodes, const RestoreOptions& words,
                const Output& output) {
  backup::BackupSet set;
  const absl::Status usable = OpenAndCheck(nodes, words, output, set);
  const auto backups = usable.ok()
                           ? CheckCoverage(set.sources(), words.partial, output)
                           : usable;
  if (!backups.ok())
    return Fail(output, OperationKind::kRead, backups.status());
  if (const absl::Status kept =
          KeepNewerWrites(set.sources(), nodes, words, output);
      !kept.ok())
    return Fail(output, OperationKind::kRead, kept);
  const auto compare = [&, now_ms = net::WallMs()] {
    return CompareWithCluster(*backups, now_ms, ConnectAsRestorer(nodes, words),
                              output);
  };
  const absl::StatusOr<ObjectTally> before = compare();
  // The last backup of a cluster ends its restore, and brings its origin.
  std::vector<backup::Source> sources = set.sources();
  std::ranges::stable_sort(sources, {}, [&](const backup::Source& one) {
    const auto first = std::ranges::find_if(set.sources(), [&](const auto& it) {
      return it.settings.config.origin && backup::AreOfOneCluster(it, one);
    });
    return std::pair(one.settings.config.origin.has_value(),
                     first - set.sources().begin());
  });
  for (auto it = sources.begin(); it != sources.end(); ++it) {
    const bool more = std::any_of(it + 1, sources.end(), [&](const auto& next) {
      return backup::AreOfOneCluster(next, *it);
    });
    const absl::Status done = Restore(*it, more, nodes, words);
    if (!done.ok()) return Fail(output, OperationKind::kMutation, done);
    output.NoteEffect();
    if (!output.json) output.out << it->label << ": restored" << std::endl;
    Json line = {{"backup", it->label}, {"restored", true}};
    if (it + 1 == sources.end())
      ReportObjects(before, before.ok() ? compare() : before, output, line);
    if (output.json) output.out << Dump(line) << "\n";
  }
  return Exit::kOk;
}

absl::Status CheckMembersReach(const ClusterView& view,
                               const std::string& peer_listen) {
  DOVETAIL_ASSIGN_OR_RETURN(const net::Endpoint own,
                            net::ParseEndpoint(peer_listen));
  if (!net::IsLoopback(own)) return absl::OkStatus();
  for (const net::ClusterMember& member : view.members) {
    const auto peer = net::ParseEndpoint(member.peer_address);
    if (!member.in_ring || !peer.ok() || net::IsLoopback(*peer)) continue;
    return absl::FailedPreconditionError(absl::StrCat(
        "member ", member.name, " at ", member.peer_address,
        " cannot reach the temporary restore node at ", peer_listen,
        "; use an address of this machine and a port that the members can "
        "reach: --peer-listen HOST:PORT, with --node-identity or --insecure"));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> PlaceForCopy(const std::string& backup,
                                         const std::string& chosen,
                                         const std::string& node) {
  std::string place = chosen.empty() ? absl::StrCat(backup, "/restoring.tmp")
                                     : absl::StrCat(chosen, "/", node);
  std::error_code error;
  if (fs::is_directory(place, error)) return place;
  const absl::Status made = files::MakeDirectory(place);
  if (made.ok()) return place;
  return absl::FailedPreconditionError(absl::StrCat(
      made.message(), "; a restore needs a temporary copy of the backup, ",
      chosen.empty() ? "by default in the backup directory. If that is "
                       "read-only, specify another directory: --data-dir DIR"
                     : "so --data-dir must be a writable directory"));
}

}  // namespace dovetail::cli
