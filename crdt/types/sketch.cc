#include "crdt/types/sketch.h"

#include <algorithm>
#include <bit>
#include <cmath>
#include <functional>
#include <limits>
#include <numbers>

#include "crdt/codec.h"

namespace dovetail::crdt {
namespace {

using Registers = std::vector<uint8_t>;

constexpr int kIndexBits = 14;
constexpr size_t kRegisters = size_t{1} << kIndexBits;
constexpr size_t kPartRegisters = kRegisters / kSketchParts;
// One more than the bits of a hash that are left.
constexpr int kHllRankMax = 64 - kIndexBits + 1;
constexpr int kRankBits = 6;
constexpr uint32_t kRankMask = (1 << kRankBits) - 1;
// Up to so many that are not 0 a part lists them; that is as long as all.
constexpr size_t kListedMax = kPartRegisters * kRankBits / 16;

// Appleby's MurmurHash64A, with the seed of Redis. Debian's library of that
// name has MurmurHash3 alone.
uint64_t HashOfElement(absl::string_view bytes) {
  constexpr uint64_t kFactor = 0xc6a4a7935bd1e995;
  const auto fold = [](uint64_t bits) { return bits ^ bits >> 47; };
  uint64_t hash = 0xadc83b19 ^ bytes.size() * kFactor;
  while (!bytes.empty()) {
    const size_t size = std::min<size_t>(8, bytes.size());
    uint64_t word = 0;
    for (size_t i = 0; i < size; ++i) {
      word |= uint64_t{static_cast<uint8_t>(bytes[i])} << 8 * i;
    }
    hash ^= size == 8 ? fold(word * kFactor) * kFactor : word;
    hash *= kFactor;
    bytes.remove_prefix(size);
  }
  return fold(fold(hash) * kFactor);
}

// The series that Ertl calls sigma, for the share of registers that are 0, and
// tau, for that of those that are not full. Sums end when they stop changing.
double WeightOfEmpty(double share) {
  double sum = share;
  for (double factor = 1, before = -1; sum != before; factor *= 2) {
    before = sum;
    share *= share;
    sum += share * factor;
  }
  return sum;
}

double WeightOfFull(double share) {
  if (share == 0) return 0;
  double sum = 1 - share;
  for (double factor = 0.5, before = -1; sum != before; factor /= 2) {
    before = sum;
    share = std::sqrt(share);
    sum -= (1 - share) * (1 - share) * factor;
  }
  return sum / 3;
}

size_t CountRaised(const Registers& part) {
  return part.size() - static_cast<size_t>(std::ranges::count(part, 0));
}

void AppendBits(Writer& out, uint32_t bits, int bytes) {
  while (bytes-- > 0) out.Byte(static_cast<uint8_t>(bits >> 8 * bytes));
}

uint32_t ReadBits(Reader& in, int bytes) {
  uint32_t bits = 0;
  while (bytes-- > 0) bits = bits << 8 | in.Byte();
  return bits;
}

void ReadRegisters(Reader& in, Registers& part) {
  const uint64_t raised = in.Varint();
  if (raised > kListedMax) {
    for (size_t i = 0; i < part.size(); i += 4) {
      uint32_t four = ReadBits(in, 3);
      for (size_t j = 4; j-- > 0; four >>= kRankBits) {
        part[i + j] = static_cast<uint8_t>(four & kRankMask);
      }
    }
  } else {
    for (uint32_t i = 0, least = 0; i < raised; ++i) {
      const uint32_t one = ReadBits(in, 2);
      if (one >> kRankBits < least) in.Fail("registers are out of order");
      part[one >> kRankBits] = static_cast<uint8_t>(one & kRankMask);
      least = (one >> kRankBits) + 1;
    }
  }
  if (CountRaised(part) != raised || std::ranges::max(part) > kHllRankMax) {
    in.Fail("invalid register values");
  }
}

}  // namespace

size_t Sketch::PartOf(absl::string_view element) {
  return HashOfElement(element) % kRegisters / kPartRegisters;
}

void Sketch::Begin(size_t part) { parts_[part].resize(kPartRegisters); }

bool Sketch::empty() const {
  return std::ranges::all_of(parts_, &Registers::empty);
}

bool Sketch::Add(absl::string_view element) {
  const uint64_t hash = HashOfElement(element);
  const size_t index = hash % kRegisters;
  const auto rank = static_cast<uint8_t>(
      std::min(std::countr_zero(hash >> kIndexBits) + 1, kHllRankMax));
  Begin(index / kPartRegisters);
  uint8_t& held = parts_[index / kPartRegisters][index % kPartRegisters];
  if (held >= rank) return false;
  held = rank;
  return true;
}

bool Sketch::Unite(const Sketch& other) {
  bool grown = false;
  for (size_t part = 0; part < kSketchParts; ++part) {
    if (!other.Has(part)) continue;
    Begin(part);
    Registers& mine = parts_[part];
    const Registers& theirs = other.parts_[part];
    for (size_t i = 0; i < kPartRegisters; ++i) {
      grown |= theirs[i] > mine[i];
      mine[i] = std::max(mine[i], theirs[i]);
    }
  }
  return grown;
}

Sketch Sketch::Beyond(const Sketch& other) const {
  Sketch beyond;
  for (size_t part = 0; part < kSketchParts; ++part) {
    if (Has(part) && !std::ranges::equal(parts_[part], other.parts_[part],
                                         std::less_equal())) {
      beyond.parts_[part] = parts_[part];
    }
  }
  return beyond;
}

int64_t Sketch::Count() const {
  std::array<double, kHllRankMax + 1> with_rank{};
  for (const Registers& part : parts_) {
    if (part.empty()) with_rank[0] += kPartRegisters;
    for (const uint8_t rank : part) ++with_rank[rank];
  }
  constexpr double kAll = kRegisters;
  if (with_rank[0] == kAll) return 0;
  double weight = kAll * WeightOfFull(1 - with_rank[kHllRankMax] / kAll);
  for (size_t rank = kHllRankMax - 1; rank > 0; --rank) {
    weight = (weight + with_rank[rank]) / 2;
  }
  weight += kAll * WeightOfEmpty(with_rank[0] / kAll);
  constexpr double kScale = 0.5 / std::numbers::ln2 * kAll * kAll;
  if (weight <= kScale / 0x1p62) return std::numeric_limits<int64_t>::max();
  return std::llround(kScale / weight);
}

std::string Sketch::EncodePart(size_t part) const {
  std::string bytes;
  if (!Has(part)) return bytes;
  const Registers& registers = parts_[part];
  const size_t raised = CountRaised(registers);
  Writer out(&bytes);
  out.Byte(static_cast<uint8_t>(part));
  out.Varint(raised);
  uint32_t four = 0;
  for (uint32_t i = 0; i < kPartRegisters; ++i) {
    four = four << kRankBits | registers[i];
    if (raised > kListedMax) {
      if (i % 4 == 3) AppendBits(out, four, 3);
    } else if (registers[i] > 0) {
      AppendBits(out, i << kRankBits | registers[i], 2);
    }
  }
  return bytes;
}

std::string Sketch::Encode() const {
  std::string bytes;
  for (size_t part = 0; part < kSketchParts; ++part) bytes += EncodePart(part);
  return bytes;
}

std::optional<Sketch> Sketch::Decode(absl::string_view bytes) {
  Sketch sketch;
  Reader in(bytes);
  for (size_t least = 0; in.ok() && in.remaining() > 0;) {
    const size_t part = in.Byte();
    if (part < least || part >= kSketchParts) return std::nullopt;
    sketch.Begin(part);
    ReadRegisters(in, sketch.parts_[part]);
    least = part + 1;
  }
  if (!in.ok()) return std::nullopt;
  return sketch;
}

}  // namespace dovetail::crdt
