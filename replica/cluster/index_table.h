// The secondary indexes of a cluster, as part of its configuration: an
// observed-remove set (seen_stamps.h). A creation outlasts a concurrent drop.
#ifndef DOVETAIL_REPLICA_CLUSTER_INDEX_TABLE_H_
#define DOVETAIL_REPLICA_CLUSTER_INDEX_TABLE_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <utility>
#include <variant>
#include <vector>

#include "absl/status/status.h"
#include "crdt/codec.h"
#include "replica/cluster/seen_stamps.h"
#include "replica/cluster/stamp.h"
#include "replica/query/index_definition.h"

namespace dovetail::replica {

// With those that two sides of a network partition have created.
inline constexpr size_t kIndexesInUseMax = 2 * kIndexesMax;
// An index has a record for each node that created it at the same time.
inline constexpr size_t kIndexRecordsMax = 2 * kIndexesInUseMax;

class IndexTable {
 public:
  // Does nothing if it exists. Errors: of CheckNewIndex and SeenStamps::Next.
  absl::Status Create(NodeId author, uint64_t wall_ms,
                      const IndexDefinition& index);
  // Errors: MissingIndexError.
  absl::Status Drop(const IndexDefinition& index);
  // Records beyond kIndexRecordsMax then count as dropped, the last first.
  void Merge(const IndexTable& theirs);

  // In order; the first kIndexesInUseMax.
  std::vector<IndexDefinition> All() const;
  // Nothing was ever in it.
  bool unused() const { return seen_.empty(); }
  const SeenStamps& seen() const { return seen_; }

  // docs/formats.md, "Cluster configuration".
  void AppendTo(crdt::Writer& out) const;
  static IndexTable ReadFrom(crdt::Reader& in);
  friend bool operator==(const IndexTable&, const IndexTable&) = default;

 private:
  std::map<std::pair<IndexDefinition, Stamp>, std::monostate> records_;
  SeenStamps seen_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_INDEX_TABLE_H_
