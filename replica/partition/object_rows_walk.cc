// Walks over the rows of many objects (object_rows.h).
#include <string>
#include <utility>

#include "crdt/check.h"
#include "replica/partition/entry_rows.h"
#include "replica/partition/object_rows.h"
#include "replica/store/key_ranges.h"

namespace dovetail::replica {

using crdt::Leaf;
using crdt::ObjectId;
using crdt::Path;

absl::Status ForEachLeaf(
    RowStore& rows, const KeyRange& range,
    absl::FunctionRef<void(const ObjectId&, const Path&, const Leaf&)> visit) {
  std::optional<FoundLeaf> whole;
  const auto flush = [&] {
    if (whole) visit(whole->object, whole->path, whole->leaf);
  };
  DOVETAIL_RETURN_IF_ERROR(ForEachLeafIn(rows, range, [&](FoundLeaf&& found) {
    if (whole && whole->path == found.path && whole->object == found.object) {
      for (const auto& [dot, tally] : found.leaf.entries())
        whole->leaf.Set(dot, tally);
    } else {
      flush();
      whole = std::move(found);
    }
    return true;
  }));
  flush();
  return absl::OkStatus();
}

namespace {

// What one row holds; DataLoss if it does not decode.
absl::StatusOr<FoundRow> DecodeRow(absl::string_view key,
                                   absl::string_view value) {
  DOVETAIL_ASSIGN_OR_RETURN(ParsedRowKey parsed, ParseRowKey(key));
  FoundRow row;
  row.key = std::string(key);
  row.header = parsed.header;
  row.has_check_byte = HasCheckByte(value);
  if (parsed.header) {
    DOVETAIL_ASSIGN_OR_RETURN(row.decoded, DecodeHeader(parsed.object, value));
    row.exploded = row.decoded.exploded;
    for (const auto& [path, leaf] : row.decoded.leaves.children()) {
      row.leaves.emplace_back(path, leaf);
    }
  } else if (auto place = crdt::ParseEntryPath(parsed.path)) {
    const auto leaf =
        crdt::ParseLeafPath(parsed.object.type, place->leaf.bytes());
    if (!leaf.ok() || !crdt::HasTallies(leaf->leaf_type))
      return absl::DataLossError("the key of a counter's entry is corrupt");
    DOVETAIL_ASSIGN_OR_RETURN(const crdt::Tally tally,
                              DecodeEntryRow(place->dot, value));
    row.entry = true;
    row.leaves.emplace_back(std::move(place->leaf), Leaf(place->dot, tally));
  } else {
    DOVETAIL_ASSIGN_OR_RETURN(
        Leaf leaf, DecodeFoundLeafRow(parsed.object, parsed.path, value));
    row.leaves.emplace_back(std::move(parsed.path), std::move(leaf));
  }
  row.object = std::move(parsed.object);
  return row;
}

// Visits the leaves of `row` that lie in `range`; false to stop.
bool VisitLeaves(FoundRow row, const KeyRange& range,
                 absl::FunctionRef<bool(FoundLeaf&&)> visit) {
  const std::string prefix = row.key.substr(0, row.key.size() - 1);
  for (auto& [path, leaf] : row.leaves) {
    const bool visible = row.IsVisible(path, leaf);
    if (crdt::TotalOf(leaf) != nullptr) leaf.Erase(crdt::kTotalDot);
    FoundLeaf found{row.header ? ObjectKey{prefix, 0}.LeafKey(path) : row.key,
                    *row.object,
                    std::move(path),
                    std::move(leaf),
                    visible,
                    row.header,
                    row.decoded.recorded};
    if (found.key < range.begin || !BeforeEnd(found.key, range.end)) continue;
    if (!visit(std::move(found))) return false;
  }
  return true;
}

}  // namespace

absl::Status ForEachLeafIn(RowStore& rows, const KeyRange& range,
                           absl::FunctionRef<bool(FoundLeaf&&)> visit) {
  if (IsMiddleOfObject(range.begin)) {
    // The leaves from there on may stand in the header, before them; but what
    // is no row key lies between two objects.
    const absl::StatusOr<ParsedRowKey> parsed = ParseRowKey(range.begin);
    std::string header_key;
    const std::string* value = nullptr;
    if (parsed.ok()) {
      const size_t prefix =
          range.begin.size() - parsed->path.bytes().size() - 1;
      header_key = ObjectKey{range.begin.substr(0, prefix), 0}.HeaderKey();
      DOVETAIL_ASSIGN_OR_RETURN(value, rows.Get(header_key));
    }
    if (value != nullptr) {
      const std::string copy = *value;
      DOVETAIL_ASSIGN_OR_RETURN(FoundRow row, DecodeRow(header_key, copy));
      if (!VisitLeaves(std::move(row), range, visit)) return absl::OkStatus();
    }
  }
  absl::Status damage;
  DOVETAIL_RETURN_IF_ERROR(rows.Scan(
      range.begin, range.end,
      [&](absl::string_view key, absl::string_view value) {
        absl::StatusOr<FoundRow> row = DecodeRow(key, value);
        damage = row.status();
        return row.ok() && VisitLeaves(*std::move(row), range, visit);
      },
      ReadMode::kBackground));
  return damage;
}

absl::Status ForEachExcerptIn(RowStore& rows, const KeyRange& range,
                              absl::FunctionRef<bool(FoundLeaf&&)> visit) {
  const std::string first_leaf = LeafKeyOf(range.begin);
  const std::string last_leaf = LeafKeyOf(range.end);
  bool go_on = true;
  const auto clip = [&](FoundLeaf&& found) {
    if (found.key < range.begin || found.key == last_leaf) {
      Leaf inside;
      for (const Leaf::Entry& entry : found.leaf.entries()) {
        const std::string place = PlaceOf(found.key, entry);
        if (place >= range.begin && BeforeEnd(place, range.end))
          inside.Append(entry.first, entry.second);
      }
      found.leaf = std::move(inside);
      found.key = std::max(found.key, range.begin);
    }
    return go_on = found.leaf.empty() || visit(std::move(found));
  };
  if (first_leaf != range.begin) {
    DOVETAIL_RETURN_IF_ERROR(
        ForEachLeafIn(rows, {first_leaf, first_leaf + '\0'}, clip));
  }
  return go_on ? ForEachLeafIn(rows, range, clip) : absl::OkStatus();
}

absl::Status ForEachRow(RowStore& rows, const KeyRange& range,
                        absl::FunctionRef<void(FoundRow&&)> visit) {
  return rows.Scan(
      range.begin, range.end,
      [&](absl::string_view key, absl::string_view value) {
        absl::StatusOr<FoundRow> row = DecodeRow(key, value);
        if (row.ok()) {
          row->bytes = key.size() + value.size();
          visit(*std::move(row));
          return true;
        }
        FoundRow damaged;
        damaged.key = std::string(key);
        if (auto parsed = ParseRowKey(key); parsed.ok()) {
          damaged.header = parsed->header;
        }
        visit(std::move(damaged));
        return true;
      },
      ReadMode::kBackground);
}

}  // namespace dovetail::replica
