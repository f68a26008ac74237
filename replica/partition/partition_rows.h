// The rows of a partition replica and their digest: questions and answers for
// those who compare theirs, and the search for damage.
#ifndef DOVETAIL_REPLICA_PARTITION_PARTITION_ROWS_H_
#define DOVETAIL_REPLICA_PARTITION_PARTITION_ROWS_H_

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "replica/ids.h"
#include "replica/options.h"
#include "replica/partition/object_rows.h"
#include "replica/partition/partition_retire.h"
#include "replica/partition/partition_state.h"
#include "replica/partition/pieces.h"
#include "replica/partition/range_question.h"
#include "replica/protocol/range_message.h"
#include "replica/store/digest.h"
#include "replica/store/key_ranges.h"
#include "replica/store/row_store.h"
#include "replica/store/storage.h"

namespace dovetail::replica {

struct Remains;

class PartitionRows {
 public:
  // Damage that is met puts `state` into quarantine, and `entries` learns of
  // counters that were reset. The references must outlive this.
  PartitionRows(PartitionId id, uint32_t partitions,
                const ShardOptions& options, RowStore& rows, Storage& storage,
                PartitionState& state, EntryNotes& entries)
      : id_(id),
        partitions_(partitions),
        options_(options),
        rows_(rows),
        storage_(storage),
        state_(state),
        entries_(entries),
        pieces_(id, partitions, options),
        objects_(rows, options, pieces_, id, partitions) {
    pieces_.Attach(storage, sums_);
  }

  // The same rows as values. What is changed there is to be added to the sums.
  ObjectRows& objects() { return objects_; }
  const ObjectRows& objects() const { return objects_; }
  ObjectKey KeyOf(const crdt::ObjectId& object) const {
    return objects_.KeyOf(object);
  }
  const DigestSums& sums() const { return sums_; }
  DigestSums& sums() { return sums_; }
  KeyRange RowRange() const { return RowsOfPartition(id_, partitions_); }

  // Tells `entries` that the leaf is left with these wholly reset entries.
  void NoteReset(const crdt::ObjectId& object, const crdt::Path& path,
                 const std::vector<crdt::Dot>& reset, bool wide);

  // --- Changes; they become part of the turn ---
  // The sums and pieces of what was done to rows.
  void AddToSums(const SumChanges& changes);
  // Takes back what was noted since the last call of that.
  void RollBack() { pieces_.RollBack(); }
  // Writes what changed of pieces; call once at the end of a turn.
  void FlushPieces();
  void WritePieces() { pieces_.Write(rows_); }
  Pieces& pieces() { return pieces_; }
  void ForgetPieces() {
    pieces_.Forget();
    undivided_.clear();
    crossed_.clear();
  }

  // --- Comparing with others ---
  // A question that finds out where `range`, or the first part of it, differs.
  // `range` is of whole digest leaves, or lies within one.
  // Cost: digest leaves and their pieces, none but arithmetic; else the rows in
  // it.
  absl::StatusOr<RangeQuestion> Ask(const KeyRange& range, uint64_t salt,
                                    uint8_t print_bytes);
  // A question for all rows that differ. `range` lies within one digest leaf.
  // Whole prints where there are many.
  absl::StatusOr<RangeQuestion> AskForRows(const KeyRange& range, uint64_t salt,
                                           uint8_t print_bytes);
  // At least one row, and no more after `bytes_max` of them. Rows that have to
  // be read for sums are taken off `sum_rows`; beyond, what would take more is
  // said to differ.
  absl::StatusOr<RangePart> Answer(const RangeAsk& ask, uint64_t salt,
                                   size_t bytes_max, uint64_t& sum_rows);

  // --- Damage ---
  // Goes on dividing a leaf that is big (pieces.h), by about `rows` rows.
  // False: there is none, or damage is in the way.
  bool DivideSome(uint64_t rows);
  // Looks at about `rows` rows from `place` on, and moves it behind them: whole
  // digest leaves, or pieces of one. Those of these whose rows do not decode,
  // do not add up, or show what the index does not name. Requires: rows > 0.
  // Cost: O(rows). DataLoss: the disk does not let go of them, and `place` is
  // where it was.
  absl::StatusOr<std::vector<KeyRange>> FindDamage(ScrubPlace& place,
                                                   uint64_t rows,
                                                   bool with_index = true);
  // Of the rows that the last call has read.
  uint64_t bytes_checked() const { return bytes_checked_; }
  // Rewrites the rows of `slice` that predate a feature: adds check bytes, and
  // makes long leaves wide. Returns whether there were any. It also adds the
  // missing entries of hidden objects. Requires: the last
  // FindDamage has just found `slice` intact.
  absl::StatusOr<bool> UpgradeRows(const KeyRange& slice);
  // Writes the missing entries of its documents in secondary indexes. Requires:
  // as above.
  absl::Status RestoreIndexEntries(const KeyRange& slice);
  // The rows that it would look at, and the place behind them.
  std::pair<KeyRange, ScrubPlace> SliceAt(const ScrubPlace& place,
                                          uint64_t rows) const;
  // Quarantines the partition if rows of digest leaves or pieces that lie in
  // `range`, in part or as a whole, do not decode or do not add up: DataLoss.
  // What was looked at is not again until VouchAgain: one with a large object
  // is asked about in many parts. Cost: O(rows of those).
  absl::Status Vouch(const KeyRange& range);
  // The front of `range` that has about `rows` of them by the digest: whole
  // digest leaves or, if those may be cut, pieces; one at the least. Takes them
  // off `rows`. Errors: InvalidArgument if `range` is of another partition.
  absl::StatusOr<KeyRange> FrontOf(const KeyRange& range, uint64_t& rows,
                                   bool whole_leaves) const;
  void VouchAgain() {
    vouched_.clear();
    vouched_pieces_ = {};
    wide_seen_.clear();
    long_seen_.clear();
  }
  // Recomputes the sums from the rows. DataLoss if they differ.
  absl::Status VerifySums();
  // The digest leaves in which `range` lies. InvalidArgument if it is of
  // another partition.
  absl::StatusOr<LeafSpan> LeavesAround(const KeyRange& range) const;
  // Whether the leaf has pieces; and those, or else the leaf, around `range`.
  bool Divided(uint32_t leaf) const { return pieces_.Divided(leaf); }
  KeyRange WholeAround(uint32_t leaf, const KeyRange& range) const {
    return Divided(leaf) ? pieces_.Around(leaf, range)
                         : RowsOfLeaves(id_, partitions_, leaf, leaf + 1);
  }
  // After damage was cleared from `range`, whole pieces or the leaf: cuts these
  // by what is left. Returns by how much the sum of the leaf changes.
  absl::StatusOr<LeafSum> RecutPieces(uint32_t leaf, const KeyRange& range);
  // What the objects come to, by header key, at which `range` begins and ends,
  // whole pieces: some of their rows lie in others.
  absl::Status CountAtEnds(uint32_t leaf, const KeyRange& range,
                           std::map<std::string, Remains>& objects);

