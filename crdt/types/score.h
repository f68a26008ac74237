// The score of a member of a sorted set. Its leaf is that of a string
// (string_value.h): texts that were written, and a tally for each writer.
//
//   4 everywhere.   A: remove   ∥  B: add 2.     Everywhere: 2.
//                   A: write 9  ∥  B: add 2.     Everywhere: 11.
//                   A: write >9 ∥  B: write >7.  Everywhere: 9.
//
// A text is a number, such as "1.5" or "-inf". Of concurrent ones the latest
// counts. With ">" before it a text is a least score beside the others, with
// "<" a greatest, whichever came later. To all that is added what no write had
// seen.
//
// Amounts are whole millionths, because sums of doubles depend on their order.
#ifndef DOVETAIL_CRDT_TYPES_SCORE_H_
#define DOVETAIL_CRDT_TYPES_SCORE_H_

#include <cstdint>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "crdt/leaf.h"

namespace dovetail::crdt {

inline constexpr char kAtLeast = '>';
inline constexpr char kAtMost = '<';

// Never NaN or -0. A text that is no number counts as 0.
double ScoreOf(const Leaf& leaf);
// What it will be when `millionths` more are added.
double ScoreOf(const Leaf& leaf, int64_t millionths);

// The shortest text that reads as `score`.
std::string ScoreText(double score);
// nullopt: it is no number, or NaN.
std::optional<double> ParseScore(absl::string_view text);
// Errors: InvalidArgument.
absl::Status CheckWrittenScore(absl::string_view text);

// nullopt: it has more than six decimals, or is beyond ±10^9.
std::optional<int64_t> MillionthsOf(double amount);

}  // namespace dovetail::crdt

#endif  // DOVETAIL_CRDT_TYPES_SCORE_H_
