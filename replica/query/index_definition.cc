#include "replica/query/index_definition.h"

#include <algorithm>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/json/field.h"
#include "crdt/limits.h"
#include "crdt/path.h"
#include "crdt/text.h"
#include "replica/hash.h"
#include "replica/protocol/subscription.h"

namespace dovetail::replica {
namespace {

// Clients tell the error by this, so it must stay.
constexpr char kIndexIsMissing[] = " does not exist";

void InvertBytes(std::string& bytes) {
  for (char& byte : bytes) byte = static_cast<char>(~byte);
}

}  // namespace

IndexId IndexDefinition::id() const {
  std::string bytes;
  crdt::Writer out(&bytes);
  AppendTo(out);
  return IndexId{HashBytes(bytes).high >> 8 | 1};
}

void IndexDefinition::AppendTo(crdt::Writer& out) const {
  out.Bytes(bucket);
  out.Bytes(field);
  out.Byte(static_cast<uint8_t>((per_tag ? 1 : 0) + (descending ? 2 : 0)));
}

IndexDefinition IndexDefinition::ReadFrom(crdt::Reader& in) {
  IndexDefinition index;
  index.bucket = std::string(in.Bytes(crdt::kBucketBytesMax));
  index.field = std::string(in.Bytes(kIndexFieldBytesMax));
  const uint8_t flags = in.Byte();
  index.per_tag = (flags & 1) != 0;
  index.descending = (flags & 2) != 0;
  if (in.ok() && (flags > 3 || !Validate(index).ok()))
    in.Fail("invalid index definition");
  return index;
}

absl::Status Validate(const IndexDefinition& index) {
  DOVETAIL_RETURN_IF_ERROR(Validate(Subscription{index.bucket, ""}));
  if (IsRedisBucket(index.bucket)) {
    return absl::InvalidArgumentError(
        absl::StrCat("bucket ", index.bucket,
                     " is a Redis database, which cannot have indexes"));
  }
  if (index.field.size() > kIndexFieldBytesMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "the indexed field is ", index.field.size(), " bytes; the limit is ",
        kIndexFieldBytesMax, " (kIndexFieldBytesMax)"));
  }
  return crdt::JsonField::Parse(index.field).status();
}

absl::Status CheckNewIndex(const IndexDefinition& index,
                           const std::vector<IndexDefinition>& others) {
  DOVETAIL_RETURN_IF_ERROR(Validate(index));
  if (others.size() >= kIndexesMax) {
    return absl::ResourceExhaustedError(
        absl::StrCat("there are ", others.size(), " indexes; the limit is ",
                     kIndexesMax, " (kIndexesMax)"));
  }
  if (std::ranges::count(others, index.id(), &IndexDefinition::id) == 0)
    return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat(ToString(index), " would have the ID of another index"));
}

absl::Status MissingIndexError(const IndexDefinition& index) {
  return absl::FailedPreconditionError(
      absl::StrCat(ToString(index), kIndexIsMissing));
}

bool IsMissingIndex(const absl::Status& status) {
  return absl::IsFailedPrecondition(status) &&
         absl::EndsWith(status.message(), kIndexIsMissing);
}

std::string ToString(const IndexDefinition& index) {
  return absl::StrCat("the ", index.descending ? "descending " : "",
                      index.per_tag ? "per-tag " : "", "index on ",
                      crdt::QuoteJson(index.field), " of bucket ",
                      crdt::Word(index.bucket));
}

std::string EncodeIndexValue(absl::string_view value, bool descending) {
  std::string encoded;
  crdt::AppendEscaped(encoded, value);
  if (descending && !value.empty()) InvertBytes(encoded);
  return encoded;
}

std::optional<std::string> ConsumeIndexValue(absl::string_view& in) {
  if (in.empty() || static_cast<uint8_t>(in.front()) < 0x80)
    return crdt::ConsumeEscaped(in);
  std::string inverted(in);
  InvertBytes(inverted);
  absl::string_view rest = inverted;
  std::optional<std::string> value = crdt::ConsumeEscaped(rest);
  in.remove_prefix(in.size() - rest.size());
  return value;
}

}  // namespace dovetail::replica
