// What a device has added to each counter under its present actor. An addition
// carries the sum so far (crdt/session.h), and takes it from here and not from
// the rows: a row that came from a node may show an older sum, and extending
// that would swallow additions.
//
// On disk, since each sum that is forgotten costs every owner another entry.
#ifndef DOVETAIL_REPLICA_EDGE_OWN_ENTRIES_H_
#define DOVETAIL_REPLICA_EDGE_OWN_ENTRIES_H_

#include <map>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "crdt/delta.h"
#include "crdt/operation.h"
#include "crdt/state_view.h"
#include "replica/store/row_store.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

// For a leaf that the device drops: its next addition there begins an entry.
void ForgetOwnEntry(const crdt::ObjectId& object, const crdt::Path& path,
                    RowStore& rows);

// For the time of one write.
class OwnEntries {
 public:
  OwnEntries(Storage& storage, crdt::ActorId actor)
      : storage_(storage), actor_(actor) {}

  // Gives an addition the entry that it extends, if there is one. Only a
  // planted bug looks at `rows`.
  absl::Status Carry(crdt::Operation& addition, crdt::StateView& rows);
  // Adds to the turn of `rows` what a delta makes of the entry in a counter.
  absl::Status Note(const crdt::DotRun& events, const crdt::DeltaLeaf& counter,
                    RowStore& rows);

 private:
  // With one entry, or none.
  absl::StatusOr<crdt::Leaf> Get(const std::string& key);

  Storage& storage_;
  const crdt::ActorId actor_;
  std::map<std::string, crdt::Leaf> read_;
};

// Joins a leaf of a delta that the device has just made into `held`.
absl::Status JoinOwn(const crdt::DotRun& events, const crdt::DeltaLeaf& leaf,
                     crdt::Leaf& held);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_EDGE_OWN_ENTRIES_H_
