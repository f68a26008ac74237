#include "replica/partition/schema_guard.h"

#include <algorithm>
#include <string>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/json/schema_violation.h"
#include "replica/partition/partition.h"
#include "replica/schema/schemas.h"

namespace dovetail::replica {

const crdt::JsonSchema* SchemaOf(const BucketDefaults& buckets,
                                 const crdt::ObjectId& object) {
  if (buckets.empty()) return nullptr;
  const auto bucket = buckets.find(object.bucket);
  if (bucket == buckets.end() || bucket->second.schemas == nullptr)
    return nullptr;
  return bucket->second.schemas->For(object.key);
}

crdt::DeltaBuilder::FindSchema SchemasIn(const BucketDefaults* buckets) {
  if (buckets == nullptr || buckets->empty()) return nullptr;
  return [buckets](const crdt::ObjectId& object) {
    const crdt::JsonSchema* const schema = SchemaOf(*buckets, object);
    return schema == nullptr ? nullptr : &schema->root();
  };
}

const crdt::JsonSchema* SchemaGuard::SchemaFor(
    const crdt::DeltaLeaf& leaf) const {
  return context_.buckets == nullptr ? nullptr
                                     : SchemaOf(*context_.buckets, leaf.object);
}

absl::Status SchemaGuard::UnknownEventError(
    const crdt::ObjectId& object) const {
  if (context_.search == EventSearch::kAskedAllOwners) {
    DOVETAIL_MARK("schema: no owner has what a write builds on");
    return crdt::SchemaViolation{
        std::nullopt, "",
        absl::StrCat("this write to ", crdt::ToString(object),
                     " builds on one that was refused or lost; discard it, "
                     "and read the document again")}
        .ToStatus();
  }
  return absl::UnavailableError(absl::StrCat(
      crdt::ToString(object),
      ": this node lacks an earlier write that it needs to check the schema; "
      "nothing was written. Try again, or try another node"));
}

absl::Status SchemaGuard::WithDocument(const crdt::DotRun& events,
                                       const crdt::DeltaLeaf& leaf,
                                       UseDocument use) {
  const absl::StatusOr<crdt::Leaf> held =
      partition_.rows().objects().Get(leaf.object, leaf.path);
  partition_.Note(held.status());
  DOVETAIL_RETURN_IF_ERROR(held.status());
  std::string row_key;
  return use(*held, [&](crdt::Dot dot) -> absl::Status {
    if (events.Contains(dot) ||
        DOVETAIL_MUTANT("schema: an unknown dot counts as removed"))
      return absl::OkStatus();
    if (row_key.empty())
      row_key = partition_.rows().KeyOf(leaf.object).LeafKey(leaf.path);
    DOVETAIL_ASSIGN_OR_RETURN(const bool known,
                              partition_.DocumentAt(row_key).Knows(dot));
    return known ? absl::OkStatus() : UnknownEventError(leaf.object);
  });
}

absl::Status SchemaGuard::Check(const crdt::Delta& delta) {
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    const crdt::JsonSchema* const schema = SchemaFor(leaf);
    if (schema == nullptr) continue;
    const auto check = [&](const crdt::Leaf& held, crdt::CheckRemoved removed) {
      return crdt::CheckChange(*schema, held, leaf, user_, removed);
    };
    DOVETAIL_RETURN_IF_ERROR(crdt::IsDocument(leaf)
                                 ? WithDocument(delta.events, leaf, check)
                                 : CheckOtherType(leaf));
  }
  return absl::OkStatus();
}

absl::Status SchemaGuard::Check(absl::Span<const crdt::Operation> operations,
                                std::optional<crdt::Delta>& delta) {
  const auto has_schema = [this](const crdt::DeltaLeaf& leaf) {
    return SchemaFor(leaf) != nullptr;
  };
  if (!delta || std::ranges::none_of(delta->leaves, has_schema))
    return absl::OkStatus();
  if (context_.spares || IsPurge(operations))
    DOVETAIL_RETURN_IF_ERROR(Spare(*delta));
  if (!delta->leaves.empty()) return Check(*delta);
  delta.reset();
  return absl::OkStatus();
}

absl::Status SchemaGuard::Spare(crdt::Delta& delta) {
  for (crdt::DeltaLeaf& leaf : delta.leaves) {
    const crdt::JsonSchema* const schema = SchemaFor(leaf);
    if (schema == nullptr || !crdt::IsDocument(leaf)) continue;
    const auto spare = [&](const crdt::Leaf& held, crdt::CheckRemoved removed) {
      crdt::SpareProtected(*schema, held, leaf.superseded, user_, removed);
      return absl::OkStatus();
    };
    DOVETAIL_RETURN_IF_ERROR(WithDocument(delta.events, leaf, spare));
  }
  std::erase_if(delta.leaves, [](const crdt::DeltaLeaf& leaf) {
    return crdt::IsDocument(leaf) && leaf.store.empty() &&
           leaf.superseded.empty();
  });
  return absl::OkStatus();
}

}  // namespace dovetail::replica
