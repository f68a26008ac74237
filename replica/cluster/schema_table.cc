#include "replica/cluster/schema_table.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/json/schema.h"
#include "crdt/limits.h"
#include "crdt/operation.h"
#include "crdt/text.h"
#include "replica/hash.h"

namespace dovetail::replica {
namespace {

// For what the two sides of a network partition have set.
constexpr size_t kTimesLimitsInMerge = 2;

}  // namespace

absl::Status CheckSchemaPlace(const SchemaDefinition& schema) {
  DOVETAIL_RETURN_IF_ERROR(crdt::ValidateTarget({schema.bucket, "any"}, {}));
  if (IsRedisBucket(schema.bucket))
    return absl::InvalidArgumentError("a Redis database cannot have a schema");
  if (absl::StartsWith(schema.prefix, "{")) {
    return absl::InvalidArgumentError(
        "the prefix of a schema applies after a key's {tag}; leave the tag "
        "out");
  }
  if (schema.prefix.size() <= kSchemaPrefixBytesMax) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      absl::StrCat("the prefix of a schema can have at most ",
                   kSchemaPrefixBytesMax, " bytes (kSchemaPrefixBytesMax)"));
}

bool SchemaTable::Fits(size_t times) const {
  size_t bytes = 0;
  for (const auto& [key, text] : records_) bytes += text.size();
  return records_.size() <= times * kSchemasMax &&
         bytes <= times * kAllSchemasBytesMax;
}

bool SchemaTable::Erase(const SchemaDefinition& schema) {
  const Place place(schema.bucket, schema.prefix);
  return std::erase_if(records_, [&place](const auto& record) {
           return record.first.first == place;
         }) > 0;
}

absl::Status SchemaTable::Set(NodeId author, uint64_t wall_ms,
                              const SchemaDefinition& schema) {
  DOVETAIL_RETURN_IF_ERROR(CheckSchemaPlace(schema));
  DOVETAIL_ASSIGN_OR_RETURN(const Stamp stamp, seen_.Next(author, wall_ms));
  SchemaTable changed = *this;
  changed.Erase(schema);
  changed.records_[{{schema.bucket, schema.prefix}, stamp}] = schema.text;
  changed.seen_.Add(stamp);
  if (!changed.Fits(1)) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "a cluster can have ", kSchemasMax, " schemas (kSchemasMax) of ",
        kAllSchemasBytesMax, " bytes together (kAllSchemasBytesMax)"));
  }
  *this = std::move(changed);
  return absl::OkStatus();
}

absl::Status SchemaTable::Drop(const SchemaDefinition& schema) {
  if (Erase(schema)) return absl::OkStatus();
  return absl::InvalidArgumentError(absl::StrCat(
      "bucket ", crdt::Word(schema.bucket), " has no schema for the prefix ",
      crdt::QuoteJson(schema.prefix)));
}

void SchemaTable::Merge(const SchemaTable& theirs) {
  seen_.Merge(records_, theirs.records_, theirs.seen_,
              [](std::string& mine, const std::string& other) {
                mine = std::max(mine, other);
              });
  while (!Fits(kTimesLimitsInMerge)) {
    records_.erase(std::ranges::min_element(
        records_, {}, [](const auto& record) { return record.first.second; }));
  }
}

std::vector<SchemaDefinition> SchemaTable::All() const {
  std::vector<SchemaDefinition> all;
  for (const auto& [key, text] : records_) {
    const auto& [bucket, prefix] = key.first;
    if (all.empty() || all.back().bucket != bucket ||
        all.back().prefix != prefix)
      all.push_back({bucket, prefix});
    all.back().text = text;
  }
  return all;
}

void SchemaTable::AppendTo(crdt::Writer& out) const {
  out.Varint(records_.size());
  for (const auto& [key, text] : records_) {
    out.Bytes(key.first.first);
    out.Bytes(key.first.second);
    AppendStamp(out, key.second);
    out.Bytes(text);
  }
  AppendSeen(out, seen_);
}

SchemaTable SchemaTable::ReadFrom(crdt::Reader& in) {
  constexpr size_t kSchemaRecordBytesMin = 2 + 1 + 1 + 8 + 1;
  SchemaTable table;
  const size_t records = in.Count(kSchemaRecordBytesMin);
  if (records > kTimesLimitsInMerge * kSchemasMax) in.Fail("too many schemas");
  for (size_t i = 0; i < records && in.ok(); ++i) {
    std::pair<Place, Stamp> key;
    key.first.first = std::string(in.Bytes(crdt::kBucketBytesMax));
    key.first.second = std::string(in.Bytes(kSchemaPrefixBytesMax));
    key.second = ReadStamp(in);
    if (i > 0 && key <= table.records_.rbegin()->first)
      in.Fail("schemas out of order");
    table.records_[std::move(key)] =
        std::string(in.Bytes(crdt::kSchemaBytesMax));
  }
  if (!table.Fits(kTimesLimitsInMerge)) in.Fail("the schemas are too large");
  table.seen_ = ReadSeen(in);
  CheckSeen(in, table.seen_, table.records_);
  return table;
}

}  // namespace dovetail::replica