 private:
  // Cuts the rows of `range` where pieces begin; in at most about `rows` rows,
  // and then `rest` is where it goes on.
  absl::StatusOr<Pieces::Cut> CutRows(const KeyRange& range, uint64_t rows,
                                      std::optional<std::string>& rest);
  absl::Status DivideLeaf(uint32_t leaf, uint64_t rows);
  absl::Status VerifyPieces();
  // Of each row that is checked against the digest.
  void NoteCounters(const FoundRow& row);
  absl::Status AddCheckBytes(const KeyRange& slice);
  // The row keys of those of `wide_seen_` whose heads do not match the digest.
  absl::StatusOr<std::vector<std::string>> WrongHeads(const KeyRange& slice);
  // Is told what the indexes are to have for the object with that header.
  using Listed = absl::FunctionRef<void(const std::string& header,
                                        Family family, std::string key)>;
  // Of a divided leaf the pieces from that on in which `from` lies, about
  // `rows` rows; from its first one, if that is empty.
  KeyRange PiecesFrom(uint32_t leaf, absl::string_view from,
                      uint64_t rows) const;
  // Whether the rows of `range`, whole pieces of a leaf, decode, add up, and
  // those of objects that begin there fit their headers.
  absl::StatusOr<bool> PiecesFit(uint32_t leaf, const KeyRange& range,
                                 Listed listed);
  absl::Status CountBeyond(uint32_t leaf, const std::string& from,
                           Remains& remains);
  // A question of the sums of pieces, where `range` has several.
  absl::StatusOr<std::optional<RangeQuestion>> AskPieces(uint32_t leaf,
                                                         const KeyRange& range,
                                                         uint64_t salt,
                                                         uint8_t print_bytes);
  // Of the rows in `range`, from sums as far as there are such. Nullopt: more
  // than `rows` would have to be read.
  absl::StatusOr<std::optional<LeafSum>> SumOfRange(const KeyRange& range,
                                                    uint64_t& rows);
  absl::StatusOr<RangePart> AnswerCuts(const AskCuts& ask, uint64_t salt,
                                       uint64_t& rows);
  // Where the front of `range` ends, within a divided leaf, that has `rows`.
  std::string FrontOfPieces(uint32_t leaf, const KeyRange& range,
                            uint64_t& rows) const;
  absl::StatusOr<bool> VouchForPieces(uint32_t leaf, const KeyRange& range);
  absl::StatusOr<bool> VouchForLeaves(LeafSpan leaves);
  // The digest leaf, or the piece of a divided one, where that row is.
  KeyRange PlaceOfRow(const std::string& row) const;
  // The whole pieces in `range`, of which some do not fit: which.
  absl::StatusOr<std::vector<KeyRange>> DamagedPieces(uint32_t leaf,
                                                      const KeyRange& range);
  bool IsBig(uint32_t leaf) const;
  absl::StatusOr<std::vector<bool>> CompareRows(LeafSpan leaves, Listed listed);
  LeafSum SumOfLeaves(LeafSpan leaves) const;
  std::vector<LeafSum> SumsOfSpans(LeafSpan leaves, size_t spans) const;
  void AddRow(const FoundLeaf& found, uint64_t salt, AskRows& list,
              RangeQuestion& question) const;
  LeafSum SumOfRow(const FoundLeaf& found) const;
  absl::StatusOr<RangePart> AnswerRows(const AskRows& ask, uint64_t salt,
                                       size_t bytes_max);

  const PartitionId id_;
  const uint32_t partitions_;
  const ShardOptions& options_;
  RowStore& rows_;
  Storage& storage_;
  PartitionState& state_;
  EntryNotes& entries_;
  Pieces pieces_;
  ObjectRows objects_;
  DigestSums sums_;
  // Big leaves without pieces, and those that became big in this turn, or
  // small.
  std::set<uint32_t> undivided_;
  std::set<uint32_t> crossed_;
  std::set<uint32_t> vouched_;  // digest leaves, since VouchAgain
  KeyRanges vouched_pieces_;    // of others
  // By NoteCounters, since the last FindDamage began.
  std::set<std::pair<crdt::ObjectId, crdt::Path>> wide_seen_;
  std::set<std::pair<crdt::ObjectId, crdt::Path>> long_seen_;
  std::set<std::string> hidden_seen_;  // their entries
  bool lacks_check_bytes_ = false;
  uint64_t bytes_checked_ = 0;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_PARTITION_PARTITION_ROWS_H_
