// PartitionRows: rows held against the digest. The sums are of what was
// written; the rows are what can be read.
#include <algorithm>
#include <map>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "crdt/types/counter.h"
#include "replica/partition/entry_rows.h"
#include "replica/partition/partition_rows.h"
#include "replica/partition/remains.h"

namespace dovetail::replica {
namespace {

// Requires: the row is that of one leaf.
crdt::Type LeafTypeOfRow(const FoundRow& row) {
  return crdt::LeafTypeOf(row.object->type, row.leaves[0].first.bytes());
}

std::optional<uint8_t> MissingCheckByte(const FoundRow& row) {
  if (!row.object || row.has_check_byte || row.entry) return std::nullopt;
  return row.header ? CheckByteOf(row.object->type, row.decoded.leaves)
                    : CheckByteOf(LeafTypeOfRow(row), row.leaves[0].second);
}

// Earlier releases did not index a persisted object that was emptied. Adds the
// entry if `key` is of such an object.
bool IndexIfAbandoned(ObjectRows& rows, PartitionId partition, Family family,
                      const std::string& key) {
  if (family != Family::kMeta) return false;
  const auto entry = ParseExpiryKey(key);
  if (!entry.ok() || entry->at_ms != ObjectExpiry::kDueAtOnce) return false;
  rows.PutExpiryEntry(partition, entry->at_ms, entry->object);
  return true;
}

}  // namespace

// Where the rows do not decode or do not add up, or an object's do not fit its
// header.
absl::StatusOr<std::vector<bool>> PartitionRows::CompareRows(LeafSpan leaves,
                                                             Listed listed) {
  std::map<uint32_t, LeafSum> found;
  std::vector<bool> damaged(leaves.end - leaves.first);
  const KeyRange range =
      RowsOfLeaves(id_, partitions_, leaves.first, leaves.end);
  // Rows of one object are next to each other, its header before the others.
  std::optional<Remains> current;
  uint32_t its_leaf = leaves.first;
  const auto end_object = [&] {
    if (current && !current->Fits()) damaged[its_leaf - leaves.first] = true;
    current.reset();
  };
  DOVETAIL_RETURN_IF_ERROR(ForEachRow(rows_, range, [&](FoundRow&& row) {
    const uint32_t leaf = LeafOfRowKey(row.key, partitions_);
    if (!row.object) {
      damaged[leaf - leaves.first] = true;
      return;
    }
    if (!current || !(current->object == *row.object)) {
      end_object();
      current.emplace(*row.object);
      its_leaf = leaf;
    }
    current->Add(row);
    NoteCounters(row);
    for (auto& [path, value] : row.leaves) {
      found[leaf].Merge(SumOfRow({"", *row.object, path, value}));
    }
    if (row.header && row.decoded.visible > 0) {
      listed(row.key, Family::kIndex, IndexKey(*row.object));
    }
    if (row.header && row.decoded.due_ms() > 0) {
      listed(row.key, Family::kMeta,
             ExpiryKey(id_, row.decoded.due_ms(), *row.object));
    }
  }));
  end_object();
  for (uint32_t leaf = leaves.first; leaf < leaves.end; ++leaf) {
    const auto it = found.find(leaf);
    const LeafSum sum = it == found.end() ? LeafSum{} : it->second;
    if (!(sum == sums_.leaf(static_cast<uint16_t>(leaf)))) {
      damaged[leaf - leaves.first] = true;
    }
  }
  return damaged;
}

absl::Status PartitionRows::RestoreIndexEntries(const KeyRange& slice) {
  SecondaryIndexes& indexes = objects_.indexes();
  const FieldIndexes built = indexes.Built();
  if (built.empty() || state_.IsRebuilding(Family::kIndex))
    return absl::OkStatus();
  std::vector<std::string> entries;
  DOVETAIL_RETURN_IF_ERROR(rows_.Scan(
      slice.begin, slice.end,
      [&](absl::string_view key, absl::string_view value) {
        AppendEntriesOfRow(built, key, value, entries);
        return true;
      },
      ReadMode::kBackground));
  const auto background = storage_.View(ReadMode::kBackground);
  for (std::string& entry : entries) {
    // After an error the storage reports the table, and the index is rebuilt.
    if (background->Get(Family::kIndex, entry).value_or("")) continue;
    DOVETAIL_MARK("scrub: an entry of a secondary index is restored");
    indexes.Put(std::move(entry));
  }
  return absl::OkStatus();
}

void PartitionRows::NoteCounters(const FoundRow& row) {
  bytes_checked_ += row.bytes;
  if (MissingCheckByte(row)) lacks_check_bytes_ = true;
  if (row.header && row.decoded.visible == 0 &&
      MayKeepRemovals(row.object->type))
    hidden_seen_.insert(HiddenKey(*row.object));
  for (const auto& [path, leaf] : row.leaves) {
    NoteReset(*row.object, path, crdt::ResetEntries(leaf), row.entry);
    if (row.entry || crdt::TotalOf(leaf) != nullptr) {
      wide_seen_.emplace(*row.object, path);
    } else if (objects_.ShouldBeWide(leaf)) {
      long_seen_.emplace(*row.object, path);
    }
  }
}

absl::StatusOr<std::vector<std::string>> PartitionRows::WrongHeads(
    const KeyRange& slice) {
  std::vector<std::string> wrong;
  for (const auto& [object, path] : std::exchange(wide_seen_, {})) {
    const std::string key = KeyOf(object).LeafKey(path);
    std::optional<LeafSum> claimed;
    DOVETAIL_RETURN_IF_ERROR(
        ForEachRow(rows_, {key, key + '\0'}, [&](FoundRow&& row) {
          const crdt::Total* const total =
              row.object ? crdt::TotalOf(row.leaves[0].second) : nullptr;
          if (total != nullptr) claimed = DigestOf(*total);
        }));
    if (claimed && key < slice.begin)
      continue;  // it was checked with its slice
    uint64_t unlimited = UINT64_MAX;
    const auto sum = SumOfRange(EntryKeys(key), unlimited);
    // A corrupt entry in a later slice is found there.
    if (!absl::IsDataLoss(sum.status())) DOVETAIL_RETURN_IF_ERROR(sum.status());
    if (!claimed || (sum.ok() && *sum != claimed)) wrong.push_back(key);
  }
  return wrong;
}

absl::Status PartitionRows::AddCheckBytes(const KeyRange& slice) {
  std::vector<std::pair<std::string, std::string>> upgraded;
  DOVETAIL_RETURN_IF_ERROR(ForEachRow(rows_, slice, [&](const FoundRow& row) {
    const std::optional<uint8_t> check = MissingCheckByte(row);
    if (!check) return;
    std::string value =
        row.header
            ? EncodeInline(row.object->type, row.decoded.leaves, row.decoded)
            : EncodeLeafRow(LeafTypeOfRow(row), row.leaves[0].second);
    AddCheckByte(check, value);
    upgraded.emplace_back(row.key, std::move(value));
  }));
  for (auto& [key, value] : upgraded) rows_.PutCold(key, std::move(value));
  return absl::OkStatus();
}

absl::StatusOr<bool> PartitionRows::UpgradeRows(const KeyRange& slice) {
  for (const std::string& entry : std::exchange(hidden_seen_, {})) {
    // After an error the storage reports the table.
    if (!storage_.Get(Family::kIndex, entry).value_or(""))
      rows_.PutOther(Family::kIndex, entry, "");
  }
  if (!lacks_check_bytes_ && long_seen_.empty()) return false;
  if (lacks_check_bytes_) DOVETAIL_RETURN_IF_ERROR(AddCheckBytes(slice));
  for (const auto& [object, path] : std::exchange(long_seen_, {})) {
    SumChanges none;
    rows_.Mark();
    if (absl::Status split = objects_.UpdateExcerpt(
            object, path, {}, [](crdt::Leaf&) { return absl::OkStatus(); },
            none);
        !split.ok()) {
      rows_.RollBack();
      RollBack();
      return split;
    }
    AddToSums(none);
  }
  return true;
}

KeyRange PartitionRows::PlaceOfRow(const std::string& row) const {
  const uint32_t leaf = LeafOfRowKey(row, partitions_);
  return pieces_.Divided(leaf) ? pieces_.Around(leaf, {row, row + '\0'})
                               : RowsOfLeaves(id_, partitions_, leaf, leaf + 1);
}

std::pair<KeyRange, ScrubPlace> PartitionRows::SliceAt(const ScrubPlace& place,
                                                       uint64_t rows) const {
  const uint32_t first = place.leaf;
  if (pieces_.Divided(first)) {
    const KeyRange range = PiecesFrom(first, place.piece, rows);
    const bool last =
        range.end == RowsOfLeaves(id_, partitions_, first, first + 1).end;
    return {range,
            last ? ScrubPlace{first + 1, ""} : ScrubPlace{first, range.end}};
  }
  uint32_t end = first;
  for (uint64_t expected = 0;
       end < kLeavesPerPartition && expected < rows && !pieces_.Divided(end);
       ++end) {
    const int64_t count = sums_.leaf(static_cast<uint16_t>(end)).count;
    // Empty leaves cost something, too.
    expected += static_cast<uint64_t>(std::max<int64_t>(count, 0)) + 1;
  }
  return {RowsOfLeaves(id_, partitions_, first, end), ScrubPlace{end, ""}};
}

absl::StatusOr<std::vector<KeyRange>> PartitionRows::FindDamage(
    ScrubPlace& place, uint64_t rows, bool with_index) {
  DOVETAIL_CHECK(rows > 0);
  struct Named {
    std::string header;
    Family family = Family::kIndex;
    std::string key;
  };
  std::vector<Named> named;
  const auto listed = [&](const std::string& header, Family family,
                          std::string key) {
    if (!with_index || state_.IsRebuilding(family)) return;
    named.push_back({header, family, std::move(key)});
  };
  wide_seen_.clear();
  long_seen_.clear();
  hidden_seen_.clear();
  lacks_check_bytes_ = false;
  bytes_checked_ = 0;
  const uint32_t first = place.leaf;
  std::vector<KeyRange> damaged;
  auto [slice, next] = SliceAt(place, rows);
  if (pieces_.Divided(first)) {
    DOVETAIL_MARK("scrub: piece by piece");
    DOVETAIL_ASSIGN_OR_RETURN(const bool fit, PiecesFit(first, slice, listed));
    if (!fit) {
      DOVETAIL_ASSIGN_OR_RETURN(damaged, DamagedPieces(first, slice));
    }
  } else {
    DOVETAIL_ASSIGN_OR_RETURN(const std::vector<bool> leaves,
                              CompareRows({first, next.leaf}, listed));
    for (uint32_t i = 0; i < leaves.size(); ++i) {
      if (!leaves[i]) continue;
      damaged.push_back(
          RowsOfLeaves(id_, partitions_, first + i, first + i + 1));
    }
  }
  const auto add_row = [&](const std::string& row) {
    const bool known = std::ranges::any_of(damaged, [&](const KeyRange& range) {
      return range.begin <= row && BeforeEnd(row, range.end);
    });
    if (!known) damaged.push_back(PlaceOfRow(row));
  };
  DOVETAIL_ASSIGN_OR_RETURN(const auto heads, WrongHeads(slice));
  std::ranges::for_each(heads, add_row);
  const auto background = storage_.View(ReadMode::kBackground);
  for (const auto& [header, family, key] : named) {
    const auto entry = background->Get(family, key);
    // The storage reports the table, which is rebuilt from these rows.
    if (absl::IsDataLoss(entry.status())) continue;
    DOVETAIL_RETURN_IF_ERROR(entry.status());
    if (*entry || rows_.PutsOther(family, key)) continue;
    if (!IndexIfAbandoned(objects(), id_, family, key)) add_row(header);
  }
  place = std::move(next);
  return damaged;
}

absl::Status PartitionRows::VerifySums() {
  if (state_.emptying()) return absl::OkStatus();
  wide_seen_.clear();
  DOVETAIL_ASSIGN_OR_RETURN(
      const std::vector<bool> damaged,
      CompareRows({0, kLeavesPerPartition}, [](auto&, Family, auto) {}));
  const auto first = std::find(damaged.begin(), damaged.end(), true);
  if (first == damaged.end()) {
    DOVETAIL_ASSIGN_OR_RETURN(const auto heads, WrongHeads(RowRange()));
    return heads.empty()
               ? VerifyPieces()
               : absl::DataLossError(
                     "the total of a wide counter does not match its entries");
  }
  return absl::DataLossError(absl::StrCat(
      "the rows of partition ", Index(id_), " do not match its digest in ",
      std::count(damaged.begin(), damaged.end(), true),
      " leaves, starting at leaf ", first - damaged.begin()));
}

absl::StatusOr<LeafSpan> PartitionRows::LeavesAround(
    const KeyRange& range) const {
  const KeyRange all = RowRange();
  if (range.begin < all.begin || EndBefore(all.end, range.end)) {
    return absl::InvalidArgumentError("the range belongs to another partition");
  }
  // A peer may have said it.
  if ((range.begin != all.begin && range.begin.size() < kRowKeyBytesMin) ||
      (range.end != all.end && range.end.size() < kRowKeyBytesMin)) {
    return absl::InvalidArgumentError(
        "the bounds of the range are not row keys");
  }
  LeafSpan leaves{0, kLeavesPerPartition};
  if (range.begin != all.begin) {
    leaves.first = LeafOfRowKey(range.begin, partitions_);
  }
  if (range.end != all.end) {
    leaves.end = LeafOfRowKey(range.end, partitions_);
    const KeyRange last =
        RowsOfLeaves(id_, partitions_, leaves.end, leaves.end + 1);
    if (last.begin != range.end) ++leaves.end;
  }
  return leaves;
}

absl::StatusOr<KeyRange> PartitionRows::FrontOf(const KeyRange& range,
                                                uint64_t& rows,
                                                bool whole_leaves) const {
  DOVETAIL_ASSIGN_OR_RETURN(const LeafSpan leaves, LeavesAround(range));
  uint32_t leaf = leaves.first;
  do {
    if (!whole_leaves && pieces_.Divided(leaf)) {
      const std::string end = FrontOfPieces(leaf, range, rows);
      if (EndBefore(end, range.end) && rows == 0) {
        return KeyRange{range.begin, end};
      }
    } else {
      const auto here = static_cast<uint64_t>(
          std::max<int64_t>(0, sums_.leaf(static_cast<uint16_t>(leaf)).count));
      rows -= std::min(rows, here);
    }
    ++leaf;
  } while (leaf < leaves.end && rows > 0);
  if (leaf >= leaves.end) return range;
  return KeyRange{range.begin,
                  RowsOfLeaves(id_, partitions_, leaf - 1, leaf).end};
}

absl::Status PartitionRows::Vouch(const KeyRange& range) {
  DOVETAIL_ASSIGN_OR_RETURN(const LeafSpan leaves, LeavesAround(range));
  for (uint32_t first = leaves.first; first < leaves.end;) {
    uint32_t end = first + 1;
    absl::StatusOr<bool> fit;
    if (pieces_.Divided(first)) {
      fit = VouchForPieces(first, range);
    } else {
      while (end < leaves.end && !pieces_.Divided(end)) ++end;
      fit = VouchForLeaves({first, end});
    }
    DOVETAIL_RETURN_IF_ERROR(fit.status());
    if (!*fit) {
      const absl::Status why = absl::DataLossError(
          absl::StrCat("rows of digest leaves ", first, " to ", end - 1,
                       " do not match their digest"));
      state_.Quarantine(why);
      return why;
    }
    first = end;
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> PartitionRows::VouchForLeaves(LeafSpan leaves) {
  while (leaves.first < leaves.end && vouched_.contains(leaves.first)) {
    ++leaves.first;
  }
  while (leaves.first < leaves.end && vouched_.contains(leaves.end - 1)) {
    --leaves.end;
  }
  if (leaves.first >= leaves.end) return true;
  DOVETAIL_ASSIGN_OR_RETURN(const std::vector<bool> damaged,
                            CompareRows(leaves, [](auto&, Family, auto) {}));
  bool fit = true;
  for (uint32_t leaf = leaves.first; leaf < leaves.end; ++leaf) {
    if (damaged[leaf - leaves.first]) {
      fit = false;
    } else {
      vouched_.insert(leaf);
    }
  }
  return fit;
}

}  // namespace dovetail::replica
