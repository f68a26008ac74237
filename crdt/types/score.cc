#include "crdt/types/score.h"

#include <algorithm>
#include <charconv>
#include <cmath>
#include <variant>

#include "absl/numeric/int128.h"
#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"
#include "crdt/text.h"
#include "crdt/types/counter.h"

namespace dovetail::crdt {
namespace {

constexpr int64_t kMillion = 1'000'000;
// Longer than any double that ScoreText prints.
constexpr size_t kScoreBytesMax = 64;
// Up to here every integer is a double.
constexpr int64_t kExactMax = int64_t{1} << 53;

// kAtLeast, kAtMost or 0, taken from the front.
char TakeBound(absl::string_view& text) {
  const char bound = text.empty() ? '\0' : text.front();
  if (bound != kAtLeast && bound != kAtMost) return '\0';
  text.remove_prefix(1);
  return bound;
}

double WrittenScore(const Leaf& leaf) {
  std::optional<double> score;
  std::optional<double> least;
  std::optional<double> most;
  Timestamp latest;
  for (const auto& [dot, payload] : leaf.entries()) {
    const Stamped* const written = StampedIn(payload);
    if (written == nullptr) continue;
    absl::string_view text = written->bytes;
    const char bound = TakeBound(text);
    const double number = ParseScore(text).value_or(0);
    if (bound == kAtLeast && !DOVETAIL_MUTANT("score: a least one is as any")) {
      least = std::max(least.value_or(number), number);
    } else if (bound == kAtMost) {
      most = std::min(most.value_or(number), number);
    } else if (written->stamp >= latest) {  // a tie goes to the greater dot
      latest = written->stamp;
      score = number;
    }
  }
  if (least) score = std::max(score.value_or(*least), *least);
  if (most) score = std::min(score.value_or(*most), *most);
  return score.value_or(0);
}

double UnitsOf(absl::int128 millionths) {
  if (millionths > -kExactMax && millionths < kExactMax) {
    return static_cast<double>(static_cast<int64_t>(millionths)) / kMillion;
  }
  return static_cast<double>(millionths / kMillion) +
         static_cast<double>(millionths % kMillion) / kMillion;
}

}  // namespace

double ScoreOf(const Leaf& leaf) { return ScoreOf(leaf, 0); }

// A sum is -0 only if both parts are, and the second never is.
double ScoreOf(const Leaf& leaf, int64_t millionths) {
  return WrittenScore(leaf) + UnitsOf(SumOf(leaf) + millionths);
}

std::string ScoreText(double score) {
  char text[kScoreBytesMax];
  // Times and ids are scores, and nobody writes them with an exponent.
  const bool whole = std::abs(score) < 1e17 && score == std::floor(score);
  char* const end = text + sizeof(text);
  return {text,
          whole ? std::to_chars(text, end, score, std::chars_format::fixed).ptr
                : std::to_chars(text, end, score).ptr};
}

std::optional<double> ParseScore(absl::string_view text) {
  const char* const end = text.data() + text.size();
  double score = 0;
  if (text.size() > kScoreBytesMax) return std::nullopt;
  const auto [stop, error] = std::from_chars(text.data(), end, score);
  if (error != std::errc() || stop != end || std::isnan(score)) {
    return std::nullopt;
  }
  return score;
}

absl::Status CheckWrittenScore(absl::string_view text) {
  absl::string_view number = text;
  TakeBound(number);
  if (ParseScore(number)) return absl::OkStatus();
  return absl::InvalidArgumentError(
      absl::StrCat("not a score: ", QuoteJson(text.substr(0, kScoreBytesMax)),
                   "; scores are numbers, as in 7, -1.5 or inf"));
}

std::optional<int64_t> MillionthsOf(double amount) {
  if (!(std::abs(amount) <= 1e9)) return std::nullopt;
  const int64_t millionths = std::llround(amount * kMillion);
  if (UnitsOf(millionths) != amount) return std::nullopt;
  return millionths;
}

}  // namespace dovetail::crdt
