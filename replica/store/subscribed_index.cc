#include "replica/store/subscribed_index.h"

#include <algorithm>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "replica/store/keys.h"

namespace dovetail::replica {

absl::StatusOr<IndexedObjects> ScanSubscribed(
    Storage& storage, const ObjectIndex& index, const SubscribedKeys& keys,
    const crdt::ObjectId& first, size_t most,
    absl::FunctionRef<bool(const crdt::ObjectId&)> wanted) {
  constexpr size_t kEntriesMax = 4096;
  IndexedObjects found;
  size_t entries = 0;
  absl::Status damage;
  const auto visit = [&](absl::string_view key, absl::string_view) {
    absl::StatusOr<crdt::ObjectId> object =
        ParseIndexKey(key.substr(index.prefix.size()));
    damage = object.status();
    if (!damage.ok()) return false;
    if (found.objects.size() >= most || ++entries > kEntriesMax) {
      found.next = *std::move(object);
      return false;
    }
    if (wanted(*object)) found.objects.push_back(*std::move(object));
    return true;
  };
  const std::string from = IndexKey(first);
  for (const Subscription& one : keys.ranges()) {
    const KeyRange range = IndexRange(one.bucket, one.prefix);
    if (range.end <= from) continue;
    DOVETAIL_RETURN_IF_ERROR(storage.Scan(
        index.family, absl::StrCat(index.prefix, std::max(range.begin, from)),
        absl::StrCat(index.prefix, range.end), visit));
    DOVETAIL_RETURN_IF_ERROR(damage);
    if (found.next) break;
  }
  return found;
}

}  // namespace dovetail::replica
