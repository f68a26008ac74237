// A HyperLogLog: 16,384 registers, from which it can be told within about 1%
// how many different elements were added. The union of two is the maximum of
// each register.
//
// Hash and size are those of Redis, so both count the same elements alike.
//
// Sources: Flajolet, Fusy, Gandouet, Meunier, "HyperLogLog", AofA 2007; the
// estimate is algorithm 6 of Ertl, "New cardinality estimation algorithms for
// HyperLogLog sketches", arXiv:1702.01284.
#ifndef DOVETAIL_CRDT_TYPES_SKETCH_H_
#define DOVETAIL_CRDT_TYPES_SKETCH_H_

#include <array>
#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "absl/strings/string_view.h"

namespace dovetail::crdt {

// Its registers are kept in so many parts, each of which is there or not.
inline constexpr size_t kSketchParts = 16;

class Sketch {
 public:
  static size_t PartOf(absl::string_view element);

  // Both: whether a register has grown.
  bool Add(absl::string_view element);
  bool Unite(const Sketch& other);
  // It is there from now on, if only with zeros.
  void Begin(size_t part);

  bool Has(size_t part) const { return !parts_[part].empty(); }
  bool empty() const;
  // Those of its parts in which `other` lacks something.
  Sketch Beyond(const Sketch& other) const;
  // Saturates at the end of int64, which only made-up registers reach.
  int64_t Count() const;

  // Grammar: docs/formats.md, "sketch". At most 13 KiB.
  std::string Encode() const;
  // A sketch of that part alone.
  std::string EncodePart(size_t part) const;
  // nullopt: it is not what Encode gives.
  static std::optional<Sketch> Decode(absl::string_view bytes);

  friend bool operator==(const Sketch&, const Sketch&) = default;

 private:
  std::array<std::vector<uint8_t>, kSketchParts> parts_;
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_TYPES_SKETCH_H_
