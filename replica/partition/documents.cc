#include "replica/partition/documents.h"

#include <string>
#include <utility>

#include "crdt/check.h"
#include "crdt/json/collect.h"
#include "crdt/json/patch.h"
#include "replica/store/keys.h"

namespace dovetail::replica {

const crdt::Path& AwaitedParentsPath() {
  static const auto* const kPath =
      new crdt::Path(crdt::Path::FromTrustedBytes(std::string("\x00\x03", 2)));
  return *kPath;
}

std::vector<crdt::ObjectId> DocumentsAwaitingParents(
    const crdt::Superseded& superseded) {
  std::vector<crdt::ObjectId> documents;
  superseded.ForEach([&documents](absl::string_view row_key, crdt::Dot) {
    absl::StatusOr<ParsedRowKey> row = ParseRowKey(row_key);
    if (row.ok() && row->object.type == crdt::Type::kJson &&
        row->path == AwaitedParentsPath() &&
        (documents.empty() || documents.back() != row->object))
      documents.push_back(std::move(row->object));
  });
  return documents;
}

absl::Status CheckDocumentValues(const crdt::Delta& delta,
                                 const BucketDefaults& buckets) {
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    if (!crdt::IsDocument(leaf)) continue;
    const auto bucket = buckets.find(leaf.object.bucket);
    if (bucket == buckets.end()) continue;
    for (const crdt::Leaf::Entry& entry : leaf.store.entries()) {
      DOVETAIL_RETURN_IF_ERROR(
          CheckValueLength(bucket->first, bucket->second,
                           crdt::LongestValueIn(crdt::JsonOf(entry))));
    }
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
