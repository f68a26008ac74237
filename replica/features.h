// What releases after 0.4.0 add to the protocol between nodes, or to stored
// data.
//
// A node announces the features that it supports in its hello, and enables one
// for the whole cluster, permanently, once all members have announced it. To
// add one, add an enumerator and a row.
#ifndef DOVETAIL_REPLICA_FEATURES_H_
#define DOVETAIL_REPLICA_FEATURES_H_

#include <cstdint>
#include <initializer_list>
#include <string>
#include <vector>

namespace dovetail::replica {

// The values are bit numbers on disk and on the wire: never reuse one. Bits 0
// to 40 are what release 0.4.0 has, and every peer must have.
enum class Feature : uint8_t {
  kProtocol5 = 41,  // all that release 0.5.0 adds (docs/formats.md)
};
inline constexpr uint64_t kRequiredFeatureBits = (uint64_t{1} << 41) - 1;

struct FeatureRow {
  Feature feature;
  const char* name;
};

inline constexpr FeatureRow kFeatureTable[] = {
    {Feature::kProtocol5, "protocol-5"},
};

class FeatureSet {
 public:
  constexpr FeatureSet() = default;
  constexpr FeatureSet(std::initializer_list<Feature> features) {
    for (const Feature feature : features) bits_ |= Bit(feature);
  }

  // What this release supports.
  static constexpr FeatureSet All() {
    FeatureSet all;
    for (const FeatureRow& row : kFeatureTable) all.Add({row.feature});
    return all;
  }
  // Drops the required bits, and those of later releases.
  static constexpr FeatureSet FromBits(uint64_t bits) {
    FeatureSet known = All();
    known.bits_ &= bits;
    return known;
  }

  constexpr void Add(FeatureSet more) { bits_ |= more.bits_; }

  constexpr uint64_t bits() const { return bits_; }
  constexpr bool empty() const { return bits_ == 0; }
  constexpr bool Has(Feature feature) const {
    return (bits_ & Bit(feature)) != 0;
  }
  constexpr FeatureSet Without(FeatureSet others) const {
    others.bits_ = bits_ & ~others.bits_;
    return others;
  }
  // In the order of the table.
  std::vector<std::string> Names() const;

  friend constexpr bool operator==(FeatureSet, FeatureSet) = default;

 private:
  static constexpr uint64_t Bit(Feature feature) {
    return uint64_t{1} << static_cast<int>(feature);
  }

  uint64_t bits_ = 0;
};

// The error message for a node that has not announced `missing`.
std::string UnsupportedBy(const std::string& node, FeatureSet missing);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_FEATURES_H_
