#include "src/backup/restore_plan.h"

#include <algorithm>
#include <cstddef>
#include <filesystem>
#include <map>
#include <set>
#include <system_error>
#include <tuple>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/causality/fold.h"
#include "replica/cluster/ring.h"
#include "replica/origin/fork_id.h"
#include "replica/origin/undelete_marks.h"
#include "src/files/files.h"

namespace dovetail::backup {
namespace {

absl::Status Collect(const std::filesystem::path& path, int depth,
                     std::set<std::string>& found) {
  constexpr int kDepthMax = 8;  // symbolic links may form a cycle
  std::error_code error;
  const auto has = [&](const char* name) { return exists(path / name, error); };
  // A database without NODE beside it is a backup, complete or not.
  if (has(kBackupFile) || (has("db/CURRENT") && !has("NODE"))) {
    found.insert(path.string());
    return depth < kDepthMax ? Collect(path / kOtherNodes, depth + 1, found)
                             : absl::OkStatus();
  }
  if (depth == kDepthMax || path.filename() == "lost+found" ||
      !is_directory(path, error)) {
    return absl::OkStatus();
  }
  for (std::filesystem::directory_iterator it(path, error), end;
       !error && it != end; it.increment(error)) {
    DOVETAIL_RETURN_IF_ERROR(Collect(it->path(), depth + 1, found));
  }
  return error ? files::FailedTo("list", path, error.value())
               : absl::OkStatus();
}

bool IsFromFork(const Source& source, const net::ClusterView& cluster) {
  const auto& origin = source.settings.config.origin;
  if (!origin || !cluster.origin ||
      replica::Overlap(origin->ids, cluster.origin->ids))
    return false;
  return std::ranges::find_first_of(origin->ids, cluster.origin->ids,
                                    replica::IsForkOf) != origin->ids.end();
}

// Empty if it can be restored. `redis`: that is or will be enabled.
std::string WhyNotRestorable(const Source& source,
                             const net::ClusterView& cluster,
                             uint32_t partitions, bool redis) {
  const replica::ClusterConfig& config = source.settings.config;
  if (source.origin.partitions != partitions) {
    return absl::StrCat("the cluster has ", partitions, " partitions, not ",
                        source.origin.partitions,
                        "; create one with --partitions ",
                        source.origin.partitions,
                        ". To change the number, copy the data from there with "
                        "`dovetail export` and `dovetail exec`");
  }
  if (IsFromFork(source, cluster)) {
    return absl::StrCat(
        "cluster ", source.origin.cluster,
        " began as a copy of this one or of its original, so its deletes and "
        "overwrites would "
        "apply here; to copy data from it, use `dovetail backup undelete` or "
        "`dovetail backup export`");
  }
  if (config.origin && cluster.origin &&
      (replica::HasUndeleted(*cluster.origin, config.origin->History()) ||
       replica::HasUndeleted(*config.origin, cluster.origin->History()))) {
    return "the backup and this cluster may hold the same increments, one of "
           "them as new writes of `backup undelete`, so a restore would count "
           "them twice. Nothing was changed; bring back each bucket with "
           "`dovetail backup undelete`, or restore into a new cluster";
  }
  if (redis && !source.settings.bucket_placed_by_hash.empty()) {
    return absl::StrCat(
        "its bucket ", source.settings.bucket_placed_by_hash,
        " was written without Redis support, which "
        "places keys differently; restore it into a cluster "
        "without `redis_listen`, then export and import that bucket");
  }
  for (const std::string& name : config.features.Names()) {
    if (cluster.provisional || std::ranges::count(cluster.features, name) > 0)
      continue;
    return absl::StrCat("the cluster lacks the feature ", name,
                        "; upgrade all its nodes");
  }
  return "";
}

}  // namespace

bool AreOfOneCluster(const Source& a, const Source& b) {
  const auto& first = a.settings.config.origin;
  const auto& second = b.settings.config.origin;
  return a.origin.cluster == b.origin.cluster &&
         (!first || !second || replica::Overlap(first->ids, second->ids));
}

absl::StatusOr<Source> ReadSource(const std::string& directory) {
  DOVETAIL_ASSIGN_OR_RETURN(const Manifest manifest, ReadManifest(directory));
  DOVETAIL_ASSIGN_OR_RETURN(Settings settings, ReadSettings(directory));
  return Source{directory, manifest.origin, std::move(settings), directory};
}

absl::StatusOr<std::set<std::string>> FindBackups(const std::string& path) {
  std::set<std::string> found;
  DOVETAIL_RETURN_IF_ERROR(Collect(path, 0, found));
  if (found.empty()) found.insert(path);
  return found;
}

absl::StatusOr<std::vector<Source>> FindSources(
    const std::vector<std::string>& paths) {
  std::vector<Source> sources;
  for (const std::string& path : paths) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto found, FindBackups(path));
    const size_t first = sources.size();
    for (const std::string& directory : found) {
      DOVETAIL_ASSIGN_OR_RETURN(sources.emplace_back(), ReadSource(directory));
      if (AreOfOneCluster(sources[first], sources.back())) continue;
      return absl::FailedPreconditionError(absl::StrCat(
          sources[first].directory, " and ", directory,
          " are backups of different clusters; name the ones to restore"));
    }
  }
  return sources;
}

