// What a replica does for `json` documents beyond the join (crdt/json/).
//
// An entry may arrive before its parent. A client can also name a parent whose
// event turns out to have written elsewhere, and that event does not touch the
// document. So each awaited parent is recorded in X under a path of the object
// that no leaf has. There it deletes nothing, but it is stored, bounded and
// repaired like the rest of X, and its arrival triggers a collection.
#ifndef DOVETAIL_REPLICA_PARTITION_DOCUMENTS_H_
#define DOVETAIL_REPLICA_PARTITION_DOCUMENTS_H_

#include <vector>

#include "absl/status/status.h"
#include "crdt/context.h"
#include "crdt/delta.h"
#include "replica/bucket_properties.h"

namespace dovetail::replica {

const crdt::Path& AwaitedParentsPath();
// Each once.
std::vector<crdt::ObjectId> DocumentsAwaitingParents(
    const crdt::Superseded& superseded);

// A patch can write a longer value than it carries: an update of an atomic one.
// Errors: as of CheckValueLength.
absl::Status CheckDocumentValues(const crdt::Delta& delta,
                                 const BucketDefaults& buckets);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_DOCUMENTS_H_
