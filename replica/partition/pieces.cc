#include "replica/partition/pieces.h"

#include <algorithm>
#include <iterator>
#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/hooks.h"
#include "replica/hash.h"
#include "replica/store/key_ranges.h"

namespace dovetail::replica {
namespace {

// In memory, with a typical key.
constexpr size_t kCachedPieceBytes = 160;
// However large they are, so that a huge object is not read for each write.
constexpr size_t kCachedLeavesMin = 4;

std::string Encode(const PieceSum& piece) {
  std::string bytes;
  crdt::Writer out(&bytes);
  out.Byte(crdt::kCodecVersion);
  AppendSum(out, piece.sum);
  out.Varint(static_cast<uint64_t>(piece.rows));
  out.Varint(static_cast<uint64_t>(piece.visible));
  return bytes;
}

absl::StatusOr<PieceSum> Decode(absl::string_view bytes) {
  crdt::Reader in(bytes);
  in.ExpectVersion();
  PieceSum piece;
  piece.sum = ReadSum(in);
  piece.rows = static_cast<int64_t>(in.Varint());
  piece.visible = static_cast<int64_t>(in.Varint());
  DOVETAIL_RETURN_IF_ERROR(in.Finish());
  return piece;
}

}  // namespace

void PieceSum::Merge(const PieceSum& more) {
  sum.Merge(more.sum);
  rows += more.rows;
  visible += more.visible;
}

void PieceSum::Subtract(const PieceSum& less) {
  sum.sum = replica::Subtract(sum.sum, less.sum.sum);
  sum.count -= less.sum.count;
  rows -= less.rows;
  visible -= less.visible;
}

bool Pieces::IsBoundary(absl::string_view key) const {
  const uint64_t mask = (uint64_t{1} << options_.piece_bits) - 1;
  return (HashBytes(key).low & mask) == 0;
}

// --- Rows change -------------------------------------------------------------

void Pieces::Take() {
  for (const Noted& it : std::exchange(noted_, {})) {
    const auto leaf = leaves_.find(it.leaf);
    if (leaf == leaves_.end()) continue;
    Cut& pieces = leaf->second.pieces;
    const auto piece = std::prev(pieces.upper_bound(it.key));
    piece->second.Merge(it.change);
    leaf->second.changed.insert(piece->first);
    changed_.insert(it.leaf);
    if (it.change.rows != 0 && IsBoundary(it.key)) {
      leaf->second.boundaries[it.key] = it.change.rows > 0;
    }
  }
}

// --- Dividing a leaf ---------------------------------------------------------

void Pieces::Begin(uint32_t leaf, const LeafSum& sum) {
  DOVETAIL_CHECK(!Has(leaf));
  leaves_[leaf].pieces.emplace(RangeOf(leaf).begin, PieceSum{sum, 0, 0});
}

bool Pieces::Divided(uint32_t leaf) const {
  const Leaf* const its = Find(leaf);
  return its != nullptr && its->divided;
}

KeyRange Pieces::Tail(uint32_t leaf) const {
  const Leaf& its = leaves_.at(leaf);
  DOVETAIL_CHECK(!its.divided);
  return {std::prev(its.pieces.end())->first, RangeOf(leaf).end};
}

bool Pieces::CutTail(uint32_t leaf, const Cut& cut,
                     const std::optional<std::string>& rest) {
  Leaf& its = leaves_.at(leaf);
  DOVETAIL_CHECK(!its.divided && !cut.empty());
  const auto tail = std::prev(its.pieces.end());
  DOVETAIL_CHECK(tail->first == cut.begin()->first);
  PieceSum left = tail->second;
  for (const auto& [begin, piece] : cut) left.Subtract(piece);
  if (!rest && !left.sum.zero()) {
    leaves_.erase(leaf);
    return false;
  }
  for (const auto& [begin, piece] : cut) {
    its.pieces.insert_or_assign(begin, piece);
  }
  if (rest) {
    DOVETAIL_MARK("pieces: a leaf is divided step by step");
    its.pieces.emplace(*rest, left);
    return true;
  }
  DOVETAIL_MARK("pieces: a leaf is divided");
  its.divided = true;
  added_ += its.pieces.size();
  changed_.insert(leaf);
  for (const auto& [begin, piece] : its.pieces) its.changed.insert(begin);
  return true;
}

void Pieces::Drop(uint32_t leaf, RowStore& rows) {
  const auto it = leaves_.find(leaf);
  if (it == leaves_.end()) return;
  if (it->second.divided) {
    for (const auto& [begin, piece] : it->second.pieces) {
      it->second.changed.insert(begin);
    }
    for (const std::string& begin : it->second.changed) {
      rows.DeleteOther(Family::kMeta, PieceKey(partition_, leaf, begin));
    }
  }
  leaves_.erase(it);
}

// --- The end of a turn -------------------------------------------------------

std::string Pieces::EndOf(uint32_t leaf, const Cut& pieces,
                          Cut::const_iterator it) const {
  const auto next = std::next(it);
  return next == pieces.end() ? RangeOf(leaf).end : next->first;
}

std::vector<std::pair<uint32_t, KeyRange>> Pieces::Joined() {
  std::vector<std::pair<uint32_t, KeyRange>> to_cut;
  for (const uint32_t leaf : changed_) {
    if (!Has(leaf)) continue;
    Leaf& its = leaves_.at(leaf);
    const std::map<std::string, bool> boundaries =
        std::exchange(its.boundaries, {});
    for (const auto& [key, lives] : boundaries) {
      const auto piece = its.pieces.find(key);
      if (lives || piece == its.pieces.end() ||
          DOVETAIL_MUTANT("pieces: one whose first row has gone is kept")) {
        continue;
      }
      DOVETAIL_MARK("pieces: two are joined");
      DOVETAIL_CHECK(piece != its.pieces.begin());
      const auto before = std::prev(piece);
      before->second.Merge(piece->second);
      its.changed.insert(before->first);
      its.changed.insert(key);
      its.pieces.erase(key);
    }
    std::set<std::string> begins;
    for (const auto& [key, lives] : boundaries) {
      if (!lives || its.pieces.contains(key)) continue;
      const auto piece = std::prev(its.pieces.upper_bound(key));
      const bool tail = !its.divided && std::next(piece) == its.pieces.end();
      if (!tail) begins.insert(piece->first);
    }
    for (const std::string& begin : begins) {
      to_cut.push_back(
          {leaf, {begin, EndOf(leaf, its.pieces, its.pieces.find(begin))}});
    }
  }
  return to_cut;
}

bool Pieces::Replace(uint32_t leaf, const Cut& cut) {
  Leaf& its = leaves_.at(leaf);
  DOVETAIL_CHECK(!cut.empty());
  PieceSum left = its.pieces.at(cut.begin()->first);
  for (const auto& [begin, piece] : cut) left.Subtract(piece);
  if (!(left == PieceSum{})) return false;
  DOVETAIL_MARK_IF("pieces: one is cut", cut.size() > 1);
  added_ += cut.size() - 1;
  for (const auto& [begin, piece] : cut) {
    its.pieces.insert_or_assign(begin, piece);
    its.changed.insert(begin);
  }
  changed_.insert(leaf);
  return true;
}

LeafSum Pieces::Recut(uint32_t leaf, const KeyRange& range, const Cut& cut,
                      bool begins) {
  Leaf& its = leaves_.at(leaf);
  DOVETAIL_CHECK(its.divided && its.pieces.contains(range.begin));
  DOVETAIL_CHECK(!cut.empty() && cut.begin()->first == range.begin);
  LeafSum before;
  for (auto piece = its.pieces.find(range.begin);
       piece != its.pieces.end() && BeforeEnd(piece->first, range.end);
       piece = its.pieces.erase(piece)) {
    before.Merge(piece->second.sum);
    its.changed.insert(piece->first);
  }
  for (const auto& [begin, piece] : cut) {
    its.pieces.insert_or_assign(begin, piece);
    its.changed.insert(begin);
  }
  changed_.insert(leaf);
  // It is joined with the one before at the end of the turn.
  const bool first = range.begin == RangeOf(leaf).begin;
  if (!begins && !first) its.boundaries[range.begin] = false;
  return before;
}

void Pieces::Write(RowStore& rows) {
  for (const uint32_t leaf : std::exchange(changed_, {})) {
    if (!Has(leaf)) continue;
    Leaf& its = leaves_.at(leaf);
    const std::set<std::string> changed = std::exchange(its.changed, {});
    if (!its.divided) continue;
    for (const std::string& begin : changed) {
      const std::string key = PieceKey(partition_, leaf, begin);
      const auto piece = its.pieces.find(begin);
      if (piece == its.pieces.end()) {
        rows.DeleteOther(Family::kMeta, key);
      } else {
        rows.PutOther(Family::kMeta, key, Encode(piece->second));
      }
    }
  }
}

// --- What is there -----------------------------------------------------------

const Pieces::Cut& Pieces::Of(uint32_t leaf) const {
  const Leaf& its = leaves_.at(leaf);
  DOVETAIL_CHECK(its.divided);
  return its.pieces;
}

KeyRange Pieces::Around(uint32_t leaf, const KeyRange& range) const {
  const Cut& pieces = Of(leaf);
  KeyRange around = RangeOf(leaf);
  if (around.begin < range.begin) {
    around.begin = std::prev(pieces.upper_bound(range.begin))->first;
  }
  if (EndBefore(range.end, around.end)) {
    const auto next = pieces.lower_bound(range.end);
    if (next != pieces.end()) around.end = next->first;
  }
  return around;
}

bool Pieces::BeginsBetween(uint32_t leaf, absl::string_view begin,
                           absl::string_view end) const {
  if (!Divided(leaf)) return false;
  const auto next = Of(leaf).upper_bound(begin);
  return next != Of(leaf).end() && BeforeEnd(next->first, end);
}

// --- Disk --------------------------------------------------------------------

void Pieces::Forget() {
  leaves_.clear();
  uncached_.reset();
  stale_.clear();
  changed_.clear();
  noted_.clear();
}

void Pieces::Open() {
  Forget();
  uncached_.set();
  // This is all that there is in most partitions.
  for (uint32_t leaf = 0, reads = 0;
       leaf < kLeavesPerPartition && reads <= kCachedLeavesMin; ++leaf) {
    if (!uncached_[leaf]) continue;
    Fetch(leaf);
    ++reads;
  }
}

absl::StatusOr<Pieces::Stored> Pieces::ReadStored(uint32_t leaf) const {
  Stored stored;
  const auto collect = [&](absl::string_view key, absl::string_view value) {
    absl::StatusOr<ParsedPieceKey> parsed = ParsePieceKey(key);
    if (!parsed.ok()) return true;  // no leaf relies on it
    if (parsed->leaf != leaf) {
      stored.next_leaf = parsed->leaf;
      return false;
    }
    // A corrupt piece keeps the leaf from adding up.
    stored.pieces.emplace_hint(stored.pieces.end(), std::move(parsed->begin),
                               Decode(value).value_or(PieceSum{}));
    return true;
  };
  DOVETAIL_RETURN_IF_ERROR(
      storage_->Scan(Family::kMeta, PieceKey(partition_, leaf, ""),
                     RangeEnd(PiecesPrefix(partition_)), collect));
  return stored;
}

void Pieces::Fetch(uint32_t leaf) const {
  const auto sum_of = [this](uint32_t one) {
    return sums_->leaf(static_cast<uint16_t>(one));
  };
  uncached_[leaf] = false;
  absl::StatusOr<Stored> stored = ReadStored(leaf);
  if (!stored.ok()) {  // the storage reports a damaged table
    stale_.insert(leaf);
    return;
  }
  for (uint32_t next = leaf + 1; next < stored->next_leaf; ++next) {
    if (uncached_[next] && IsBig(sums_->total()) && IsBig(sum_of(next)))
      stale_.insert(next);
    uncached_[next] = false;
  }
  Cut& pieces = stored->pieces;
  LeafSum sum;
  for (const auto& [begin, piece] : pieces) sum.Merge(piece.sum);
  if (pieces.contains(RangeOf(leaf).begin) && sum == sum_of(leaf)) {
    added_ += pieces.size();
    leaves_[leaf].divided = true;
    leaves_[leaf].pieces = std::move(pieces);
  } else if (!pieces.empty() || IsBig(sum_of(leaf))) {
    stale_.insert(leaf);
  }
}

void Pieces::TrimCache() {
  const size_t capacity = cache_bytes_ / kCachedPieceBytes;
  const bool all =
      !leaves_.empty() && DOVETAIL_BUGGIFY("pieces: all leaves are evicted");
  if (added_ <= capacity / 4 && !all) return;
  added_ = 0;
  std::vector<std::pair<uint64_t, uint32_t>> by_use;
  for (const auto& [leaf, its] : leaves_) {
    if (its.divided && !changed_.contains(leaf) && !stale_.contains(leaf))
      by_use.emplace_back(its.last_use, leaf);
  }
  std::sort(by_use.rbegin(), by_use.rend());
  size_t pieces = 0;
  for (size_t i = 0; i < by_use.size(); ++i) {
    const uint32_t leaf = by_use[i].second;
    pieces += leaves_.at(leaf).pieces.size();
    if (!all && (i < kCachedLeavesMin || pieces <= capacity)) continue;
    DOVETAIL_MARK("pieces: a leaf is evicted");
    leaves_.erase(leaf);
    uncached_[leaf] = true;
  }
}

std::optional<uint32_t> Pieces::PurgeOne(RowStore& rows) {
  if (stale_.empty()) return std::nullopt;
  const uint32_t leaf = *stale_.begin();
  const absl::StatusOr<Stored> stored = ReadStored(leaf);
  if (!stored.ok()) return std::nullopt;  // until its table is dropped
  for (const auto& [begin, piece] : stored->pieces) {
    if (Divided(leaf) && Of(leaf).contains(begin)) continue;
    rows.DeleteOther(Family::kMeta, PieceKey(partition_, leaf, begin));
  }
  changed_.insert(leaf);  // it is not evicted before the commit
  stale_.erase(leaf);
  // Small leaves that only ran into the same unreadable table need nothing.
  for (auto next = stale_.begin();
       next != stale_.end() && *next < stored->next_leaf;) {
    if (IsBig(sums_->leaf(static_cast<uint16_t>(*next)))) break;
    next = stale_.erase(next);
  }
  return leaf;
}

void Pieces::OnTableDropped() {
  for (auto& [leaf, its] : leaves_) {
    for (const auto& [begin, piece] : its.pieces) its.changed.insert(begin);
    changed_.insert(leaf);
    stale_.insert(leaf);
  }
}

absl::Status Pieces::VerifyStored() const {
  for (uint32_t leaf = 0, next_stored = 0; leaf < kLeavesPerPartition; ++leaf) {
    if ((!Divided(leaf) && leaf < next_stored) || stale_.contains(leaf))
      continue;
    DOVETAIL_ASSIGN_OR_RETURN(const Stored stored, ReadStored(leaf));
    next_stored = stored.next_leaf;
    if (Divided(leaf) ? stored.pieces == Of(leaf) : stored.pieces.empty())
      continue;
    return absl::DataLossError(absl::StrCat(
        "the subrange digests of digest leaf ", leaf, " of partition ",
        Index(partition_), " differ from those on disk"));
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
