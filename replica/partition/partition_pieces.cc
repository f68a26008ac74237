// PartitionRows: the pieces of large digest leaves (pieces.h), as far as rows
// have to be read for them.
#include <algorithm>
#include <iterator>
#include <limits>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
#include "replica/partition/partition_rows.h"
#include "replica/partition/remains.h"

namespace dovetail::replica {
namespace {

// A leaf that was big when nobody looked is divided in the maintenance rounds.
constexpr uint64_t kDividedAtOnce = 2;

}  // namespace

bool PartitionRows::IsBig(uint32_t leaf) const {
  return sums_.leaf(static_cast<uint16_t>(leaf)).count >
         static_cast<int64_t>(options_.big_leaf_rows);
}

void PartitionRows::AddToSums(const SumChanges& changes) {
  sums_.Apply(changes);
  for (const auto& [leaf, change] : changes) {
    if (IsBig(leaf) != pieces_.Has(leaf)) crossed_.insert(leaf);
  }
  pieces_.Take();
}

absl::StatusOr<Pieces::Cut> PartitionRows::CutRows(
    const KeyRange& range, uint64_t rows, std::optional<std::string>& rest) {
  Pieces::Cut cut;
  auto piece = cut.emplace(range.begin, PieceSum{}).first;
  rest.reset();
  DOVETAIL_RETURN_IF_ERROR(ForEachLeafIn(rows_, range, [&](FoundLeaf&& found) {
    if (pieces_.IsBoundary(found.key) && found.key != range.begin) {
      if (rows == 0) {
        rest = std::move(found.key);
        return false;
      }
      piece = cut.emplace(found.key, PieceSum{}).first;
    }

    piece->second.Merge({SumOfRow(found), 1, found.visible ? 1 : 0});
    rows -= rows > 0 ? 1 : 0;
    return true;
  }));
  return cut;
}

absl::Status PartitionRows::DivideLeaf(uint32_t leaf, uint64_t rows) {
  if (!pieces_.Has(leaf)) {
    pieces_.Begin(leaf, sums_.leaf(static_cast<uint16_t>(leaf)));
  }
  std::optional<std::string> rest;
  DOVETAIL_ASSIGN_OR_RETURN(const Pieces::Cut cut,
                            CutRows(pieces_.Tail(leaf), rows, rest));
  if (!pieces_.CutTail(leaf, cut, rest)) {
    DOVETAIL_MARK("pieces: damage is found when a leaf is divided");
    return absl::DataLossError(
        absl::StrCat("rows of digest leaf ", leaf, " do not match its digest"));
  }
  if (!rest) undivided_.erase(leaf);
  return absl::OkStatus();
}

bool PartitionRows::DivideSome(uint64_t rows) {
  const std::optional<uint32_t> purged = pieces_.PurgeOne(rows_);
  if (purged && IsBig(*purged) && !pieces_.Has(*purged))
    undivided_.insert(*purged);
  if (undivided_.empty()) return purged.has_value();
  const uint32_t leaf = *undivided_.begin();
  if (!pieces_.Has(leaf) && !IsBig(leaf)) {
    undivided_.erase(leaf);
    return true;
  }
  const absl::Status divided = DivideLeaf(leaf, rows);
  if (!divided.ok()) {
    pieces_.Drop(leaf, rows_);
    state_.Note(divided);
  }
  return divided.ok() || purged.has_value();
}

// Once a turn and piece, whatever the turn has done to its rows.
void PartitionRows::FlushPieces() {
  if (crossed_.empty() && !pieces_.changed()) return;
  absl::Status damage;
  for (const uint32_t leaf : std::exchange(crossed_, {})) {
    const auto count = static_cast<uint64_t>(
        std::max<int64_t>(0, sums_.leaf(static_cast<uint16_t>(leaf)).count));
    if (pieces_.Has(leaf) && 2 * count < options_.big_leaf_rows) {
      DOVETAIL_MARK("pieces: a leaf has become small");
      pieces_.Drop(leaf, rows_);
      undivided_.erase(leaf);
    } else if (!pieces_.Has(leaf) && IsBig(leaf)) {
      undivided_.insert(leaf);
      if (count > kDividedAtOnce * options_.big_leaf_rows ||
          state_.quarantined() ||
          DOVETAIL_BUGGIFY("pieces: a leaf is divided later")) {
        continue;
      }
      absl::Status divided = DivideLeaf(leaf, count);
      if (!divided.ok()) pieces_.Drop(leaf, rows_);
      damage.Update(divided);
    }
  }
  for (const auto& [leaf, range] : pieces_.Joined()) {
    if (DOVETAIL_MUTANT("pieces: one in which another begins is kept")) break;
    if (!pieces_.Has(leaf)) continue;  // damage was met in it
    std::optional<std::string> rest;
    const absl::StatusOr<Pieces::Cut> cut =
        CutRows(range, std::numeric_limits<uint64_t>::max(), rest);
    if (cut.ok() && pieces_.Replace(leaf, *cut)) continue;
    DOVETAIL_MARK("pieces: damage is found when one is cut");
    pieces_.Drop(leaf, rows_);
    undivided_.insert(leaf);
    damage.Update(!cut.ok()
                      ? cut.status()
                      : absl::DataLossError(absl::StrCat(
                            "rows of digest leaf ", leaf,
                            " do not match one of its subrange digests")));
  }
  if (!DOVETAIL_MUTANT("pieces: written at checkpoints alone")) {
    pieces_.Write(rows_);
  }
  state_.Note(damage);
}

absl::Status PartitionRows::VerifyPieces() {
  for (uint32_t leaf = 0; leaf < kLeavesPerPartition; ++leaf) {
    if (!pieces_.Divided(leaf)) continue;
    std::optional<std::string> rest;
    DOVETAIL_ASSIGN_OR_RETURN(
        const Pieces::Cut cut,
        CutRows(RowsOfLeaves(id_, partitions_, leaf, leaf + 1),
                std::numeric_limits<uint64_t>::max(), rest));
    if (!(cut == pieces_.Of(leaf))) {
      return absl::DataLossError(
          absl::StrCat("the subrange digests of digest leaf ", leaf,
                       " of partition ", Index(id_), " do not match its rows"));
    }
  }
  return pieces_.VerifyStored();
}

// --- Looking for damage ------------------------------------------------------

KeyRange PartitionRows::PiecesFrom(uint32_t leaf, absl::string_view from,
                                   uint64_t rows) const {
  const Pieces::Cut& pieces = pieces_.Of(leaf);
  KeyRange range = RowsOfLeaves(id_, partitions_, leaf, leaf + 1);
  auto piece =
      from.empty() ? pieces.begin() : std::prev(pieces.upper_bound(from));
  range.begin = piece->first;
  uint64_t expected = 0;
  while (piece != pieces.end() && expected < rows) {
    expected += static_cast<uint64_t>(piece->second.rows) + 1;
    ++piece;
  }
  if (piece != pieces.end()) range.end = piece->first;
  return range;
}

// What is in pieces behind is taken at its word; its rows are looked at in
// their turn.
absl::Status PartitionRows::CountBeyond(uint32_t leaf, const std::string& from,
                                        Remains& remains) {
  const ObjectKey key = KeyOf(remains.object);
  const std::string end = RangeEnd(key.prefix);
  const Pieces::Cut& pieces = pieces_.Of(leaf);
  ObjectHeader& there = remains.there;
  const auto count = [&](FoundRow&& row) {
    if (row.object) remains.Add(row);
  };
  for (auto piece = pieces.find(from);
       piece != pieces.end() && BeforeEnd(piece->first, end); ++piece) {
    const auto next = std::next(piece);
    if (next == pieces.end() || !BeforeEnd(next->first, end)) {
      DOVETAIL_RETURN_IF_ERROR(ForEachRow(rows_, {piece->first, end}, count));
    } else {
      there.count += static_cast<uint64_t>(piece->second.rows);
      there.visible += static_cast<uint64_t>(piece->second.visible);
    }
  }
  for (const crdt::Path& path : {crdt::Path(), crdt::Path::OfExpiry()}) {
    const std::string at = key.LeafKey(path);
    if (at < from) continue;
    DOVETAIL_RETURN_IF_ERROR(
        ForEachRow(rows_, {at, at + '\0'},
                   [&](FoundRow&& row) { remains.NoteExpiry(row); }));
  }
  return absl::OkStatus();
}

absl::StatusOr<bool> PartitionRows::PiecesFit(uint32_t leaf,
                                              const KeyRange& range,
                                              Listed listed) {
  const Pieces::Cut& pieces = pieces_.Of(leaf);
  std::map<absl::string_view, PieceSum> found;
  bool fit = true;
  // Its rows are next to each other. If its header lies before them, in another
  // piece, it is judged there.
  std::optional<Remains> object;
  bool judged = false;
  const auto add = [&](const FoundRow& row) {
    object->Add(row);
    const ObjectKey key = KeyOf(*row.object);
    NoteCounters(row);
    for (const auto& [path, value] : row.leaves) {
      const std::string at = row.header ? key.LeafKey(path) : row.key;
      if (at < range.begin || !BeforeEnd(at, range.end)) continue;

      found[std::prev(pieces.upper_bound(at))->first].Merge(
          {SumOfRow({"", *row.object, path, value}), 1,
           row.IsVisible(path, value) ? 1 : 0});
    }
  };
  const auto end_object = [&] {
    if (!object) return;
    if (judged) {
      fit &= object->header || object->there.count == 0;
      fit &= !object->hidden;
    } else {
      fit &= object->Fits();
    }
  };
  if (IsMiddleOfObject(range.begin)) {
    DOVETAIL_ASSIGN_OR_RETURN(const ParsedRowKey first,
                              ParseRowKey(range.begin));
    object.emplace(first.object);
    judged = true;
    const std::string header = KeyOf(first.object).HeaderKey();
    DOVETAIL_RETURN_IF_ERROR(
        ForEachRow(rows_, {header, header + '\0'}, [&](FoundRow&& row) {
          fit &= row.object.has_value();
          if (row.object) add(row);
        }));
  }
  DOVETAIL_RETURN_IF_ERROR(ForEachRow(rows_, range, [&](FoundRow&& row) {
    fit &= row.object.has_value();
    if (!row.object) return;
    if (!object || !(object->object == *row.object)) {
      end_object();
      object.emplace(*row.object);
      judged = false;
    }
    add(row);
    if (row.header && row.decoded.visible > 0) {
      listed(row.key, Family::kIndex, IndexKey(*row.object));
    }
    if (row.header && row.decoded.due_ms() > 0) {
      listed(row.key, Family::kMeta,
             ExpiryKey(id_, row.decoded.due_ms(), *row.object));
    }
  }));
  if (object && !judged && !object->inline_rows && pieces.contains(range.end)) {
    DOVETAIL_RETURN_IF_ERROR(CountBeyond(leaf, range.end, *object));
  }
  end_object();
  for (auto piece = pieces.find(range.begin);
       piece != pieces.end() && BeforeEnd(piece->first, range.end); ++piece) {
    fit &= found[piece->first] == piece->second;
  }
  return fit;
}

absl::StatusOr<std::vector<KeyRange>> PartitionRows::DamagedPieces(
    uint32_t leaf, const KeyRange& range) {
  const Pieces::Cut& pieces = pieces_.Of(leaf);
  std::vector<KeyRange> damaged;
  for (auto piece = pieces.find(range.begin);
       piece != pieces.end() && BeforeEnd(piece->first, range.end);) {
    KeyRange one{piece->first, range.end};
    if (++piece != pieces.end() && BeforeEnd(piece->first, range.end)) {
      one.end = piece->first;
    }
    DOVETAIL_ASSIGN_OR_RETURN(const bool fit,
                              PiecesFit(leaf, one, [](auto&, Family, auto) {}));
    if (!fit) damaged.push_back(std::move(one));
  }
  if (damaged.empty()) damaged.push_back(range);
  return damaged;
}

absl::StatusOr<LeafSum> PartitionRows::RecutPieces(uint32_t leaf,
                                                   const KeyRange& range) {
  std::optional<std::string> rest;
  DOVETAIL_ASSIGN_OR_RETURN(
      const Pieces::Cut cut,
      CutRows(range, std::numeric_limits<uint64_t>::max(), rest));
  LeafSum change;
  for (const auto& [begin, piece] : cut) change.Merge(piece.sum);
  LeafSum before = sums_.leaf(static_cast<uint16_t>(leaf));
  if (pieces_.Divided(leaf)) {
    bool begins = false;  // with the row that made it one
    DOVETAIL_RETURN_IF_ERROR(ForEachLeafIn(
        rows_, {range.begin, range.begin + '\0'}, [&](FoundLeaf&& found) {
          begins = found.key == range.begin;
          return false;
        }));
    before = pieces_.Recut(leaf, range, cut, begins);
  } else {
    pieces_.Drop(leaf, rows_);
  }
  change.sum = Subtract(change.sum, before.sum);
  change.count -= before.count;
  return change;
}

absl::Status PartitionRows::CountAtEnds(
    uint32_t leaf, const KeyRange& range,
    std::map<std::string, Remains>& objects) {
  const Pieces::Cut& pieces = pieces_.Of(leaf);
  for (const std::string& place : {range.begin, range.end}) {
    if (!IsMiddleOfObject(place)) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const ParsedRowKey parsed, ParseRowKey(place));
    const ObjectKey key = KeyOf(parsed.object);
    Remains& remains = objects[key.HeaderKey()];
    // What stands in its header is all that it has.
    if (remains.inline_rows) continue;
    remains = Remains(parsed.object);
    const auto next = pieces.upper_bound(key.HeaderKey());
    const std::string end = RangeEnd(key.prefix);
    const bool beyond = next != pieces.end() && BeforeEnd(next->first, end);
    DOVETAIL_RETURN_IF_ERROR(ForEachRow(
        rows_, {key.prefix, beyond ? next->first : end}, [&](FoundRow&& row) {
          if (row.object) remains.Add(row);
        }));
    if (beyond) {
      DOVETAIL_RETURN_IF_ERROR(CountBeyond(leaf, next->first, remains));
    }
  }
  return absl::OkStatus();
}

