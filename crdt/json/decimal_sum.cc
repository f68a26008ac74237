#include "crdt/json/decimal_sum.h"

#include <algorithm>
#include <cstddef>

#include "absl/strings/str_format.h"
#include "absl/strings/strip.h"
#include "crdt/json/value.h"

namespace dovetail::crdt {
namespace {

constexpr int64_t kPowersOfTen[] = {
    1, 10, 100, 1'000, 10'000, 100'000, 1'000'000, 10'000'000, 100'000'000};
constexpr int64_t kLimbBase = 1'000'000'000;

// Brings each limb into [0, kLimbBase), and returns whether the sum is
// negative.
template <class Limbs>
bool PropagateCarries(Limbs& limbs) {
  int64_t carry = 0;
  for (int64_t& limb : limbs) {
    limb += carry;
    carry = limb / kLimbBase - (limb % kLimbBase < 0 ? 1 : 0);
    limb -= carry * kLimbBase;
  }
  return carry < 0;
}

}  // namespace

void DecimalSum::Add(absl::string_view number, int factor) {
  if (absl::ConsumePrefix(&number, "-")) factor = -factor;
  const auto [digits, exponent] = DecimalPartsOf(number);
  int64_t place =
      kLimbsPerSide * kDigitsPerLimb + exponent + std::ssize(digits);
  for (const char digit : digits) {
    if (--place < 0) break;
    limbs_.at(static_cast<size_t>(place / kDigitsPerLimb)) +=
        kPowersOfTen[place % kDigitsPerLimb] * factor * (digit - '0');
  }
}

std::string DecimalSum::ToText() const {
  auto limbs = limbs_;
  const bool is_negative = PropagateCarries(limbs);
  if (is_negative) {
    std::ranges::transform(limbs_, limbs.begin(),
                           [](int64_t limb) { return -limb; });
    PropagateCarries(limbs);
  }
  size_t end = limbs.size();
  while (end > kLimbsPerSide + 1 && limbs[end - 1] == 0) --end;
  size_t begin = 0;
  while (begin < kLimbsPerSide && limbs[begin] == 0) ++begin;
  std::string text =
      absl::StrFormat("%s%d", is_negative ? "-" : "", limbs[--end]);
  while (end > begin) {
    if (end == kLimbsPerSide) text += '.';
    absl::StrAppendFormat(&text, "%09d", limbs[--end]);
  }
  if (begin < kLimbsPerSide) text.erase(text.find_last_not_of('0') + 1);
  return text;
}

}  // namespace dovetail::crdt
