// Walks an index of objects within subscriptions: nodes and devices do it in
// the same order when they compare (follow_message.h).
#ifndef DOVETAIL_REPLICA_STORE_SUBSCRIBED_INDEX_H_
#define DOVETAIL_REPLICA_STORE_SUBSCRIBED_INDEX_H_

#include <cstddef>
#include <optional>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/type.h"
#include "replica/protocol/subscription.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

// Keys of `family` that are `prefix` and an IndexKey.
struct ObjectIndex {
  Family family = Family::kIndex;
  absl::string_view prefix = "";
};

struct IndexedObjects {
  std::vector<crdt::ObjectId> objects;  // in order
  std::optional<crdt::ObjectId> next;   // the first one not looked at
};

// Up to `most` objects from `first` on that are `wanted`. Looks at no more
// entries than a few milliseconds allow. Errors: of the storage; DataLoss.
absl::StatusOr<IndexedObjects> ScanSubscribed(
    Storage& storage, const ObjectIndex& index, const SubscribedKeys& keys,
    const crdt::ObjectId& first, size_t most,
    absl::FunctionRef<bool(const crdt::ObjectId&)> wanted);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_STORE_SUBSCRIBED_INDEX_H_
