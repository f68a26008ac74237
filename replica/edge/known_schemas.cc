#include "replica/edge/known_schemas.h"

#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/json/edit.h"
#include "crdt/json/schema_check.h"

namespace dovetail::replica {
namespace {

constexpr char kSchemasKey[] = "ev";

// An edge holds only a part of the data, so it leaves the rest to the node.
absl::Status AssumeRemoved(crdt::Dot /*dot*/) { return absl::OkStatus(); }

}  // namespace

absl::Status KnownSchemas::Open() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> bytes,
                            storage_.Get(Family::kMeta, kSchemasKey));
  if (!bytes) return absl::OkStatus();
  crdt::Reader in(*bytes);
  in.ExpectVersion();
  for (size_t left = in.Count(3); left > 0 && in.ok(); --left) {
    SchemaDefinition& one = stored_.emplace_back();
    for (std::string* field : {&one.bucket, &one.prefix, &one.text})
      *field = std::string(in.Bytes(bytes->size()));
  }
  if (!in.Finish().ok())
    return absl::DataLossError("the edge's stored schemas are corrupt");
  schemas_ = CompileSchemas(stored_, nullptr);
  return absl::OkStatus();
}

absl::Status KnownSchemas::Learn(
    const std::vector<SchemaDefinition>& definitions) {
  if (is_stored_ && definitions == stored_) return absl::OkStatus();
  schemas_ = CompileSchemas(definitions, nullptr);
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  out.Varint(definitions.size());
  for (const SchemaDefinition& one : definitions) {
    for (const std::string* field : {&one.bucket, &one.prefix, &one.text})
      out.Bytes(*field);
  }
  WriteBatch batch;
  batch.Put(Family::kMeta, kSchemasKey, bytes);
  absl::Status committed = storage_.Commit(batch, CommitMode::kWritten);
  is_stored_ = committed.ok();
  stored_ = definitions;
  return committed;
}

absl::Status KnownSchemas::Check(const crdt::Delta& delta,
                                 crdt::StateView& rows) const {
  for (const crdt::DeltaLeaf& leaf : delta.leaves) {
    const crdt::JsonSchema* const schema = SchemaOf(schemas_, leaf.object);
    // One that only a later release can read is left to the nodes.
    if (schema == nullptr || !schema->fault().ok()) continue;
    if (!crdt::IsDocument(leaf)) {
      DOVETAIL_RETURN_IF_ERROR(CheckOtherType(leaf));
      continue;
    }
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf held,
                              rows.Get(leaf.object, leaf.path));
    DOVETAIL_RETURN_IF_ERROR(
        crdt::CheckChange(*schema, held, leaf, user_, AssumeRemoved));
  }
  return absl::OkStatus();
}

absl::Status KnownSchemas::Spare(crdt::Operation& purge,
                                 crdt::StateView& rows) const {
  const crdt::JsonSchema* const schema = SchemaOf(schemas_, purge.object);
  if (schema == nullptr || !schema->fault().ok()) return absl::OkStatus();
  DOVETAIL_ASSIGN_OR_RETURN(const crdt::Leaf held,
                            rows.Get(purge.object, crdt::Path()));
  DOVETAIL_ASSIGN_OR_RETURN(crdt::JsonEdit edit,
                            crdt::JsonEdit::Decode(purge.value));
  crdt::SpareProtected(*schema, held, edit.superseded, user_, AssumeRemoved);
  purge.value = edit.Encode();
  return absl::OkStatus();
}

}  // namespace dovetail::replica
