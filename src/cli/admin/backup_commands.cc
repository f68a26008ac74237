#include "src/cli/admin/backup_commands.h"

#include <CLI/CLI.hpp>
#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <future>
#include <memory>
#include <set>
#include <system_error>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/str_format.h"
#include "absl/strings/str_join.h"
#include "absl/strings/str_split.h"
#include "absl/time/time.h"
#include "crdt/check.h"
#include "net/io/endpoint.h"
#include "replica/cluster/cluster_config.h"
#include "replica/cluster/ring.h"
#include "src/backup/backup.h"
#include "src/backup/restore_plan.h"
#include "src/cli/admin/daemon.h"
#include "src/cli/format/json_tree.h"
#include "src/client/session.h"
#include "src/console/members.h"
#include "src/files/files.h"

namespace dovetail::cli {
namespace {

namespace fs = std::filesystem;
using replica::NodeId;

// A copy to another disk can take days, so the command waits for as long as the
// node responds to status requests.
constexpr absl::Duration kCreateTimeout = absl::Hours(14 * 24);
constexpr absl::Duration kBackupProbePeriod = absl::Seconds(30);
constexpr int kBackupProbesMissedMax = 20;

// What was parsed.
struct BackupWords {
  std::string name;
  std::vector<std::string> directories;
  std::string data_dir;
  std::string listen = "127.0.0.1:0";
  std::string peer_listen = "127.0.0.1:0";
  bool insecure = false;
  std::string node_identity;
};

// How it went at one node.
struct Made {
  net::ClusterMember member;
  absl::StatusOr<BackupMade> backup = absl::UnavailableError("not asked");
};

absl::StatusOr<BackupMade> MakeAt(const net::ClusterMember& member,
                                  const std::string& name,
                                  std::ostream& progress) {
  ClientOptions options;
  options.name = "dovetail backup";
  options.route = false;
  ClientOptions patient = options;
  patient.timeout = kCreateTimeout;
  DOVETAIL_ASSIGN_OR_RETURN(const auto probe,
                            console::ConnectToMember(member, options));
  DOVETAIL_ASSIGN_OR_RETURN(const std::shared_ptr<Client> client,
                            console::ConnectToMember(member, patient));
  std::packaged_task<absl::StatusOr<BackupMade>()> call(
      [client, name] { return client->MakeBackup(name); });
  auto made = call.get_future();
  std::thread caller(std::move(call));
  for (int probes = 1, missed = 0; missed < kBackupProbesMissedMax; ++probes) {
    if (made.wait_for(absl::ToChronoSeconds(kBackupProbePeriod)) ==
        std::future_status::ready) {
      caller.join();
      return made.get();
    }
    missed = probe->Status().ok() ? 0 : missed + 1;
    progress << member.name
             << (missed == 0 ? ": still writing the backup"
                             : ": not responding")
             << ", after " << probes * kBackupProbePeriod << std::endl;
  }
  caller.detach();  // the call cannot be cancelled, and ends with the process
  return absl::UnavailableError(
      "the node stopped responding; the backup may be incomplete");
}

// Partitions of which no owner has made one.
absl::StatusOr<uint32_t> PartitionsWithout(const ClusterView& view,
                                           const std::set<NodeId>& have) {
  DOVETAIL_ASSIGN_OR_RETURN(const replica::ClusterConfig config,
                            replica::DecodeClusterConfig(view.config));
  if (!config.ring.has_value()) {
    return absl::FailedPreconditionError("the node has no ring");
  }
  DOVETAIL_ASSIGN_OR_RETURN(const replica::Ring ring,
                            replica::Ring::Compute(config.ring->ring()));
  uint32_t without = 0;
  for (uint32_t p = 0; p < ring.partitions(); ++p) {
    const auto owners = ring.Owners(static_cast<replica::PartitionId>(p));
    without += std::none_of(owners.begin(), owners.end(),
                            [&](NodeId owner) { return have.contains(owner); });
  }
  return without;
}

void Print(const std::vector<Made>& all, uint32_t without,
           const Output& output) {
  if (output.json) {
    Json nodes = Json::array();
    for (const Made& made : all) {
      Json node = {{"node", made.member.name}};
      if (made.backup.ok()) {
        node["path"] = made.backup->path;
        node["files"] = made.backup->files;
        node["bytes"] = made.backup->bytes;
      } else {
        node["error"] = std::string(made.backup.status().message());
      }
      nodes.push_back(std::move(node));
    }
    output.out << Dump({{"nodes", nodes}, {"partitions_without", without}})
               << "\n";
    return;
  }
  for (const Made& made : all) {
    output.out << made.member.name << "  ";
    if (made.backup.ok()) {
      output.out << made.backup->path << "  " << made.backup->files
                 << " files, " << made.backup->bytes << " bytes\n";
    } else {
      output.out << "FAILED: " << made.backup.status().message() << "\n";
    }
  }
  if (without > 0) {
    output.out << "no backup of " << without
               << " partitions: none of their owners made one\n";
  }
}

Exit RunCreate(Client& client, const std::string& name, const Output& output) {
  const auto view = client.Cluster();
  if (!view.ok()) return Fail(output, OperationKind::kRead, view.status());
  std::vector<Made> all;
  std::set<NodeId> have;
  for (const net::ClusterMember& member : view->members) {
    if (!member.in_ring) continue;
    all.push_back({member, MakeAt(member, name, output.error)});
    if (all.back().backup.ok()) have.insert(member.id);
  }
  const auto without = PartitionsWithout(*view, have);
  if (!without.ok()) {
    return Fail(output, OperationKind::kRead, without.status());
  }
  if (!have.empty()) output.NoteEffect();
  Print(all, *without, output);
  return have.size() == all.size() ? Exit::kOk : Exit::kFailed;
}

Exit RunVerify(const std::vector<std::string>& directories,
               const Output& output) {
  Exit exit = Exit::kOk;
  for (const std::string& directory : directories) {
    const auto found = backup::Verify(directory, [&](uint32_t percent) {
      output.error << directory << ": " << percent << "% verified" << std::endl;
    });
    if (!found.ok()) exit = Exit::kFailed;
    if (output.json) {
      Json json = {{"backup", directory}, {"ok", found.ok()}};
      if (found.ok()) {
        json["cluster"] = found->manifest.origin.cluster;
        json["node"] = found->manifest.origin.node;
        json["time_ms"] = found->manifest.origin.time_ms;
        json["bytes"] = found->manifest.bytes();
        json["partitions"] = found->partitions_used;
        json["events"] = found->events;
        json["values"] = found->values;
      } else {
        json["error"] = std::string(found.status().message());
      }
      output.out << Dump(json) << "\n";
    } else if (found.ok()) {
      const backup::Origin& origin = found->manifest.origin;
      output.out << directory << ": good; node " << origin.node
                 << " of cluster " << origin.cluster << " at "
                 << absl::FormatTime(absl::RFC3339_sec,
                                     absl::FromUnixMillis(
                                         static_cast<int64_t>(origin.time_ms)),
                                     absl::UTCTimeZone())
                 << ", " << found->partitions_used << " partitions with "
                 << found->events << " events, " << found->values << " values, "
                 << found->manifest.bytes() << " bytes\n";
    } else {
      output.out << directory << ": BAD: " << found.status().message() << "\n";
    }
  }
  return exit;
}

// As the temporary node will see it. If the cluster does not answer yet, that
// node waits for it and checks each backup.
absl::Status CheckCluster(const std::vector<backup::Source>& sources,
                          const std::string& nodes, const BackupWords& words) {
  ClientOptions options;
  options.name = "dovetail backup";
  options.route = false;
  options.identity = words.node_identity;
  const auto client = Client::Connect(
      absl::StrSplit(nodes, ',', absl::SkipWhitespace()), options);
  if (absl::StrContains(client.status().message(), internal::kMayRequireTls)) {
    return absl::FailedPreconditionError(
        "the cluster closes plaintext connections, so the temporary restore "
        "node needs an identity for TLS: run `dovetail ca issue node restorer` "
        "and pass --node-identity");
  }
  if (absl::IsUnavailable(client.status())) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(client.status());
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, (*client)->Cluster());
  DOVETAIL_RETURN_IF_ERROR(CheckMembersReach(view, words.peer_listen));
  return backup::CheckRestorable(sources, view);
}

// Nothing is restored unless all can be.
absl::StatusOr<std::vector<backup::Source>> CheckedSources(
    const std::string& nodes, const BackupWords& words, const Output& output) {
  DOVETAIL_ASSIGN_OR_RETURN(auto sources,
                            backup::FindSources(words.directories));
  DOVETAIL_RETURN_IF_ERROR(CheckCluster(sources, nodes, words));
  for (size_t i = 0; i < sources.size(); ++i) {
    output.error << "verifying " << sources[i].directory << " (" << i + 1
                 << " of " << sources.size() << ")\n";
    DOVETAIL_RETURN_IF_ERROR(backup::Verify(sources[i].directory).status());
  }
  if (const uint32_t missing = backup::CountUncovered(sources); missing > 0) {
    output.error << "dovetail: warning: " << missing
                 << " partitions are in none of these backups; after a total "
                    "loss, restore those of the other nodes too\n";
  }
  return sources;
}

// `more`: another backup of the same cluster follows.
absl::Status Restore(const backup::Source& source, bool more,
                     const std::string& nodes, const BackupWords& words) {
  const std::string& directory = source.directory;
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::string data_dir,
      PlaceForCopy(directory, words.data_dir, source.origin.node));
  std::vector<std::string> arguments = {
      "--restore",  directory,    "--join",        nodes,
      "--listen",   words.listen, "--peer-listen", words.peer_listen,
      "--data-dir", data_dir};
  if (more) arguments.push_back("--more-backups");
  if (words.insecure) arguments.push_back("--insecure");
  if (!words.node_identity.empty()) {
    arguments.insert(arguments.end(), {"--identity", words.node_identity});
  }
  DOVETAIL_ASSIGN_OR_RETURN(const int status, RunDaemon(arguments));
  if (status != 0) {
    return absl::AbortedError(absl::StrCat(
        "the restore of ", directory, " exited with status ", status,
        "; rerun the command to resume from the copy in ", data_dir));
  }
  std::error_code error;
  fs::remove_all(data_dir, error);
  if (error) {
    return absl::FailedPreconditionError(
        absl::StrCat(directory, " is restored, but ", data_dir,
                     " cannot be removed: ", error.message()));
  }
  return absl::OkStatus();
}