absl::Status CheckRestorable(const std::vector<Source>& sources,
                             const net::ClusterView& cluster) {
  DOVETAIL_ASSIGN_OR_RETURN(const replica::ClusterConfig config,
                            replica::DecodeClusterConfig(cluster.config));
  if (!config.ring)
    return absl::FailedPreconditionError("the node has no ring");
  const bool redis =
      cluster.redis || std::ranges::any_of(sources, [](const Source& one) {
        return one.settings.config.redis;
      });
  for (const Source& source : sources) {
    const std::string why = WhyNotRestorable(
        source, cluster, config.ring->ring().partitions, redis);
    if (why.empty()) continue;
    return absl::FailedPreconditionError(
        absl::StrCat("cannot restore ", source.label, ": ", why));
  }
  return absl::OkStatus();
}

absl::StatusOr<Coverage> CoverageOf(const std::vector<Source>& sources) {
  const uint32_t partitions = sources.front().origin.partitions;
  std::vector<Copies> all;
  std::map<replica::NodeId, replica::CopyStates> states;  // by index
  for (const Source& source : sources) {
    DOVETAIL_ASSIGN_OR_RETURN(all.emplace_back(), ReadCopies(source.directory));
    if (all.back().states.size() != partitions)
      return absl::FailedPreconditionError(
          absl::StrCat(source.label, " and ", sources.front().label,
                       " have different numbers of partitions"));
    states[replica::NodeId{all.size() - 1}] = all.back().states;
  }
  const auto copies = FindCompleteCopies(partitions, states);
  Coverage coverage{PartitionsWithoutCopy(copies), {}, {}};
  for (uint32_t p = 0; p < partitions; ++p) {
    const auto partition = static_cast<replica::PartitionId>(p);
    const auto rank = [&](size_t i) {
      // Folds shrink a set, so they count first.
      return std::tuple(copies[p].IsCompleteAt(replica::NodeId{i}),
                        sources[i].caught_up.contains(partition),
                        replica::FoldsIn(all[i].events[p]).dot_count(),
                        all[i].events[p].dot_count());
    };
    size_t best = 0;
    for (size_t i = 1; i < all.size(); ++i)
      best = rank(i) > rank(best) ? i : best;
    coverage.best.push_back(best);
    const auto has_more = [&](const Copies& other) {
      return !other.events[p].IsSubsetOf(all[best].events[p]);
    };
    if (!sources[best].caught_up.contains(partition) &&
        std::ranges::any_of(all, has_more))
      coverage.divergent.push_back(partition);
  }
  return coverage;
}

}  // namespace dovetail::backup
