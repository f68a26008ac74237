#include "replica/edge/local_indexes.h"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "crdt/check.h"

namespace dovetail::replica {
namespace {

constexpr size_t kIndexedPerStep = 200;
constexpr size_t kEntriesSweptPerStep = 2000;

}  // namespace

absl::Status LocalIndexes::Open() {
  DOVETAIL_RETURN_IF_ERROR(indexes().Load(storage_));
  BeginSweep();
  return absl::OkStatus();
}

std::vector<IndexDefinition> LocalIndexes::All() const {
  std::vector<IndexDefinition> all;
  for (const auto& [index, next] : indexes().all())
    all.push_back(index->definition());
  return all;
}

bool LocalIndexes::IsBuilt(const IndexDefinition& index) const {
  return std::ranges::any_of(indexes().all(), [&](const auto& it) {
    return !it.next && it.index->definition() == index;
  });
}

absl::Status LocalIndexes::Change(const IndexRequest& request) {
  std::vector<IndexDefinition> all = All();
  if (request.change == IndexChange::kDrop) {
    if (std::erase(all, request.index) == 0)
      return MissingIndexError(request.index);
  } else if (request.change == IndexChange::kNone ||
             std::ranges::binary_search(all, request.index)) {
    return absl::OkStatus();
  } else {
    DOVETAIL_RETURN_IF_ERROR(CheckNewIndex(request.index, all));
    all.insert(std::ranges::lower_bound(all, request.index), request.index);
  }
  FieldIndexes defined;
  for (IndexDefinition& index : all)
    defined.push_back(std::make_shared<const FieldIndex>(std::move(index)));
  rows_.turn().Mark();
  indexes().Define(defined, SecondaryIndexes::Rows::kSome);
  BeginSweep();
  return Commit(absl::OkStatus(), request.change == IndexChange::kDrop
                                      ? SpaceUse::kRemoval
                                      : SpaceUse::kNewData);
}

void LocalIndexes::BeginSweep() {
  std::vector<std::string> kept;
  for (const auto& [index, next] : indexes().all()) {
    if (next != "") kept.push_back(index->prefix());
  }
  std::ranges::sort(kept);
  unswept_ = EntryRangesWithout(kept);
}

absl::StatusOr<bool> LocalIndexes::Step() {
  const auto& all = indexes().all();
  const auto unbuilt = std::ranges::min_element(
      all, {}, [](const auto& it) { return std::pair(!it.next, it.next); });
  if (unswept_.empty() && (unbuilt == all.end() || !unbuilt->next))
    return false;
  rows_.turn().Mark();
  DOVETAIL_RETURN_IF_ERROR(
      unswept_.empty()
          ? Commit(Build(unbuilt->index->definition().bucket, *unbuilt->next),
                   SpaceUse::kNewData)
          : Commit(Sweep(), SpaceUse::kRemoval));
  return true;
}

absl::Status LocalIndexes::Sweep() {
  KeyRange& range = unswept_.front();
  size_t swept = 0;
  std::string last;
  DOVETAIL_RETURN_IF_ERROR(
      storage_.Scan(Family::kIndex, range.begin, range.end,
                    [&](absl::string_view key, absl::string_view) {
                      last = std::string(key);
                      rows_.turn().DeleteOther(Family::kIndex, last);
                      return ++swept < kEntriesSweptPerStep;
                    }));
  range.begin = std::move(last);
  if (swept < kEntriesSweptPerStep) unswept_.erase(unswept_.begin());
  return absl::OkStatus();
}

absl::Status LocalIndexes::Build(const std::string& bucket,
                                 const std::string& from) {
  const KeyRange range = IndexRange(bucket, "");
  std::vector<std::string> keys;
  std::optional<std::string> next;
  DOVETAIL_RETURN_IF_ERROR(
      storage_.Scan(Family::kIndex, std::max(range.begin, from), range.end,
                    [&](absl::string_view key, absl::string_view) {
                      if (keys.size() == kIndexedPerStep) next.emplace(key);
                      if (!next) keys.emplace_back(key);
                      return !next;
                    }));
  for (const std::string& key : keys) {
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::ObjectId object, ParseIndexKey(key));
    if (object.type == crdt::Type::kJson)
      DOVETAIL_RETURN_IF_ERROR(rows_.objects().IndexDocument(object));
  }
  indexes().Advance(bucket, next);
  return absl::OkStatus();
}

absl::Status LocalIndexes::Commit(absl::Status done, SpaceUse use) {
  if (!done.ok()) rows_.turn().RollBack();
  if (done.ok() && rows_.turn().dirty())
    done = rows_.turn().Commit(CommitMode::kWritten, use);
  if (!done.ok()) done.Update(Open());
  return done;
}

}  // namespace dovetail::replica
