// PartitionRows: questions about rows by their digests, and answers
// (range_sync.h has the whole).
#include "replica/partition/partition_rows.h"

#include <algorithm>
#include <utility>

#include "crdt/hooks.h"
#include "replica/partition/entry_rows.h"
#include "replica/store/digest.h"

namespace dovetail::replica {
namespace {

static_assert(kLeavesPerPartition == kDigestLeaves);

// Rows of one digest leaf that are listed at once; a larger leaf is cut.
constexpr size_t kRowsPerList = 256;

// Digest leaves are cut in eight, four times: 4096 = 8^4.
constexpr uint32_t kFanOut = 8;

}  // namespace

// --- Asking ------------------------------------------------------------------

LeafSum PartitionRows::SumOfLeaves(LeafSpan leaves) const {
  LeafSum sum;
  for (uint32_t leaf = leaves.first; leaf < leaves.end; ++leaf) {
    sum.Merge(sums_.leaf(static_cast<uint16_t>(leaf)));
  }
  return sum;
}

std::vector<LeafSum> PartitionRows::SumsOfSpans(LeafSpan leaves,
                                                size_t spans) const {
  std::vector<LeafSum> sums;
  const auto step = static_cast<uint32_t>((leaves.end - leaves.first) / spans);
  for (uint32_t first = leaves.first; first < leaves.end; first += step) {
    sums.push_back(SumOfLeaves({first, first + step}));
  }
  return sums;
}

absl::StatusOr<RangeQuestion> PartitionRows::Ask(const KeyRange& range,
                                                 uint64_t salt,
                                                 uint8_t print_bytes) {
  const std::optional<LeafSpan> leaves = LeavesOf(range, id_, partitions_);
  // Where nothing is here, all that is there differs.
  const bool nothing = leaves && SumOfLeaves(*leaves).zero();
  if (leaves && leaves->end - leaves->first > 1 && !nothing) {
    const uint32_t width = leaves->end - leaves->first;
    // Whole spans if it can be cut evenly, else leaf by leaf.
    const uint32_t spans = width % kFanOut == 0 ? kFanOut : width;
    RangeQuestion question{range, AskLeaves{*leaves, print_bytes, {}}, {}, {}};
    question.sums = SumsOfSpans(*leaves, spans);
    std::get<AskLeaves>(question.ask).prints =
        PrintsOf(question.sums, salt, print_bytes);
    return question;
  }
  const uint32_t leaf =
      leaves ? leaves->first : LeafOfRowKey(range.begin, partitions_);
  if (!nothing && pieces_.Divided(leaf)) {
    DOVETAIL_ASSIGN_OR_RETURN(std::optional<RangeQuestion> question,
                              AskPieces(leaf, range, salt, print_bytes));
    if (question) return *std::move(question);
  }
  RangeQuestion question{range, AskRows{range, print_bytes, {}}, {}, {}};
  auto& list = std::get<AskRows>(question.ask);
  AskCuts cuts{range.begin, {}, print_bytes, {}};
  std::vector<LeafSum> cut_sums;
  LeafSum sum;
  const auto cut = [&](const std::string& end) {
    cuts.ends.push_back(end);
    cut_sums.push_back(std::exchange(sum, {}));
  };
  bool whole = true;
  DOVETAIL_RETURN_IF_ERROR(
      ForEachExcerptIn(rows_, range, [&](FoundLeaf&& found) {
        if (question.keys.size() == kRowsPerList) {
          // The next one would be too many: what there is makes a cut.
          whole = false;
          cut(found.key);
          if (cuts.ends.size() == kCutsPerAsk) return false;
          question.keys.clear();
        }
        if (whole) AddRow(found, salt, list, question);
        if (!whole) question.keys.push_back(found.key);
        sum.Merge(SumOfRow(found));
        return true;
      }));
  if (whole) return question;
  DOVETAIL_MARK("ranges: a digest leaf is cut");
  if (cuts.ends.size() < kCutsPerAsk) cut(range.end);
  cuts.prints = PrintsOf(cut_sums, salt, print_bytes);
  const KeyRange asked{range.begin, cuts.ends.back()};
  return RangeQuestion{asked, std::move(cuts), {}, std::move(cut_sums)};
}

absl::StatusOr<RangeQuestion> PartitionRows::AskForRows(const KeyRange& range,
                                                        uint64_t salt,
                                                        uint8_t print_bytes) {
  RangeQuestion question{range, AskRows{range, print_bytes, {}}, {}, {}};
  auto& list = std::get<AskRows>(question.ask);
  DOVETAIL_RETURN_IF_ERROR(
      ForEachExcerptIn(rows_, range, [&](FoundLeaf&& found) {
        if (question.keys.size() == kRangePrintsMax) {
          list.range.end = found.key;
          return false;
        }
        AddRow(found, salt, list, question);
        return true;
      }));
  // Of very many rows most short prints would be taken for another's.
  if (question.keys.size() > kRowsPerList && print_bytes < kPrintBytesWhole) {
    return AskForRows(range, salt, kPrintBytesWhole);
  }
  question.range = list.range;
  return question;
}

void PartitionRows::AddRow(const FoundLeaf& found, uint64_t salt, AskRows& list,
                           RangeQuestion& question) const {
  list.prints.push_back(
      ShortPrint(PrintOfRow(found.object, found.path, found.leaf, salt),
                 list.print_bytes));
  question.keys.push_back(found.key);
  for (const crdt::Leaf::Entry& entry : found.leaf.entries()) {
    if (crdt::IsClientEntry(entry))
      question.entries[question.keys.size() - 1].push_back(entry.first);
  }
  question.sums.push_back(SumOfRow(found));
}

LeafSum PartitionRows::SumOfRow(const FoundLeaf& found) const {
  return ChangeOfLeaf(KeyOf(found.object).prefix, found.path, crdt::Leaf(),
                      found.leaf);
}

// --- Answering ---------------------------------------------------------------

absl::StatusOr<RangePart> PartitionRows::Answer(const RangeAsk& ask,
                                                uint64_t salt, size_t bytes_max,
                                                uint64_t& sum_rows) {
  DOVETAIL_RETURN_IF_ERROR(state_.Allows(Use::kHold));
  const KeyRange all = RowRange();
  const auto lies_here = [&](const std::string& begin, const std::string& end) {
    return begin >= all.begin && !EndBefore(all.end, end);
  };
  const auto* in_cuts = std::get_if<AskCuts>(&ask);
  const auto* in_rows = std::get_if<AskRows>(&ask);
  if ((in_cuts && !lies_here(in_cuts->begin, in_cuts->ends.back())) ||
      (in_rows && !lies_here(in_rows->range.begin, in_rows->range.end))) {
    return absl::InvalidArgumentError("the range belongs to another partition");
  }
  if (in_cuts) return AnswerCuts(*in_cuts, salt, sum_rows);
  if (in_rows) return AnswerRows(*in_rows, salt, bytes_max);
  const auto& leaves = std::get<AskLeaves>(ask);
  const std::vector<LeafSum> sums =
      SumsOfSpans(leaves.leaves, leaves.prints.size());
  return CompareSums({sums.begin(), sums.end()}, salt, leaves.prints,
                     leaves.print_bytes);
}

absl::StatusOr<RangePart> PartitionRows::AnswerRows(const AskRows& ask,
                                                    uint64_t salt,
                                                    size_t bytes_max) {
  RangePart part;
  std::vector<std::pair<uint64_t, uint32_t>> theirs;  // print, place
  for (uint32_t i = 0; i < ask.prints.size(); ++i) {
    theirs.emplace_back(ask.prints[i], i);
  }
  std::sort(theirs.begin(), theirs.end());
  std::vector<bool> same(ask.prints.size());
  LeafSum equal;
  size_t bytes = 0;
  std::vector<size_t> of_large_objects;
  DOVETAIL_RETURN_IF_ERROR(
      ForEachExcerptIn(rows_, ask.range, [&](FoundLeaf&& found) {
        const uint64_t print =
            ShortPrint(PrintOfRow(found.object, found.path, found.leaf, salt),
                       ask.print_bytes);
        auto it = std::lower_bound(theirs.begin(), theirs.end(),
                                   std::pair(print, uint32_t{0}));
        // Several of theirs may have it; each is met once.
        while (it != theirs.end() && it->first == print && same[it->second]) {
          ++it;
        }
        if (it != theirs.end() && it->first == print) {
          same[it->second] = true;
          equal.Merge(SumOfRow(found));
        } else if (bytes > 0 && (bytes > bytes_max ||
                                 DOVETAIL_BUGGIFY("ranges: a small answer"))) {
          DOVETAIL_MARK("ranges: more rows than one message holds");
          part.rest = std::move(found.key);
          return false;
        } else {
          RangeRow row{std::move(found.object), std::move(found.path),
                       std::move(found.leaf), found.written};
          if (!found.in_header) of_large_objects.push_back(part.rows.size());
          bytes += BytesOf(row);
          part.rows.push_back(std::move(row));
        }
        return true;
      }));
  for (const size_t i : of_large_objects) {
    DOVETAIL_ASSIGN_OR_RETURN(const ObjectRows::Expiring header,
                              objects_.ExpiryOf(part.rows[i].object));
    part.rows[i].written = header.recorded;
  }
  for (uint32_t i = 0; i < same.size(); ++i) {
    if (!same[i]) part.differ.push_back(i);
  }
  if (ask.print_bytes < kPrintBytesWhole && part.differ.size() < same.size()) {
    part.equal = PrintOfSum(equal, salt);
  }
  return part;
}

}  // namespace dovetail::replica
