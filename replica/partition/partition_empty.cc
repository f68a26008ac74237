// Partition: giving up what is held for others.
//
// The context goes first, together with a mark that says so, then rows and log
// in slices: a context that is left without its rows would read as "all of this
// was deleted", the other way round is merely stale. Until the last slice the
// partition refuses everything; a crash in between goes on from the mark.
#include <algorithm>
#include <array>
#include <string>
#include <utility>
#include <vector>

#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/partition/partition.h"
#include "replica/store/keys.h"

namespace dovetail::replica {
namespace {

std::array<std::pair<Family, KeyRange>, 7> RangesOfPartition(
    PartitionId id, uint32_t partitions) {
  const KeyRange rows = RowsOfPartition(id, partitions);
  const auto all_of = [](Family family, const std::string& prefix) {
    return std::pair(family, KeyRange{prefix, RangeEnd(prefix)});
  };
  return {{{Family::kRows, rows},
           all_of(Family::kLog, LogPrefix(id)),
           all_of(Family::kMeta, SupersededAtPrefix(id)),
           all_of(Family::kMeta, ExpiryPrefix(id)),
           all_of(Family::kMeta, OrderPrefix(id)),
           all_of(Family::kMeta, FoldsPrefix(id)),
           all_of(Family::kMeta, PiecesPrefix(id))}};
}

void DeleteIndexEntries(ObjectRows& objects, const crdt::ObjectId& object) {
  if (!objects.indexes().Covers(object)) return;
  const absl::StatusOr<crdt::Leaf> document = objects.Get(object, {});
  if (!document.ok()) return objects.indexes().Restart();
  objects.indexes().OnChange(object, *document, {});
}

}  // namespace

void Partition::BeginEmptying() {
  DOVETAIL_CHECK(!state_.emptying() && !state_.quarantined());
  store_.PutOther(Family::kMeta, EmptyingKey(id_),
                  std::string(1, static_cast<char>(crdt::kCodecVersion)));
  store_.DeleteOther(Family::kMeta, CheckpointKey(id_));
  known_.DeletePieces();
  store_.DeleteOther(Family::kMeta, RangesKey(id_));
  repair_.ForgetUnrecorded();
  if (tenure_) store_.DeleteOther(Family::kMeta, TenureKey(id_));
  tenure_.reset();
  tenure_changed_ = false;
  state_.SetNewborn(true);
  state_.SetUnheard(false);
  entries_.LetGo(next_counter_);
  for (uint32_t block = 0; block < kDigestBlocks; ++block) {
    store_.DeleteOther(Family::kMeta,
                       SumsKey(id_, static_cast<uint8_t>(block)));
  }
  Forget();
  state_.SetEmptying(true);
  ++version_;
}

void Partition::Forget() {
  known_.Forget();
  entries_.over.clear();
  log_.Forget();
  once_in_turn_.clear();
  rows_.sums() = {};
  rows_.ForgetPieces();
  repair_.Reset();
  state_.SetLook(Look::kDone);  // there is nothing
  emptied_ = {};
}

// Each slice goes on where the one before ended: from the front it would pass
// over all that these have removed. What a damaged table had covered may be
// back there by then, so several slices are followed by a look at all of it.
absl::StatusOr<size_t> Partition::EmptySome(size_t max) {
  DOVETAIL_CHECK(state_.emptying() && max > 0);
  const auto places = RangesOfPartition(id_, partitions_);
  size_t removed = 0;
  bool goes_on = emptied_.place > 0 || !emptied_.to.empty();
  while (emptied_.place < places.size()) {
    const auto& [family, range] = places[emptied_.place];
    const std::string& begin = std::max(range.begin, emptied_.to);
    DOVETAIL_ASSIGN_OR_RETURN(
        const std::vector<std::string> keys,
        EmptyRange(family, {begin, range.end}, max - removed));
    removed += keys.size();
    if (removed >= max) {
      emptied_.to = keys.back() + '\0';
      return removed;
    }
    ++emptied_.place;
    emptied_.to.clear();
    if (emptied_.place == places.size() && std::exchange(goes_on, false)) {
      emptied_ = {};
    }
  }
  store_.DeleteOther(Family::kMeta, EmptyingKey(id_));
  state_.SetEmptying(false);
  // If this node is an owner by now, it must not serve the empty partition.
  state_.SetNewborn(true);
  state_.SetUnheard(true);
  return removed;
}

ReadAhead Partition::NextToEmpty(size_t max) const {
  auto [family, range] = RangesOfPartition(id_, partitions_).at(emptied_.place);
  range.begin = std::max(range.begin, emptied_.to);
  return {family, {std::move(range)}, max};
}

absl::StatusOr<std::vector<std::string>> Partition::EmptyRange(
    Family family, const KeyRange& range, size_t max) {
  std::vector<std::string> keys;
  const auto collect = [&](absl::string_view key, absl::string_view) {
    keys.emplace_back(key);
    return keys.size() < max;
  };
  if (family == Family::kMeta && (range.begin.starts_with(OrderPrefix(id_)) ||
                                  range.begin.starts_with(FoldsPrefix(id_)))) {
    RowStore& cached = store_.derived();
    DOVETAIL_RETURN_IF_ERROR(cached.Scan(range.begin, range.end, collect));
    for (const std::string& key : keys) cached.Delete(key);
    return keys;
  }
  if (family != Family::kRows) {
    DOVETAIL_RETURN_IF_ERROR(
        storage_.View(ReadMode::kBackground)
            ->Scan(family, range.begin, range.end, collect));
    for (const std::string& key : keys) store_.DeleteOther(family, key);
    return keys;
  }
  DOVETAIL_RETURN_IF_ERROR(
      store_.Scan(range.begin, range.end, collect, ReadMode::kBackground));
  for (const std::string& key : keys) {
    DOVETAIL_ASSIGN_OR_RETURN(const ParsedRowKey parsed, ParseRowKey(key));
    if (parsed.header) {
      store_.DeleteOther(Family::kIndex, IndexKey(parsed.object));
      if (MayKeepRemovals(parsed.object.type))
        store_.DeleteOther(Family::kIndex, HiddenKey(parsed.object));
      DeleteIndexEntries(rows_.objects(), parsed.object);
    }
    store_.Delete(key);
  }
  return keys;
}

}  // namespace dovetail::replica