std::string PartitionRows::FrontOfPieces(uint32_t leaf, const KeyRange& range,
                                         uint64_t& rows) const {
  const KeyRange all = RowsOfLeaves(id_, partitions_, leaf, leaf + 1);
  const Pieces::Cut& pieces = pieces_.Of(leaf);
  auto piece = pieces.find(pieces_.Around(leaf, {range.begin, all.end}).begin);
  while (piece != pieces.end() && BeforeEnd(piece->first, range.end)) {
    rows -= std::min(rows, static_cast<uint64_t>(piece->second.rows));
    ++piece;
    if (rows == 0) break;
  }
  return piece == pieces.end() ? all.end : piece->first;
}

absl::StatusOr<bool> PartitionRows::VouchForPieces(uint32_t leaf,
                                                   const KeyRange& range) {
  if (DOVETAIL_MUTANT("pieces: a source vouches unseen")) return true;
  for (const KeyRange& missing :
       vouched_pieces_.Missing(pieces_.Around(leaf, range))) {
    const KeyRange whole = pieces_.Around(leaf, missing);
    DOVETAIL_MARK("pieces: a source vouches for some");
    DOVETAIL_ASSIGN_OR_RETURN(
        const bool fit, PiecesFit(leaf, whole, [](auto&, Family, auto) {}));
    if (!fit) return false;
    vouched_pieces_.Insert(whole);
  }
  return true;
}

