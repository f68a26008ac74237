#include "replica/partition/source_rows.h"

#include "crdt/check.h"
#include "replica/partition/entry_rows.h"
#include "replica/store/key_ranges.h"

namespace dovetail::replica {

absl::StatusOr<PlacedRow> NothingAt(const std::string& place) {
  DOVETAIL_ASSIGN_OR_RETURN(ParsedRowKey key, ParseRowKey(place));
  if (auto entry = crdt::ParseEntryPath(key.path)) {
    return PlacedRow{{std::move(key.object), std::move(entry->leaf), {}},
                     {false, {{entry->dot, entry->dot}}}};
  }
  return PlacedRow{{std::move(key.object), std::move(key.path), {}},
                   {true, {}}};
}

absl::StatusOr<PlacedRow> HeldAt(ObjectRows& rows, const std::string& place) {
  DOVETAIL_ASSIGN_OR_RETURN(PlacedRow held, NothingAt(place));
  DOVETAIL_ASSIGN_OR_RETURN(
      held.row.leaf,
      rows.GetExcerpt(held.row.object, held.row.path, held.scope));
  return held;
}

std::vector<std::string> PlacesIn(const ObjectRows& rows,
                                  const crdt::ObjectId& object,
                                  const crdt::Path& path,
                                  absl::Span<const crdt::Dot> dots) {
  std::vector<std::string> places = {rows.KeyOf(object).LeafKey(path)};
  if (dots.empty() ||
      !crdt::HasTallies(crdt::LeafTypeOf(object.type, path.bytes())))
    return places;
  for (const crdt::Dot dot : dots) {
    if (crdt::IsClient(dot.actor))
      places.push_back(EntryKey(places.front(), dot));
  }
  return places;
}

absl::StatusOr<SourceRows> SourceRows::Of(
    const ObjectRows& rows, const std::vector<RangeRow>& sent,
    const std::string& end, const std::vector<std::string>& differ) {
  SourceRows source;
  const auto add = [&](std::string place, PlacedRow held) {
    if (!held.row.leaf.empty() && BeforeEnd(place, end))
      source.places_.insert_or_assign(std::move(place), std::move(held));
  };
  const crdt::Scope base{true, {}};
  for (const auto& [object, path, leaf, written] : sent) {
    std::string key = rows.KeyOf(object).LeafKey(path);
    for (const crdt::Leaf::Entry& entry : leaf.entries()) {
      if (!crdt::IsClientEntry(entry)) continue;
      const crdt::Dot dot = entry.first;
      add(EntryKey(key, dot), {{object, path, {dot, entry.second}, written},
                               {false, {{dot, dot}}}});
    }
    add(std::move(key),
        {{object, path, crdt::Inside(base, leaf), written}, base});
  }
  for (const std::string& place : differ) {
    if (source.Has(place)) continue;
    DOVETAIL_ASSIGN_OR_RETURN(source.places_[place], NothingAt(place));
  }
  return source;
}

std::vector<std::pair<std::string, PlacedRow>> SourceRows::ByLeaf() && {
  std::vector<std::pair<std::string, PlacedRow>> leaves;
  for (auto& [place, held] : places_) {
    PlacedRow* const last = leaves.empty() ? nullptr : &leaves.back().second;
    if (held.scope.base || last == nullptr || last->row.path != held.row.path ||
        last->row.object != held.row.object) {
      std::string key = held.scope.base ? place : LeafKeyOf(place);
      leaves.emplace_back(std::move(key), std::move(held));
      continue;
    }
    crdt::MergeWriteTime(last->row.written, held.row.written);
    last->scope.spans.push_back(held.scope.spans.front());
    for (const auto& [dot, tally] : held.row.leaf.entries()) {
      if (!last->row.leaf.Contains(dot)) last->row.leaf.Set(dot, tally);
    }
  }
  return leaves;
}

}  // namespace dovetail::replica
