#include "replica/store/field_index.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/path.h"
#include "replica/hash.h"

namespace dovetail::replica {
namespace {

void AppendTag(std::string& out, const IndexDefinition& index,
               absl::string_view key) {
  if (index.per_tag) AppendBigEndian(out, HashKey(index.bucket, key).high, 8);
}

}  // namespace

KeyRange SecondaryIndexRange() { return IndexRange("", ""); }

std::vector<KeyRange> EntryRangesWithout(
    const std::vector<std::string>& prefixes) {
  std::vector<KeyRange> ranges = {SecondaryIndexRange()};
  for (const std::string& prefix : prefixes) {
    std::string end = std::exchange(ranges.back().end, prefix);
    ranges.push_back({RangeEnd(prefix), std::move(end)});
  }
  return ranges;
}

std::string EntryPrefixOf(const IndexDefinition& index) {
  std::string prefix = SecondaryIndexRange().begin;
  crdt::AppendEscaped(prefix, index.bucket);
  AppendBigEndian(prefix, static_cast<uint64_t>(index.id()), 7);
  return prefix;
}

std::string EntryPrefixOf(const IndexDefinition& index, absl::string_view key) {
  std::string prefix = EntryPrefixOf(index);
  AppendTag(prefix, index, key);
  return prefix;
}

FieldIndex::FieldIndex(IndexDefinition definition)
    : definition_(std::move(definition)),
      field_(crdt::JsonField::Parse(definition_.field).value()),
      prefix_(EntryPrefixOf(definition_)) {}

std::vector<std::string> FieldIndex::EntriesOf(
    absl::string_view key, const crdt::Leaf& document) const {
  if (definition_.per_tag && !HasTag(key)) return {};
  std::vector<std::string> entries = field_.CandidatesIn(document);
  if (entries.empty()) return entries;
  std::string tag;
  AppendTag(tag, definition_, key);
  size_t bytes = 0;
  for (std::string& value : entries) {
    if (value.size() > kIndexValueBytesMax) value.resize(kIndexValueBytesMax);
    bytes += prefix_.size() + tag.size() + value.size() + key.size();
  }
  if (bytes > kIndexBytesPerDocumentMax) entries = {""};
  entries.erase(std::unique(entries.begin(), entries.end()), entries.end());
  for (std::string& entry : entries) {
    entry = absl::StrCat(prefix_, tag,
                         EncodeIndexValue(entry, definition_.descending), key);
  }
  if (definition_.descending) std::ranges::reverse(entries);
  return entries;
}

}  // namespace dovetail::replica