// --- Sync by ranges ----------------------------------------------------------

absl::StatusOr<std::optional<LeafSum>> PartitionRows::SumOfRange(
    const KeyRange& range, uint64_t& rows) {
  LeafSum sum;
  bool enough = true;
  const auto read = [&](const KeyRange& part) {
    if (!BeforeEnd(part.begin, part.end) ||
        DOVETAIL_MUTANT("pieces: what is no whole one is in no sum")) {
      return absl::OkStatus();
    }
    return ForEachExcerptIn(rows_, part, [&](FoundLeaf&& found) {
      enough = rows > 0;
      if (!enough) return false;
      --rows;
      sum.Merge(SumOfRow(found));
      return true;
    });
  };
  DOVETAIL_ASSIGN_OR_RETURN(const LeafSpan leaves, LeavesAround(range));
  std::string at = range.begin;
  bool all = false;  // up to the end
  if (leaves.end - leaves.first == 1 && pieces_.Divided(leaves.first)) {
    const Pieces::Cut& pieces = pieces_.Of(leaves.first);
    const std::string leaf_end =
        RowsOfLeaves(id_, partitions_, leaves.first, leaves.end).end;
    for (auto piece = pieces.lower_bound(range.begin); piece != pieces.end();
         ++piece) {
      const auto next = std::next(piece);
      const std::string& end = next == pieces.end() ? leaf_end : next->first;
      if (EndBefore(range.end, end)) break;
      DOVETAIL_MARK("pieces: one spares reading its rows");
      // Only the first one may begin behind where the range does.
      if (at != piece->first) {
        DOVETAIL_RETURN_IF_ERROR(read({at, piece->first}));
      }
      sum.Merge(piece->second.sum);
      at = end;
      all = at == range.end;
    }
  }
  if (!all) DOVETAIL_RETURN_IF_ERROR(read({at, range.end}));
  if (!enough) return std::nullopt;
  return sum;
}

