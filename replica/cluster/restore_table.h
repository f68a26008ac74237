// Which clusters' backups are being restored into this one.
//
// A backup arrives as a history, in which a TTL comes before its extension. So
// while any restore is unfinished, nothing is deleted for a time that a backup
// may have brought (Partition::AwaitsRestore). That outlasts a restore that is
// killed, so that the next attempt can still complete it.
#ifndef DOVETAIL_REPLICA_CLUSTER_RESTORE_TABLE_H_
#define DOVETAIL_REPLICA_CLUSTER_RESTORE_TABLE_H_

#include <compare>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "crdt/codec.h"
#include "replica/cluster/stamp.h"

namespace dovetail::replica {

class RestoreTable {
 public:
  // Beyond that, the oldest finished ones are forgotten.
  static constexpr size_t kClustersMax = 256;

  // The last change for each cluster wins. Errors: InvalidArgument for a bad
  // name; FailedPrecondition if there is no such restore to end.
  absl::Status Set(const std::string& cluster, bool unfinished, NodeId node,
                   uint64_t wall_ms);
  void Merge(const RestoreTable& theirs);

  std::vector<std::string> Unfinished() const;

  // Grammar: docs/formats.md, "Cluster configuration".
  void AppendTo(crdt::Writer& out) const;
  static RestoreTable ReadFrom(crdt::Reader& in);
  friend bool operator==(const RestoreTable&, const RestoreTable&) = default;

 private:
  struct Entry {
    Stamp changed;
    bool unfinished = false;
    friend auto operator<=>(const Entry&, const Entry&) = default;
  };

  void ForgetOldest();

  std::map<std::string, Entry> entries_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_RESTORE_TABLE_H_
