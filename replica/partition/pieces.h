// Pieces of digest leaves: a leaf with very many rows, mostly of one large
// object, has sums of parts of it, so that nobody has to read all of it at once
// to compare it with its digest or with another replica's.
//
//   where   a row begins a piece if its key has a hash of some zero bits: all
//           replicas cut alike, whatever came to them in which order
//   when    of a leaf of more than ShardOptions::big_leaf_rows, until it has
//           less than half as many
//   kept    with each change of a row, as the leaf's sum is; a row that begins
//           a piece and comes or goes cuts or joins pieces at the end of the
//           turn. In the batch of the rows: a crash keeps both or none.
//
// A leaf that was never divided is so from its beginning, in steps: what is
// behind the last cut is one piece, the tail, that nothing says where to cut.
// Only when the last row has been read do its pieces count, for a row that was
// lost before would else be missed in the wrong one.
//
// Pieces are read from disk when their leaf is first used, and evicted again.
// If they cannot be read or do not add up, the leaf is divided anew.
#ifndef DOVETAIL_REPLICA_PARTITION_PIECES_H_
#define DOVETAIL_REPLICA_PARTITION_PIECES_H_

#include <bitset>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/container/btree_map.h"
#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replica/options.h"
#include "replica/store/digest.h"
#include "replica/store/keys.h"
#include "replica/store/row_store.h"

namespace dovetail::replica {

// What stands in a piece.
struct PieceSum {
  LeafSum sum;
  int64_t rows = 0;     // leaves, each of which has a row or stands in a header
  int64_t visible = 0;  // of these
  void Merge(const PieceSum& more);
  void Subtract(const PieceSum& less);
  friend bool operator==(const PieceSum&, const PieceSum&) = default;
};

class Pieces {
 public:
  // By where they begin; each ends where the next one does.
  using Cut = absl::btree_map<std::string, PieceSum>;

  // `options` must outlive this.
  Pieces(PartitionId partition, uint32_t partitions,
         const ShardOptions& options)
      : partition_(partition), partitions_(partitions), options_(options) {}

  // Since the last Write.
  bool changed() const { return !changed_.empty(); }

  // Whether a row begins a piece, by its key.
  bool IsBoundary(absl::string_view key) const;

  // --- Rows change; what is noted counts with Take ---
  // Whether changes of the leaf's rows are to be noted.
  bool Has(uint32_t leaf) const { return Find(leaf) != nullptr; }
  void Note(uint32_t leaf, std::string key, const PieceSum& change) {
    noted_.push_back({leaf, std::move(key), change});
  }
  void Take();
  void RollBack() { noted_.clear(); }

  // --- Dividing a leaf ---
  // The whole leaf is the tail. Requires: !Has(leaf).
  void Begin(uint32_t leaf, const LeafSum& sum);
  // Where it goes on. Requires: Has(leaf), and not Divided(leaf).
  KeyRange Tail(uint32_t leaf) const;
  // Puts `cut` in the place of the tail up to `rest`, where what is left of the
  // tail begins, or up to its end. False: the rows were not all that they
  // should have been; nothing of the leaf is kept.
  bool CutTail(uint32_t leaf, const Cut& cut,
               const std::optional<std::string>& rest);
  // Whether it has pieces that count.
  bool Divided(uint32_t leaf) const;
  // It is a leaf like others again.
  void Drop(uint32_t leaf, RowStore& rows);

  // --- The end of a turn ---
  // Joins pieces whose first row has gone, and returns those in which a row has
  // come that begins one. In order.
  std::vector<std::pair<uint32_t, KeyRange>> Joined();
  // Puts `cut` in the place of the piece where it begins. False: it is not what
  // the piece is.
  bool Replace(uint32_t leaf, const Cut& cut);
  // Writes what has changed.
  void Write(RowStore& rows);
  // Puts `cut`, which is what is left there, in the place of the pieces in
  // `range`, and returns what these were said to be. `begins`: the row is there
  // that made the first of them begin. Requires: Divided(leaf).
  LeafSum Recut(uint32_t leaf, const KeyRange& range, const Cut& cut,
                bool begins);

