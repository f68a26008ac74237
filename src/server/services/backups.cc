#include "src/server/services/backups.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <system_error>
#include <thread>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "src/backup/divergence.h"
#include "src/backup/restore_plan.h"
#include "src/backup/restore_ttls.h"

namespace dovetail::server {

absl::Status FillInRestore(Config& config, const Known& known) {
  if (config.restore.empty()) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const backup::Manifest manifest,
                            backup::ReadManifest(config.restore));
  if (config.join.empty() && known.state.has_value()) {
    for (const replica::MemberRecord& peer : known.state->peers) {
      if (!peer.client_address.empty())
        config.join.push_back(peer.client_address);
    }
  }
  if (config.join.empty()) {
    return absl::InvalidArgumentError(
        "restore: use --join to name nodes of the cluster to restore into");
  }
  if (config.partitions != 0 &&
      config.partitions != manifest.origin.partitions) {
    return absl::InvalidArgumentError(
        absl::StrCat("restore: the backup has ", manifest.origin.partitions,
                     " partitions, not ", config.partitions));
  }
  // A cluster of another number is then refused.
  config.partitions = manifest.origin.partitions;
  if (config.node.empty() && !known.identity.has_value()) {
    config.node =
        absl::StrCat("restore-", manifest.origin.node).substr(0, kNameBytesMax);
  }
  return absl::OkStatus();
}

absl::Status PrepareRestore(const Config& config,
                            const std::function<void(absl::string_view)>& log) {
  if (config.restore.empty()) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const backup::Source source,
                            backup::ReadSource(config.restore));
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, WaitForSeeds(config, log));
  Config joining = config;
  DOVETAIL_RETURN_IF_ERROR(JoinedState(joining, view).status());
  DOVETAIL_RETURN_IF_ERROR(backup::CheckRestorable({source}, view));
  if (!config.failback)
    DOVETAIL_RETURN_IF_ERROR(backup::CheckNotDiverged({source}, view));
  if (!config.ttls_compared) {
    DOVETAIL_RETURN_IF_ERROR(backup::PersistNewerObjects(
        {source}, [&config] { return ConnectToSeeds(config); }, log));
  }
  DOVETAIL_ASSIGN_OR_RETURN(const auto client, ConnectToSeeds(config));
  const replica::ClusterConfig& saved = source.settings.config;
  if (saved.redis && !view.redis) {
    log("enabling Redis support, which the backup's cluster had");
    DOVETAIL_RETURN_IF_ERROR(client->Administer(net::EnableRedis{}).status());
  }
  if (saved.buckets.unused() && saved.rights.unused() &&
      saved.indexes.unused() && saved.schemas.unused())
    return absl::OkStatus();
  replica::ClusterConfig tables;
  tables.complete = true;  // so that all tables are encoded
  tables.buckets = saved.buckets;
  tables.rights = saved.rights;
  tables.indexes = saved.indexes;
  tables.schemas = saved.schemas;
  return client->Administer(net::RestoreSettings{EncodeClusterConfig(tables)})
      .status();
}

// Members also get the backup's deltas from each other, so all must know before
// the first is sent. One that is down hears of it before any data, at its
// return.
absl::Status SuspendExpiry(const Config& config) {
  constexpr auto kPause = std::chrono::milliseconds(100);
  constexpr int kAttempts = 600;
  if (config.restore.empty()) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const backup::Manifest manifest,
                            backup::ReadManifest(config.restore));
  const std::string& name = manifest.origin.cluster;
  DOVETAIL_ASSIGN_OR_RETURN(const auto client, ConnectToSeeds(config));
  DOVETAIL_RETURN_IF_ERROR(
      client->Administer(net::MarkRestore{name, true}).status());
  std::string unaware;
  for (int attempt = 0; attempt < kAttempts; ++attempt) {
    DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, client->Cluster());
    const auto member =
        std::ranges::find_if(view.members, [](const net::ClusterMember& it) {
          return it.in_ring && it.reachable &&
                 !(it.health && it.health->restoring);
        });
    if (member == view.members.end()) return absl::OkStatus();
    unaware = member->name;
    std::this_thread::sleep_for(kPause);
  }
  return absl::UnavailableError(absl::StrCat(
      "restore: node ", unaware,
      " has not confirmed that it keeps expired objects during the restore, so "
      "this backup was not sent. Try again, or resume expiry with `dovetail "
      "cluster abandon-restore ",
      name, "`"));
}

absl::Status FinishRestore(const Config& config) {
  if (config.restore.empty()) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const backup::Source source,
                            backup::ReadSource(config.restore));
  const std::string& name = source.origin.cluster;
  DOVETAIL_ASSIGN_OR_RETURN(const auto client, ConnectToSeeds(config));
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterView view, client->Cluster());
  if (std::ranges::count(view.restoring, name) == 0) {
    return absl::AbortedError(
        "restore: `dovetail cluster abandon-restore` or a concurrent restore "
        "has resumed expiry too early, so objects whose TTL the backup extends "
        "may have been deleted. Run the restore again; `dovetail backup "
        "undelete` brings back the objects that it skips");
  }
  if (config.more_backups) return absl::OkStatus();
  DOVETAIL_RETURN_IF_ERROR(
      client->Administer(net::MarkRestore{name, false}).status());
  replica::ClusterConfig origin;
  origin.origin = source.settings.config.origin;
  if (!origin.origin) return absl::OkStatus();
  return client->Administer(net::RestoreSettings{EncodeClusterConfig(origin)})
      .status();
}

absl::Status CopyBackup(const Config& config) {
  const std::string database =
      absl::StrCat(config.data_dir, "/", kDatabaseDirectory);
  std::error_code error;
  if (config.restore.empty() || std::filesystem::exists(database, error)) {
    return absl::OkStatus();
  }
  spdlog::info("copying the backup {} to {}", config.restore, database);
  return backup::CopyDatabase(config.restore, database);
}

}  // namespace dovetail::server
