#include "replica/schema/schemas.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/json/schema_violation.h"
#include "crdt/json/value.h"

namespace dovetail::replica {
namespace {

absl::string_view AfterLeadingTag(absl::string_view key) {
  const size_t close = key.find('}');
  const bool has_tag = absl::StartsWith(key, "{") && close > 1 &&
                       close != absl::string_view::npos;
  return has_tag ? key.substr(close + 1) : key;
}

}  // namespace

crdt::JsonSchema CompileSchema(absl::string_view text,
                               const crdt::CompilePattern& compile) {
  absl::StatusOr<crdt::JsonSchema> schema =
      crdt::JsonSchema::Parse(text, compile);
  return schema.ok() ? *std::move(schema)
                     : crdt::JsonSchema::Unenforceable(schema.status());
}

void BucketSchemas::Add(const SchemaDefinition& definition,
                        crdt::JsonSchema schema) {
  definitions_.push_back(definition);
  schemas_.push_back(std::move(schema));
}

const crdt::JsonSchema* BucketSchemas::For(absl::string_view key) const {
  key = AfterLeadingTag(key);
  const crdt::JsonSchema* longest = nullptr;
  size_t bytes = 0;
  for (size_t i = 0; i < definitions_.size(); ++i) {
    const std::string& prefix = definitions_[i].prefix;
    if (prefix.size() < bytes || !absl::StartsWith(key, prefix)) continue;
    longest = &schemas_[i];
    bytes = prefix.size();
  }
  return longest;
}

SchemasByBucket CompileSchemas(const std::vector<SchemaDefinition>& definitions,
                               const crdt::CompilePattern& compile) {
  SchemasByBucket all;
  for (const SchemaDefinition& one : definitions)
    all[one.bucket].Add(one, compile);
  return all;
}

const crdt::JsonSchema* SchemaOf(const SchemasByBucket& schemas,
                                 const crdt::ObjectId& object) {
  const auto bucket = schemas.find(object.bucket);
  return bucket == schemas.end() ? nullptr : bucket->second.For(object.key);
}

absl::Status NoDocumentError(const crdt::ObjectId& object) {
  return crdt::SchemaViolation{
      "", "type",
      absl::StrCat("a key with a schema holds only a json document; in ",
                   crdt::ToString(object))}
      .ToStatus();
}

absl::Status CheckOtherType(const crdt::DeltaLeaf& leaf) {
  return crdt::AddsValue(leaf) ? NoDocumentError(leaf.object)
                               : absl::OkStatus();
}

bool IsPurge(absl::Span<const crdt::Operation> operations) {
  constexpr size_t kPurgeBytesMax = 64;  // spares parsing other patches
  if (operations.size() != 1 || operations[0].verb != crdt::Verb::kPatch ||
      operations[0].value.size() > kPurgeBytesMax)
    return false;
  const auto patch = crdt::ParsedJson::Parse(operations[0].value);
  return patch.ok() && crdt::ToJson(patch->root()) == R"([{"op":"purge"}])";
}

}  // namespace dovetail::replica
