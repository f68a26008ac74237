#include "crdt/packed_runs.h"

#include <algorithm>

#include "crdt/check.h"

namespace dovetail::crdt {
namespace {

uint8_t WidthOf(uint64_t number) {
  return static_cast<uint8_t>((std::bit_width(number) + 7) / 8);
}

void StoreLowBytes(uint64_t number, size_t bytes, uint8_t*& at) {
  std::memcpy(at, &number, sizeof number);
  at += bytes;
}

}  // namespace

PackedRuns::PackedRuns(absl::Span<const DotRun> runs)
    : size_(static_cast<uint8_t>(runs.size())) {
  DOVETAIL_CHECK(size_ > 0 && size_ == runs.size());
  end_ = {runs.back().actor, runs.back().last()};
  uint64_t firsts = 0;
  uint64_t counts = 0;
  size_t actors = 0;
  for (size_t i = 0; i < runs.size(); ++i) {
    firsts |= std::rotl(runs[i].first - 1, kHighBits);
    counts |= runs[i].count - 1;
    actors += i == 0 || runs[i].actor != runs[i - 1].actor ? 1 : 0;
  }
  actors_ = static_cast<uint8_t>(actors);
  const uint8_t first_bytes = first_bytes_ = WidthOf(firsts);
  const uint8_t count_bytes = count_bytes_ = WidthOf(counts);
  bytes_ = std::make_unique<uint8_t[]>(size_ * RunBytes() + sizeof(uint64_t));
  uint8_t* at = bytes_.get();
  for (const DotRun& run : runs) {
    StoreLowBytes(ActorBits(run.actor), sizeof(ActorId), at);
    StoreLowBytes(std::rotl(run.first - 1, kHighBits), first_bytes, at);
    StoreLowBytes(run.count - 1, count_bytes, at);
  }
}

size_t PackedRuns::CountSame(size_t index, const PackedRuns& other,
                             size_t its_index) const {
  const size_t most = std::min(size() - index, other.size() - its_index);
  size_t same = 0;
  if (first_bytes_ == other.first_bytes_ &&
      count_bytes_ == other.count_bytes_) {
    const uint8_t* const mine = RunAt(index);
    const uint8_t* const theirs = other.RunAt(its_index);
    const size_t bytes = most * RunBytes();
    size_t at = 0;
    while (at < bytes && Load(mine + at, 8) == Load(theirs + at, 8)) at += 8;
    same = std::min(at, bytes) / RunBytes();
  }
  while (same < most && (*this)[index + same] == other[its_index + same])
    ++same;
  return same;
}

}  // namespace dovetail::crdt
