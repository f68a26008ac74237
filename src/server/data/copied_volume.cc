#include "src/server/data/copied_volume.h"

#include <spdlog/spdlog.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <random>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/cluster/ring_plan.h"
#include "replica/hash.h"
#include "replica/origin/fork_id.h"
#include "replica/ownership/copies.h"
#include "replica/partition/range_progress.h"
#include "replica/store/keys.h"
#include "replica/store/rocks_storage.h"
#include "src/backup/backup.h"
#include "src/files/files.h"
#include "src/server/data/address_pin.h"
#include "src/server/data/database_origin.h"
#include "src/server/data/volume_record.h"
#include "src/server/joining/start.h"

namespace dovetail::server {
namespace {

constexpr char kDuplicateFile[] = "/DUPLICATE";
constexpr char kNewClusterFile[] = "/NEW_CLUSTER";
constexpr char kDuplicateRemedy[] =
    "To run the copy by itself, start it with --new-cluster NAME. To replace "
    "the original, stop that for good and start this node once with "
    "--take-over";

absl::Status RefuseNewCluster(absl::string_view why) {
  return absl::FailedPreconditionError(absl::StrCat("--new-cluster: ", why));
}

// Deletes what ties the database to its old cluster and ring.
absl::StatusOr<replica::WriteBatch> DetachingBatch(replica::Storage& storage,
                                                   uint32_t partitions) {
  using replica::Family;
  replica::WriteBatch batch;
  batch.Delete(Family::kMeta, kOriginKey);
  for (uint32_t p = 0; p < partitions; ++p) {
    const auto partition = static_cast<replica::PartitionId>(p);
    batch.Delete(Family::kMeta, replica::TenureKey(partition));
    DOVETAIL_ASSIGN_OR_RETURN(
        const auto stored,
        storage.Get(Family::kMeta, replica::RangesKey(partition)));
    if (!stored) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const auto repair,
                              replica::RangeProgress::Decode(*stored));
    if (repair.active || repair.filling || repair.mending)
      return RefuseNewCluster(
          absl::StrCat("the directory was copied while partition ", p,
                       " was being transferred or repaired; copy it again "
                       "later, or restore a backup"));
  }
  return batch;
}

absl::Status WarnOfMissingPartitions(const ClusterState& old,
                                     replica::Storage& storage) {
  DOVETAIL_ASSIGN_OR_RETURN(
      const backup::Copies copies,
      backup::CopiesIn(storage, old.config, old.self.id,
                       old.config.ring->ring().partitions));
  const auto missing = PartitionsWithoutCopy(replica::FindCompleteCopies(
      old.config.ring->ring().partitions, {{old.self.id, copies.states}}));
  if (!missing.empty())
    spdlog::warn(
        "this directory has no complete copy of {}, so the new cluster lacks "
        "their data; to get all of it, restore a backup",
        PartitionsText(missing));
  return absl::OkStatus();
}

absl::StatusOr<ClusterState> AloneIn(const std::string& cluster,
                                     ClusterState state) {
  replica::MemberRecord& self = state.self;
  self = {replica::NodeIdOf(cluster, self.name),
          self.name,
          "",
          "",
          self.zone,
          self.region};
  const replica::ClusterConfig old = std::exchange(state.config, {});
  replica::RingSpec spec;
  spec.partitions = old.ring->ring().partitions;
  spec.replicas = 1;
  spec.members = {{.id = self.id,
                   .zone = self.zone,
                   .region = self.region,
                   .name = self.name}};
  replica::ClusterConfig& config = state.config;
  DOVETAIL_ASSIGN_OR_RETURN(
      config.ring, replica::FirstRing(std::move(spec), replica::NodeId{}));
  config.buckets = old.buckets;
  config.rights = old.rights;
  config.indexes = old.indexes;
  config.schemas = old.schemas;
  config.redis = old.redis;
  config.features = old.features;
  config.complete = true;
  std::random_device random;
  const uint64_t original = old.origin ? *old.origin->ids.begin() : random();
  config.origin = {{replica::ForkId(original, random())},
                   config.ring->digest(),
                   kReplicasDefault};
  if (old.origin) {
    // Related IDs keep the history, but do not admit those clusters' edges.
    for (const uint64_t id : old.origin->restored)
      config.origin->restored.insert(replica::ForkId(id, random()));
  }
  state.peers.clear();
  return state;
}

// Each step can be repeated after a crash.
absl::Status ConvertToNewCluster(const Config& config, const Known& known) {
  const std::string& directory = config.data_dir;
  // Its lock keeps this from converting the directory of a running node.
  DOVETAIL_ASSIGN_OR_RETURN(
      const auto storage,
      replica::RocksStorage::Open(
          absl::StrCat(directory, "/", kDatabaseDirectory), {}));
  DOVETAIL_ASSIGN_OR_RETURN(
      const replica::WriteBatch batch,
      DetachingBatch(*storage, known.identity->partitions));
  DOVETAIL_ASSIGN_OR_RETURN(const ClusterState state,
                            AloneIn(config.new_cluster, *known.state));
  DOVETAIL_RETURN_IF_ERROR(WarnOfMissingPartitions(*known.state, *storage));
  DOVETAIL_RETURN_IF_ERROR(
      files::WriteFile(directory + kNewClusterFile, config.new_cluster));
  DOVETAIL_RETURN_IF_ERROR(
      storage->Commit(batch, replica::CommitMode::kSynced));
  for (const char* file :
       {kFeaturesFile, kVotesFile, kDuplicateFile, kAddressFile, kVolumeFile})
    DOVETAIL_RETURN_IF_ERROR(
        files::RemoveAll(absl::StrCat(directory, "/", file)));
  DOVETAIL_RETURN_IF_ERROR(SaveClusterState(directory, state));
  spdlog::info("this copy from cluster {} is now the only node of cluster {}",
               known.identity->cluster, config.new_cluster);
  return WriteNodeFile(directory, {config.new_cluster, known.identity->node,
                                   known.identity->partitions});
}

// `converted`: the content of NEW_CLUSTER.
absl::Status StartAsNewCluster(Config& config, const Known& known,
                               const std::optional<std::string>& converted) {
  if (!known.identity || !known.state)
    return RefuseNewCluster(config.data_dir +
                            " is not a copy of a node's data directory");
  if (!config.members.empty() || !config.restore.empty())
    return RefuseNewCluster(
        "remove the `members` and `restore` settings; the copy becomes the "
        "only member");
  if (!config.identity.empty() && config.cluster != config.new_cluster)
    return RefuseNewCluster(absl::StrCat("the identity is for cluster ",
                                         config.cluster, "; issue one for ",
                                         config.new_cluster));
  config.cluster = config.new_cluster;
  config.join.clear();
  config.bootstrap_expect = 0;
  if (known.identity->cluster == config.new_cluster)
    return converted == config.new_cluster
               ? absl::OkStatus()
               : RefuseNewCluster(
                     "choose a name that differs from that of the original "
                     "cluster");
  // Nothing is converted for a start that would fail anyway.
  Config checked = config;
  DOVETAIL_RETURN_IF_ERROR(FillIn(checked, known));
  DOVETAIL_RETURN_IF_ERROR(Check(checked));
  return ConvertToNewCluster(config, known);
}

}  // namespace

