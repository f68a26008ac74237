// The exact sum of JSON numbers, so that prices add up to the cent, and a
// number that is subtracted again leaves no trace.
#ifndef DOVETAIL_CRDT_JSON_DECIMAL_SUM_H_
#define DOVETAIL_CRDT_JSON_DECIMAL_SUM_H_

#include <array>
#include <cstdint>
#include <string>

#include "absl/strings/string_view.h"

namespace dovetail::crdt {

// Ignores the digits that are far below the least double.
class DecimalSum {
 public:
  // Requires: a JSON number, or a result of ToText().
  void Add(absl::string_view number, int factor = 1);
  // A JSON number without an exponent.
  std::string ToText() const;

 private:
  static constexpr int64_t kDigitsPerLimb = 9;
  static constexpr int64_t kLimbsPerSide = 40;  // of the decimal point

  // The least significant first. Carries wait for ToText().
  std::array<int64_t, 2 * kLimbsPerSide> limbs_ = {};
};

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_JSON_DECIMAL_SUM_H_