absl::StatusOr<RangePart> PartitionRows::AnswerCuts(const AskCuts& ask,
                                                    uint64_t salt,
                                                    uint64_t& rows) {
  std::vector<std::optional<LeafSum>> sums;
  std::string begin = ask.begin;
  for (const std::string& end : ask.ends) {
    DOVETAIL_ASSIGN_OR_RETURN(std::optional<LeafSum> sum,
                              SumOfRange({begin, end}, rows));
    DOVETAIL_MARK_IF("ranges: too many rows for sums", !sum);
    sums.push_back(std::move(sum));
    begin = end;
  }
  return CompareSums(sums, salt, ask.prints, ask.print_bytes);
}

absl::StatusOr<std::optional<RangeQuestion>> PartitionRows::AskPieces(
    uint32_t leaf, const KeyRange& range, uint64_t salt, uint8_t print_bytes) {
  const Pieces::Cut& pieces = pieces_.Of(leaf);
  std::vector<std::string> ends;
  for (auto piece = pieces.upper_bound(range.begin);
       piece != pieces.end() && BeforeEnd(piece->first, range.end); ++piece) {
    ends.push_back(piece->first);
  }
  if (ends.empty()) return std::nullopt;
  DOVETAIL_MARK("pieces: a question of their sums");
  DOVETAIL_MARK_IF("pieces: several are asked about as one",
                   ends.size() >= kCutsPerAsk);
  ends.push_back(range.end);
  // Several together, if there are more than can be asked about at once.
  const size_t together = (ends.size() + kCutsPerAsk - 1) / kCutsPerAsk;
  AskCuts cuts{range.begin, {}, print_bytes, {}};
  std::vector<LeafSum> sums;
  uint64_t unlimited = std::numeric_limits<uint64_t>::max();
  std::string begin = range.begin;
  for (size_t i = 0; i < ends.size(); ++i) {
    if ((i + 1) % together != 0 && i + 1 < ends.size()) continue;
    DOVETAIL_ASSIGN_OR_RETURN(const std::optional<LeafSum> sum,
                              SumOfRange({begin, ends[i]}, unlimited));
    sums.push_back(*sum);
    begin = ends[i];
    cuts.ends.push_back(std::move(ends[i]));
  }
  cuts.prints = PrintsOf(sums, salt, print_bytes);
  return RangeQuestion{range, std::move(cuts), {}, std::move(sums), true};
}

}  // namespace dovetail::replica
