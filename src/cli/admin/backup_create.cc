#include "src/cli/admin/backup_create.h"

#include <algorithm>
#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <ostream>
#include <set>
#include <thread>
#include <utility>

#include "absl/status/statusor.h"
#include "crdt/check.h"
#include "net/io/steady_now.h"
#include "src/cli/forms.h"

namespace dovetail::cli {
namespace {

// A copy to another disk can take days, so the command waits for as long as the
// node responds to other requests.
constexpr absl::Duration kCreateTimeout = absl::Hours(14 * 24);
constexpr absl::Duration kBackupProbePeriod = absl::Seconds(30);
constexpr int kBackupProbesMissedMax = 20;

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
    missed = probe->Identify().ok() ? 0 : missed + 1;
    progress << member.name
             << (missed == 0 ? ": still writing the backup"
                             : ": not responding")
             << ", after " << probes * kBackupProbePeriod << std::endl;
  }
  caller.detach();  // the call cannot be cancelled, and ends with the process
  return absl::UnavailableError(
      "the node stopped responding; the backup may be incomplete");
}

// Members, and previous owners that may still hand off data.
bool IsBackedUp(const console::Survey& cluster,
                const net::ClusterMember& member) {
  if (member.in_ring) return true;
  const auto& before = cluster.config.ring->before();
  if (!member.reachable || !before ||
      FindMember(before->ring, member.id) == nullptr)
    return false;
  return !member.load || member.load->held > 0 ||
         std::ranges::any_of(cluster.copies.partitions, [&](const auto& it) {
           return it.IsCompleteAt(member.id);
         });
}

std::vector<replica::PartitionId> MissingFrom(const std::vector<Made>& all,
                                              const replica::Ring& ring) {
  std::map<replica::NodeId, replica::CopyStates> copies;
  for (const auto& [member, backup] : all) {
    if (!backup.ok()) continue;
    copies[member.id] =
        replica::DecodeCopyStates(backup->copies, ring.partitions());
  }
  return PartitionsWithoutCopy(FindCompleteCopies(ring.partitions(), copies));
}

void Print(const std::vector<Made>& all,
           const std::vector<replica::PartitionId>& missing,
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
    output.out << Dump({{"nodes", nodes},
                        {"partitions_without", missing.size()},
                        {"missing", missing}})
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
  if (missing.empty()) return;
  output.out << "no backup of " << PartitionsText(missing)
             << ": no node with a complete copy made one; see `dovetail "
                "cluster health`\n";
}

}  // namespace

Exit RunBackupOnNodes(Client& client, const std::string& name,
                      const Output& output) {
  const absl::Duration began = net::SteadyNow();
  const auto cluster = console::FetchSurvey(client);
  if (!cluster.ok())
    return Fail(output, OperationKind::kRead, cluster.status());
  std::vector<Made> all;
  for (const net::ClusterMember& member : cluster->view.members) {
    if (IsBackedUp(*cluster, member)) all.push_back({member});
  }
  // Previous owners first: they drop a partition only once its owners are
  // complete.
  std::stable_partition(all.begin(), all.end(),
                        [](const Made& it) { return !it.member.in_ring; });
  bool failed = false;
  for (Made& made : all) {
    made.backup = MakeAt(made.member, name, output.error);
    if (made.backup.ok()) output.NoteEffect();
    failed |= !made.backup.ok();
  }
  const auto missing = MissingFrom(all, *cluster->ring);
  Print(all, missing, output);
  if (failed || !missing.empty()) return Exit::kFailed;
  NoteBackup(console::ConnectToAll(cluster->view, {}), began, output);
  return Exit::kOk;
}

void NoteBackup(const std::vector<console::MemberClient>& nodes,
                absl::Duration began, const Output& output) {
  for (const console::MemberClient& node : nodes) {
    if (!node.client.ok()) continue;
    const absl::Status noted =
        node.Maintain(net::NoteBackup{static_cast<uint64_t>(
                          absl::ToInt64Milliseconds(net::SteadyNow() - began))})
            .status();
    if (noted.ok() || absl::IsFailedPrecondition(noted)) continue;
    output.error << "dovetail: note: the metrics of " << node.member.name
                 << " may not show this backup: " << noted.message() << "\n";
  }
}

}  // namespace dovetail::cli
