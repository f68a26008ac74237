// The file BACKUP (backup.h) as text and on disk.
#ifndef DOVETAIL_SRC_BACKUP_MANIFEST_H_
#define DOVETAIL_SRC_BACKUP_MANIFEST_H_

#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replica/hash.h"
#include "src/backup/backup.h"

namespace dovetail::backup {

std::string Encode(const Manifest& manifest);
// Nullopt: damaged, or of a later version.
std::optional<Manifest> Decode(absl::string_view text);

// A backup in a repository (repository.h):
//
//   "dovetail cluster backup, layout 1\n"
//   "sequence " N "\ntime_ms " T "\nsources" (" " INDEX)+ "\n"
//   "origin " ID "\n"
//   the file BACKUP of each node, with a file's ID as its HASH
//   "check " HASH "\n"
struct ClusterManifest {
  uint64_t sequence = 0;  // orders backups, whatever clocks say
  uint64_t time_ms = 0;   // when it began
  // By partition: which of `nodes` had caught up with a majority.
  std::vector<size_t> sources;
  std::vector<Manifest> nodes;
  // Tells apart clusters of the same name, as in replica::OriginName.
  std::string origin = "none";

  uint64_t bytes() const;
  friend bool operator==(const ClusterManifest&,
                         const ClusterManifest&) = default;
};
std::string Encode(const ClusterManifest& manifest);
std::optional<ClusterManifest> DecodeClusterManifest(absl::string_view text);

bool IsFileId(absl::string_view text);
bool HasFileIds(const Manifest& manifest);

// Durable when it returns OK. Errors: of files.h.
absl::Status WriteManifest(const std::string& directory,
                           const Manifest& manifest);

// As the manifest has it.
std::string HexOf(const replica::Hash128& hash);

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_MANIFEST_H_
