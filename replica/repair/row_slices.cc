#include "replica/repair/row_slices.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"

namespace dovetail::replica {
namespace {

bool EndsInRow(const RangeAnswer& answer) {
  return !answer.parts.empty() && !answer.parts.back().rows.empty();
}

RangeRow& LastRow(RangeAnswer& answer) {
  return answer.parts.back().rows.back();
}

}  // namespace

bool SlicedAnswer::IsNeeded(const RangeAnswer& answer, size_t slice_bytes) {
  if (!EndsInRow(answer)) return false;
  const crdt::Leaf& leaf = answer.parts.back().rows.back().leaf;
  return leaf.size() > 1 && crdt::EntriesBytesMax(leaf) > slice_bytes;
}

SlicedAnswer::SlicedAnswer(RangeAnswer answer, uint64_t row, size_t slice_bytes)
    : answer_(std::move(answer)),
      leaf_(std::exchange(LastRow(answer_).leaf, {})),
      row_(row) {
  size_t bytes = 0;
  for (size_t i = 0; i < leaf_.size(); ++i) {
    const size_t more = crdt::EntryBytesMax(leaf_.entries()[i].second);
    if (i > 0 && bytes + more > slice_bytes) {
      ends_.push_back(i);
      bytes = 0;
    }
    bytes += more;
  }
  ends_.push_back(leaf_.size());
}

std::optional<RangeAnswer> SlicedAnswer::Slice(const RowSlice& wanted) const {
  const uint32_t number = wanted.number;
  if (wanted.row != row_ || number >= ends_.size()) return std::nullopt;
  const bool last = number + 1 == ends_.size();
  RangeAnswer answer;
  if (last) {
    answer = answer_;
  } else {
    answer.ticket = answer_.ticket;
    answer.context_same = true;
    answer.parts.emplace_back().rows = {answer_.parts.back().rows.back()};
  }
  answer.slice = RowSlice{row_, number, last};
  for (size_t i = number == 0 ? 0 : ends_[number - 1]; i < ends_[number]; ++i) {
    const auto& [dot, payload] = leaf_.entries()[i];
    LastRow(answer).leaf.Append(dot, payload);
  }
  return answer;
}

bool GatheredRow::Awaits(const RangeAnswer& answer) const {
  if (!answer.slice) return !next_ || !answer.status.ok();
  if (!next_) return answer.slice->number == 0;
  return answer.slice->row == next_->row &&
         answer.slice->number == next_->number;
}

absl::Status GatheredRow::Take(RangeAnswer& answer) {
  if (!EndsInRow(answer) || LastRow(answer).leaf.empty()) {
    return absl::InvalidArgumentError("a slice of a row is empty");
  }
  crdt::Leaf& slice = LastRow(answer).leaf;
  const crdt::Dot first = slice.entries().front().first;
  if (!leaf_.empty() && !(leaf_.entries().back().first < first)) {
    return absl::InvalidArgumentError("the slices of a row are out of order");
  }
  bytes_ += crdt::EntriesBytesMax(slice);
  if (bytes_ > kSlicedRowBytesMax) {
    return absl::InvalidArgumentError(absl::StrCat(
        "a row exceeds ", kSlicedRowBytesMax, " bytes (kSlicedRowBytesMax)"));
  }
  if (DOVETAIL_MUTANT("slices: only the last is kept")) leaf_ = {};
  for (const auto& [dot, payload] : slice.entries()) leaf_.Append(dot, payload);
  next_ = RowSlice{answer.slice->row, answer.slice->number + 1};
  if (!answer.slice->last) return absl::OkStatus();
  slice = std::exchange(*this, {}).leaf_;
  // A decoder has held each slice against the row that it named.
  const RangeRow& row = LastRow(answer);
  const crdt::Type type = crdt::LeafTypeOf(row.object.type, row.path.bytes());
  for (const auto& [dot, payload] : slice.entries()) {
    if (crdt::PayloadMatches(type, payload)) continue;
    return absl::InvalidArgumentError("the slices belong to different rows");
  }
  return absl::OkStatus();
}

}  // namespace dovetail::replica
