// A few runs of dots that never change, in about ten bytes each. All take the
// same room, the least that fits the largest, so they can be searched in place.
#ifndef DOVETAIL_CRDT_PACKED_RUNS_H_
#define DOVETAIL_CRDT_PACKED_RUNS_H_

#include <bit>
#include <cstddef>
#include <cstdint>
#include <cstring>
#include <memory>

#include "absl/types/span.h"
#include "crdt/dot.h"

namespace dovetail::crdt {

class PackedRuns {
 public:
  // Requires: 1 to 255 runs, in order.
  explicit PackedRuns(absl::Span<const DotRun> runs);

  size_t size() const { return size_; }
  size_t actor_count() const { return actors_; }
  DotRun operator[](size_t index) const {
    const uint8_t* const at = RunAt(index);
    const uint8_t* const first = at + sizeof(ActorId);
    return {ActorId{Load(at, sizeof(ActorId))},
            std::rotr(Load(first, first_bytes_), kHighBits) + 1,
            Load(first + first_bytes_, count_bytes_) + 1};
  }
  DotRun front() const { return (*this)[0]; }
  // The last dot, without a look at the runs.
  Dot end() const { return end_; }

  // How many runs from `index` on are those of `other` from `its_index` on.
  size_t CountSame(size_t index, const PackedRuns& other,
                   size_t its_index) const;

 private:
  // The number of a last word (last_word.h) is a small one with a high bit set.
  // Turned by so many bits it is small again.
  static constexpr int kHighBits = 3;

  // Numbers are read and written as whole words, for which `bytes_` has room
  // after the last one.
  static uint64_t Load(const uint8_t* at, size_t bytes) {
    static_assert(std::endian::native == std::endian::little);
    uint64_t word = 0;
    std::memcpy(&word, at, sizeof word);
    return bytes == sizeof word ? word
                                : word & ((uint64_t{1} << (8 * bytes)) - 1);
  }
  size_t RunBytes() const {
    return sizeof(ActorId) + first_bytes_ + count_bytes_;
  }
  const uint8_t* RunAt(size_t index) const {
    return bytes_.get() + index * RunBytes();
  }

  std::unique_ptr<uint8_t[]> bytes_;
  Dot end_;
  uint8_t size_ = 0;
  uint8_t actors_ = 0;
  uint8_t first_bytes_ = 0;
  uint8_t count_bytes_ = 0;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_PACKED_RUNS_H_
