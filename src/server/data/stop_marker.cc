#include "src/server/data/stop_marker.h"

#include <spdlog/spdlog.h>

#include <cerrno>
#include <cstdint>
#include <fstream>
#include <string>

#include "absl/status/statusor.h"
#include "crdt/check.h"
#include "replica/store/keys.h"
#include "src/files/files.h"
#include "src/server/data/file_identity.h"

namespace dovetail::server {
namespace {

std::string PathOfMarker(const Config& config) {
  return config.data_dir + "/STOPPED";
}

absl::Status DeleteCleanStops(replica::Storage& storage, uint32_t partitions) {
  replica::WriteBatch batch;
  batch.set_space_use(replica::SpaceUse::kRemoval);  // a full node must start
  for (uint32_t p = 0; p < partitions; ++p) {
    const std::string key =
        replica::CleanStopKey(static_cast<replica::PartitionId>(p));
    DOVETAIL_ASSIGN_OR_RETURN(const auto record,
                              storage.Get(replica::Family::kMeta, key));
    if (record) batch.Delete(replica::Family::kMeta, key);
  }
  return batch.empty() ? absl::OkStatus()
                       : storage.Commit(batch, replica::CommitMode::kSynced);
}

}  // namespace

absl::Status WriteStopMarker(const Config& config) {
  const std::string path = PathOfMarker(config);
  DOVETAIL_RETURN_IF_ERROR(files::WriteFile(path, ""));
  DOVETAIL_ASSIGN_OR_RETURN(const std::string identity, IdentityOfFile(path));
  if (!(std::ofstream(path) << identity << std::flush))
    return files::FailedTo("write", path, errno);
  return files::SyncFile(path);
}

absl::Status ConsumeStopMarker(const Config& config,
                               replica::Storage& storage) {
  const std::string path = PathOfMarker(config);
  DOVETAIL_ASSIGN_OR_RETURN(const auto marker, files::ReadFileIfAny(path));
  if (!marker) return DeleteCleanStops(storage, config.partitions);
  DOVETAIL_ASSIGN_OR_RETURN(const std::string identity, IdentityOfFile(path));
  if (*marker != identity) {
    spdlog::info(
        "{} may have been copied since the node stopped, so the node starts as "
        "after a crash",
        config.data_dir);
    DOVETAIL_RETURN_IF_ERROR(DeleteCleanStops(storage, config.partitions));
  }
  return files::RemoveAll(path);
}

}  // namespace dovetail::server