  // --- What is there, of a leaf that is divided ---
  const Cut& Of(uint32_t leaf) const;
  // The pieces of which some lies in `range`, as one range.
  KeyRange Around(uint32_t leaf, const KeyRange& range) const;
  // Whether one begins behind `begin` and before `end`.
  bool BeginsBetween(uint32_t leaf, absl::string_view begin,
                     absl::string_view end) const;

  // --- Disk ---
  // The references must outlive this. Has() must be called for a leaf before
  // its sum changes.
  void Attach(Storage& storage, const DigestSums& sums) {
    storage_ = &storage;
    sums_ = &sums;
  }
  // After the sums have been loaded.
  void Open();
  // The leaves whose next use reads the disk.
  using LeafBits = std::bitset<kLeavesPerPartition>;
  const LeafBits& uncached() const { return uncached_; }
  void set_cache_bytes(size_t bytes) { cache_bytes_ = bytes; }
  // Evicts the least recently used leaves. Requires: all that Write has written
  // is committed.
  void TrimCache();
  // Deletes the stale stored pieces of one leaf, and returns that leaf.
  std::optional<uint32_t> PurgeOne(RowStore& rows);
  // A table with stored pieces was dropped: the cached ones are written again.
  void OnTableDropped();
  void Forget();
  // Whether what is on disk is this. For tests, between turns.
  absl::Status VerifyStored() const;

 private:
  bool IsBig(const LeafSum& sum) const {
    return std::cmp_greater(sum.count, options_.big_leaf_rows);
  }
  struct Leaf {
    Cut pieces;
    bool divided = false;
    uint64_t last_use = 0;
    // Of the last turn: pieces that changed or went, and the rows that begin
    // one and came (true) or went.
    std::set<std::string> changed;
    std::map<std::string, bool> boundaries;
  };
  struct Noted {
    uint32_t leaf;
    std::string key;
    PieceSum change;
  };

  KeyRange RangeOf(uint32_t leaf) const {
    return RowsOfLeaves(partition_, partitions_, leaf, leaf + 1);
  }
  // Where the piece ends that `it` is.
  std::string EndOf(uint32_t leaf, const Cut& pieces,
                    Cut::const_iterator it) const;
  // Null if it has no pieces.
  const Leaf* Find(uint32_t leaf) const {
    if (uncached_[leaf]) Fetch(leaf);
    const auto found = leaves_.find(leaf);
    if (found == leaves_.end()) return nullptr;
    found->second.last_use = ++uses_;
    return &found->second;
  }
  void Fetch(uint32_t leaf) const;
  struct Stored {
    Cut pieces;
    uint32_t next_leaf = kLeavesPerPartition;  // that has any
  };
  absl::StatusOr<Stored> ReadStored(uint32_t leaf) const;

  const PartitionId partition_;
  const uint32_t partitions_;
  const ShardOptions& options_;
  Storage* storage_ = nullptr;
  const DigestSums* sums_ = nullptr;
  size_t cache_bytes_ = 0;
  // The cache, which queries fill.
  mutable std::map<uint32_t, Leaf> leaves_;
  mutable LeafBits uncached_;
  mutable std::set<uint32_t> stale_;  // leaves whose stored pieces may be wrong
  mutable uint64_t uses_ = 0;
  mutable size_t added_ = 0;    // pieces, since the last TrimCache
  std::set<uint32_t> changed_;  // leaves of which pieces did since Write
  std::vector<Noted> noted_;
};

// How far a pass over the rows of a partition has come: to that digest leaf,
// and within it to the piece where that row is.
struct ScrubPlace {
  uint32_t leaf = 0;
  std::string piece;
  bool at_end() const { return leaf == kLeavesPerPartition; }
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_PIECES_H_