std::string MarkAsDuplicate(const Config& config, absl::string_view why) {
  const absl::Status marked = files::WriteFile(config.data_dir + kDuplicateFile,
                                               absl::StrCat(why, "\n"));
  if (!marked.ok()) spdlog::error("{}", std::string(marked.message()));
  return absl::StrCat(why, ". ", kDuplicateRemedy);
}

absl::Status MarkOriginOfCopy(const Config& config,
                              replica::ClusterConfig& cluster) {
  if (!cluster.origin || cluster.origin->ids.size() != 1)
    return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(
      const auto converted,
      files::ReadFileIfAny(config.data_dir + kNewClusterFile));
  replica::OriginIds& ids = cluster.origin->ids;
  if (converted == config.cluster)
    ids.insert(replica::SecondForkId(*ids.begin()));
  return absl::OkStatus();
}

absl::Status PrepareCopiedVolume(Config& config) {
  DOVETAIL_ASSIGN_OR_RETURN(const Known known, ReadKnown(config.data_dir));
  if (!known.identity && config.new_cluster.empty()) {
    // They described data that has been wiped since.
    for (const std::string& path :
         {config.data_dir + kDuplicateFile, config.data_dir + kNewClusterFile,
          absl::StrCat(config.data_dir, "/", kAddressFile),
          absl::StrCat(config.data_dir, "/", kVolumeFile)}) {
      std::error_code absent;
      if (std::filesystem::exists(path, absent))
        DOVETAIL_RETURN_IF_ERROR(files::RemoveAll(path));
    }
    return absl::OkStatus();
  }
  DOVETAIL_ASSIGN_OR_RETURN(
      const auto converted,
      files::ReadFileIfAny(config.data_dir + kNewClusterFile));
  if (!config.new_cluster.empty()) {
    DOVETAIL_RETURN_IF_ERROR(StartAsNewCluster(config, known, converted));
  } else if (converted && converted != known.identity->cluster) {
    return absl::FailedPreconditionError(absl::StrCat(
        "data_dir: the conversion of ", config.data_dir,
        " was interrupted; start again with --new-cluster ", *converted));
  }
  const std::string mark = config.data_dir + kDuplicateFile;
  if (config.take_over) return files::RemoveAll(mark);
  DOVETAIL_ASSIGN_OR_RETURN(const auto marked, files::ReadFileIfAny(mark));
  if (!marked) return absl::OkStatus();
  return absl::FailedPreconditionError(
      absl::StrCat("data_dir: ", config.data_dir,
                   " is a copy that was seen running beside its original. ",
                   kDuplicateRemedy));
}

}  // namespace dovetail::server