Exit RunRestore(const std::string& nodes, const BackupWords& words,
                const Output& output) {
  const auto sources = CheckedSources(nodes, words, output);
  if (!sources.ok())
    return Fail(output, OperationKind::kRead, sources.status());
  for (auto it = sources->begin(); it != sources->end(); ++it) {
    const std::string& directory = it->directory;
    const bool more =
        std::any_of(it + 1, sources->end(), [&](const auto& next) {
          return next.settings.config.origin &&
                 backup::AreOfOneCluster(next, *it);
        });
    const absl::Status done = Restore(*it, more, nodes, words);
    if (!done.ok()) return Fail(output, OperationKind::kMutation, done);
    output.NoteEffect();
    if (output.json) {
      output.out << Dump({{"backup", directory}, {"restored", true}}) << "\n";
    } else {
      output.out << directory << ": restored; its owners have all the data\n";
    }
  }
  return Exit::kOk;
}

}  // namespace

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

void AddBackupCommands(
    CLI::App& app, const std::string& nodes,
    std::function<void(std::function<absl::StatusOr<ClientJob>()>)> choose,
    std::function<void(std::function<Exit(const Output&)>)> choose_local) {
  const auto words = std::make_shared<BackupWords>();
  CLI::App* group =
      app.add_subcommand("backup", "create, verify and restore backups");
  group->fallthrough();
  group->require_subcommand(1, 1);
  const auto add = [&](const char* name, const char* help) {
    CLI::App* command = group->add_subcommand(name, help);
    command->fallthrough();
    return command;
  };
  CLI::App* create = add("create", "take an online backup of every member");
  create
      ->add_option("NAME", words->name,
                   "backup name: a new directory in each node's backup_dir")
      ->required();
  create->callback([choose, words] {
    choose([words]() -> absl::StatusOr<ClientJob> {
      return [words](Client& client, const Output& output) {
        return RunCreate(client, words->name, output);
      };
    });
  });
  CLI::App* verify =
      add("verify", "read an entire backup and check it for corruption");
  verify->add_option("DIR", words->directories, "backup directory of one node")
      ->required();
  verify->callback([choose_local, words] {
    choose_local([words](const Output& output) {
      return RunVerify(words->directories, output);
    });
  });
  CLI::App* restore = add("restore", "restore a backup into a running cluster");
  restore
      ->add_option(
          "DIR", words->directories,
          "a node's backup, or a directory with the backups of all nodes")
      ->required();
  restore->add_option(
      "--data-dir", words->data_dir,
      "directory for a temporary copy of the backup (default: inside\n"
      "DIR, which must then be writable); on the same file system\n"
      "the copy needs no extra space");
  restore
      ->add_option("--listen", words->listen,
                   "client address of the temporary restore node, HOST:PORT;\n"
                   "port 0 picks a free port and logs it")
      ->capture_default_str();
  restore
      ->add_option("--peer-listen", words->peer_listen,
                   "HOST:PORT where the members can reach the temporary node;\n"
                   "port 0 picks a free port")
      ->capture_default_str();
  restore->add_flag("--insecure", words->insecure,
                    "allow plaintext on non-loopback addresses");
  restore->add_option(
      "--node-identity", words->node_identity,
      "identity file for the temporary node, if the cluster uses\n"
      "mutual TLS: dovetail ca issue node NAME");
  restore->callback([choose_local, words, &nodes] {
    choose_local([words, &nodes](const Output& output) {
      return RunRestore(nodes, *words, output);
    });
  });
}

}  // namespace dovetail::cli
