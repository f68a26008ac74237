#include "replica/store/list_scan.h"

#include <algorithm>
#include <utility>

#include "crdt/check.h"
#include "crdt/json/field.h"
#include "replica/hash.h"
#include "replica/store/field_index.h"

namespace dovetail::replica {

Listed ListedAfter(const ListRequest& request) {
  Listed after{request.after->key, request.after->type};
  if (request.index) {
    after.value =
        EncodeIndexValue(request.index->after_value, request.index->descending);
  }
  return after;
}

void SetListedAfter(ListRequest& request, const Listed& last) {
  request.after = {request.bucket, last.key, last.type};
  absl::string_view value = last.value;
  if (request.index)
    request.index->after_value = ConsumeIndexValue(value).value_or("");
}

void AppendToReply(const ListRequest& request, Listed object,
                   ListReply& reply) {
  reply.objects.push_back({request.bucket, std::move(object.key), object.type});
  absl::string_view value = object.value;
  if (request.index)
    reply.values.push_back(ConsumeIndexValue(value).value_or(""));
}

absl::Status ChooseIndex(
    const std::vector<IndexDefinition>& indexes,
    absl::FunctionRef<bool(const IndexDefinition&)> is_built,
    ListRequest& request) {
  using Choice = IndexScan::Choice;
  IndexScan& scan = *request.index;
  const IndexDefinition exact = scan.IndexIn(request.bucket);
  DOVETAIL_RETURN_IF_ERROR(Validate(exact));
  const IndexDefinition* best = nullptr;
  for (const IndexDefinition& index : indexes) {
    const bool serves =
        index.bucket == exact.bucket && index.field == exact.field &&
        (scan.choice != Choice::kExact || index == exact) &&
        (scan.choice == Choice::kAny || index.descending == scan.descending) &&
        (!index.per_tag || scan.progress || HasTag(request.prefix));
    if (serves &&
        (best == nullptr || std::pair(is_built(index), index.per_tag) >
                                std::pair(is_built(*best), best->per_tag)))
      best = &index;
  }
  if (best == nullptr) return MissingIndexError(exact);
  scan.per_tag = best->per_tag;
  scan.descending = best->descending;
  scan.choice = Choice::kExact;
  return absl::OkStatus();
}

ListScan::ListScan(const ListRequest& request)
    : keys_{.bucket = {},
            .prefix = request.prefix,
            .after = {},
            .start = request.start,
            .end = request.end} {
  if (request.index) {
    if (!request.index->progress) AddRangesOfIndex(request);
  } else {
    KeyRange range = IndexRange(request.bucket, request.prefix);
    range.begin =
        std::max(range.begin, IndexRange(request.bucket, request.start).begin);
    if (!request.end.empty()) {
      range.end =
          std::min(range.end, IndexRange(request.bucket, request.end).begin);
    }
    if (request.after)
      range.begin = std::max(range.begin, IndexKey(*request.after) + '\0');
    // Secondary indexes are stored under the empty name.
    if (!request.bucket.empty()) ranges_.push_back(std::move(range));
  }
  std::erase_if(ranges_, [](const KeyRange& it) { return it.begin >= it.end; });
}

void ListScan::AddRangesOfIndex(const ListRequest& request) {
  const IndexScan& scan = *request.index;
  const std::string prefix =
      EntryPrefixOf(scan.IndexIn(request.bucket), request.prefix);
  prefix_bytes_ = prefix.size();
  const auto at = [&](absl::string_view value) {
    return prefix + EncodeIndexValue(value, scan.descending);
  };
  const auto cut = [](absl::string_view value) {
    return value.substr(0, kIndexValueBytesMax);
  };
  crdt::OrderKeyRange values;
  values.Intersect({scan.lower, scan.upper.empty() ? values.end : scan.upper});
  KeyRange range{at(cut(values.begin)), at(values.end)};
  if (scan.descending) range = {RangeEnd(range.end), RangeEnd(range.begin)};
  if (!scan.from_value.empty())
    range.begin =
        std::max(range.begin, at(cut(scan.from_value)) + scan.from_key);
  if (values.begin >= values.end) return;
  ranges_ = {{at(""), RangeEnd(at(""))}, std::move(range)};
  if (!request.after) return;
  const std::string after = at(scan.after_value) + request.after->key + '\0';
  for (KeyRange& it : ranges_) it.begin = std::max(it.begin, after);
}

absl::Status ListScan::Scan(Storage& storage, ScanVisitor visit) {
  while (!ranges_.empty()) {
    std::optional<std::string> stopped_at;
    DOVETAIL_RETURN_IF_ERROR(
        storage.Scan(Family::kIndex, ranges_.front().begin, ranges_.front().end,
                     [&](absl::string_view key, absl::string_view value) {
                       if (!visit(key, value)) stopped_at.emplace(key);
                       return !stopped_at;
                     }));
    if (stopped_at) {
      ranges_.front().begin = *std::move(stopped_at);
      break;
    }
    ranges_.erase(ranges_.begin());
  }
  return absl::OkStatus();
}

absl::StatusOr<std::optional<Listed>> ListScan::Parse(
    absl::string_view entry) const {
  if (prefix_bytes_ == 0) {
    DOVETAIL_ASSIGN_OR_RETURN(crdt::ObjectId object, ParseIndexKey(entry));
    return Listed{std::move(object.key), object.type};
  }
  entry.remove_prefix(prefix_bytes_);
  absl::string_view key = entry;
  if (!ConsumeIndexValue(key) || key.empty())
    return absl::DataLossError("an index entry on disk is malformed");
  if (!keys_.Selects(key)) return std::nullopt;
  return Listed{std::string(key), crdt::Type::kJson,
                std::string(entry.substr(0, entry.size() - key.size()))};
}

}  // namespace dovetail::replica
