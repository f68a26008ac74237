#include "src/server/data/database_origin.h"

#include <filesystem>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "replica/cluster/admission.h"
#include "src/files/files.h"
#include "src/server/data/node_file.h"

namespace dovetail::server {

absl::Status BindOrigin(replica::Storage& storage,
                        replica::ClusterConfig& config) {
  DOVETAIL_ASSIGN_OR_RETURN(const auto bytes,
                            storage.Get(replica::Family::kMeta, kOriginKey));
  DOVETAIL_ASSIGN_OR_RETURN(const auto stored,
                            replica::DecodeOrigin(bytes.value_or("")));
  std::optional<replica::ClusterOrigin>& origin = config.origin;
  // With that origin, a ring made from wrong settings would be admitted.
  if (!origin && stored &&
      stored->first_ring != replica::FirstRingDigest(config)) {
    return absl::FailedPreconditionError(absl::StrCat(
        "data_dir: the database belongs to another cluster (origin ",
        replica::OriginName(stored->ids),
        "), with other initial members; move it aside, or delete the file "
        "CLUSTER and start with --join"));
  }
  if (!origin) origin = stored;
  if (!origin) return absl::OkStatus();
  if (!stored) {
    replica::WriteBatch batch;
    batch.Put(replica::Family::kMeta, kOriginKey,
              replica::EncodeOrigin(origin));
    absl::Status kept = storage.Commit(batch, replica::CommitMode::kWritten);
    // A full disk must not stop the node; its next start stores it.
    return absl::IsResourceExhausted(kept) ? absl::OkStatus() : kept;
  }
  if (replica::Overlap(stored->ids, origin->ids)) return absl::OkStatus();
  return absl::FailedPreconditionError(absl::StrCat(
      "data_dir: the database belongs to another cluster (origin ",
      replica::OriginName(stored->ids), ") than this node (origin ",
      replica::OriginName(origin->ids),
      "); move it aside. `dovetail backup restore` imports another cluster's "
      "data"));
}

absl::StatusOr<bool> HoldsNothing(replica::Storage& storage) {
  bool nothing = true;
  for (const auto family : {replica::Family::kRows, replica::Family::kLog}) {
    DOVETAIL_RETURN_IF_ERROR(
        storage.Scan(family, "", "", [&](absl::string_view, absl::string_view) {
          nothing = false;
          return false;
        }));
  }
  return nothing;
}

absl::Status RemoveDatabase(const std::string& data_dir) {
  const std::string database = absl::StrCat(data_dir, "/", kDatabaseDirectory);
  const std::string aside = database + ".removing";
  std::error_code error;
  std::filesystem::remove_all(aside, error);
  if (!error) std::filesystem::rename(database, aside, error);
  if (!error) std::filesystem::remove_all(aside, error);
  if (error) return files::FailedTo("remove", database, error.value());
  return files::SyncDirectory(data_dir);
}

}  // namespace dovetail::server
