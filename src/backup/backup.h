// Backups of a node's data: a RocksDB checkpoint and a file that says what
// belongs to it, which only their owner can read. Contexts, sums and logs are
// rows of the same database, so each partition is copied as it was at one
// moment, while it is being written to.
//
//   DIRECTORY/db/      the checkpoint: hard links where that works
//   DIRECTORY/db/SETTINGS  the cluster configuration; not before format 6
//   DIRECTORY/BACKUP   written last; without it a backup is not complete:
//     "dovetail backup, layout 1\n"
//     "cluster " NAME "\nnode " NAME "\npartitions " Q "\ntime_ms " T "\n"
//     "file " NAME " " BYTES " " HASH "\n"     for each file of db, by name
//     "check " HASH "\n"                       over all before it
//   A HASH is XXH3-128 in 32 hexadecimal digits; "-" for SST and blob files,
//   which have checksums of their own, so that a backup costs no reading.
//
// A backup is a replica of its partitions as of then, and is put back like one:
// what the owners lack of it they get, by logs or by ranges, and what they have
// removed since they do not take again (`dovetaild --restore`).
#ifndef DOVETAIL_SRC_BACKUP_BACKUP_H_
#define DOVETAIL_SRC_BACKUP_BACKUP_H_

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/event_set.h"
#include "replica/cluster/cluster_config.h"
#include "replica/ownership/copies.h"
#include "replica/store/storage.h"

namespace dovetail::backup {

inline constexpr char kBackupFile[] = "BACKUP";
inline constexpr char kDatabase[] = "db";
inline constexpr char kSettingsFile[] = "SETTINGS";
// With a shared backup_dir, the backups of further nodes are in this directory
// of the first.
inline constexpr char kOtherNodes[] = "nodes";
inline constexpr size_t kNameBytesMax = 64;

// Whose data it is, and when it was copied.
struct Origin {
  std::string cluster;
  std::string node;
  uint32_t partitions = 0;
  uint64_t time_ms = 0;  // since 1970, by the node's clock
  friend bool operator==(const Origin&, const Origin&) = default;
};

struct File {
  std::string name;
  uint64_t bytes = 0;
  std::string hash;  // "-": none
  friend bool operator==(const File&, const File&) = default;
};

// An SST or blob file: it has checksums of its own, and is never written again.
bool IsTable(absl::string_view name);

struct Manifest {
  Origin origin;
  std::vector<File> files;
  uint64_t bytes() const;
  friend bool operator==(const Manifest&, const Manifest&) = default;
};

// What is in the rows of a verified backup.
struct Contents {
  Manifest manifest;
  uint64_t partitions_used = 0;  // that ever had an event
  uint64_t events = 0;           // applied, of all partitions
  uint64_t values = 0;           // live (object, path, dot)
};

// A backup's name is a folder's: letters, digits, '.', '_', '-', not first a
// '.', at most kNameBytesMax. InvalidArgument, which quotes it.
absl::Status CheckName(absl::string_view name);

// Writes a backup to `directory`, whose parent is made if it is missing. On an
// error nothing of it is left. Errors: FailedPrecondition (also if there is one
// already), ResourceExhausted or DataLoss of the file system.
// Cost: writes out the memtables; hard links, or copies if `directory` is on
// another file system.
absl::StatusOr<Manifest> Create(
    replica::Storage& storage, const std::string& directory,
    const Origin& origin, const replica::ClusterConfig* settings = nullptr);

// The cluster configuration in a backup. If it has none, one without a ring
// that only says whether its keys are placed as with Redis.
struct Settings {
  replica::ClusterConfig config;
  // A Redis database with objects that enabling Redis would misplace, or empty.
  std::string bucket_placed_by_hash;
};
// Errors: as Verify.
absl::StatusOr<Settings> ReadSettings(const std::string& directory);

// Read-only, with little memory and few file descriptors.
absl::StatusOr<std::unique_ptr<replica::Storage>> OpenDatabase(
    const std::string& directory);

// What a backup has of each partition, as its node would find at a start. One
// that predates format 6 has no ring to tell, and counts as complete.
struct Copies {
  replica::CopyStates states;
  std::vector<crdt::EventSet> events;
};
// Errors: as Verify. Cost: reads metadata and the delta log, but no rows.
absl::StatusOr<Copies> ReadCopies(const std::string& directory);
// The same for the database of a node that is not running.
absl::StatusOr<Copies> CopiesIn(replica::Storage& storage,
                                const replica::ClusterConfig& config,
                                replica::NodeId node, uint32_t partitions);

// Errors: FailedPrecondition (no backup, or one that was not completed),
// DataLoss.
absl::StatusOr<Manifest> ReadManifest(const std::string& directory);

// Makes `target`, which must not exist, a database with the backup's content:
// tables as hard links, where that works, and everything else as copies, so
// that the backup stays as it is whatever becomes of `target`. Checks names,
// sizes and hashes on the way. On stable storage when it returns OK, and before
// `target` has its name. Errors: of ReadManifest and files.h, DataLoss (which
// file).
absl::Status CopyDatabase(const std::string& backup, const std::string& target);

// Reads everything in it: files against the manifest, blocks against their
// checksums, rows against the digests. Writes nothing, so that it may lie on a
// read-only medium. Errors: of ReadManifest; DataLoss, which file or partition.
// Cost: reads all of it once, on several threads. `progress` gets the
// percentage done every ten seconds.
using VerifyProgress = std::function<void(uint32_t)>;
absl::StatusOr<Contents> Verify(const std::string& directory,
                                const VerifyProgress& progress = nullptr);

}  // namespace dovetail::backup

#endif  // DOVETAIL_SRC_BACKUP_BACKUP_H_
