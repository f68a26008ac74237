// The secondary indexes that an edge has declared for itself. It builds them in
// steps, between which others may read and write.
#ifndef DOVETAIL_REPLICA_EDGE_LOCAL_INDEXES_H_
#define DOVETAIL_REPLICA_EDGE_LOCAL_INDEXES_H_

#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "replica/edge/mirror_rows.h"
#include "replica/query/index_definition.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

class LocalIndexes {
 public:
  // The references must outlive it.
  LocalIndexes(Storage& storage, MirrorRows& rows)
      : storage_(storage), rows_(rows) {}
  absl::Status Open();

  // Errors: as in a cluster; of the disk.
  absl::Status Change(const IndexRequest& request);
  // Deletes some entries that are left over, or else indexes some documents.
  // Returns whether there may be more to do.
  absl::StatusOr<bool> Step();

  std::vector<IndexDefinition> All() const;
  bool IsBuilt(const IndexDefinition& index) const;

 private:
  SecondaryIndexes& indexes() const { return rows_.objects().indexes(); }
  void BeginSweep();
  absl::Status Sweep();
  absl::Status Build(const std::string& bucket, const std::string& from);
  // Commits the turn unless `done` is an error, and otherwise takes it back.
  absl::Status Commit(absl::Status done, SpaceUse use);

  Storage& storage_;
  MirrorRows& rows_;
  std::vector<KeyRange> unswept_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_LOCAL_INDEXES_H_
