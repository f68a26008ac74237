#include "replica/schema/schema_patterns.h"

#include <re2/re2.h>

#include <algorithm>
#include <memory>
#include <optional>

#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "crdt/check.h"
#include "crdt/json/schema.h"
#include "replica/schema/pattern_syntax.h"

namespace dovetail::replica {
namespace {

// Without `instructions_max`, RE2's own limit applies.
absl::StatusOr<std::shared_ptr<const RE2>> CompileRe2(
    const std::string& pattern, std::optional<int> instructions_max = {}) {
  RE2::Options options(RE2::Quiet);
  options.set_never_capture(true);
  // RE2 gives two thirds to the program, and stops compiling there.
  constexpr int64_t kBytesPerInstruction = 12;
  constexpr int64_t kProgramBytes = 4096;
  if (instructions_max)
    options.set_max_mem(kProgramBytes +
                        kBytesPerInstruction * *instructions_max);
  auto compiled = std::make_shared<const RE2>(pattern, options);
  if (compiled->ok()) return compiled;
  if (compiled->error_code() == RE2::ErrorPatternTooLarge ||
      compiled->error_code() == RE2::ErrorRepeatSize)
    return absl::ResourceExhaustedError(
        absl::StrCat("is too large: ", compiled->error()));
  return absl::InvalidArgumentError(
      absl::StrCat("is not a valid regular expression: ", compiled->error()));
}

// Checks the patterns of one new schema.
class PatternBudget {
 public:
  absl::Status Charge(const std::string& pattern) {
    DOVETAIL_ASSIGN_OR_RETURN(const TranslatedPattern translated,
                              TranslatePattern(pattern));
    // Parsing a Unicode property takes about as long, whatever remains of it.
    constexpr int kInstructionsPerProperty = 100;
    for (size_t at = 0;
         (at = translated.re2.find('\\', at)) != std::string::npos; at += 2) {
      if (absl::StrContains("pP", translated.re2[at + 1]))
        left_ -= kInstructionsPerProperty;
    }
    if (left_ > 0) {
      const auto compiled = CompileRe2(translated.re2, left_);
      if (compiled.ok()) left_ -= (*compiled)->ProgramSize();
      if (!absl::IsResourceExhausted(compiled.status()))
        return compiled.status();
      left_ /= 2;  // so that many such failures are quick too
    }
    return absl::ResourceExhaustedError(absl::StrCat(
        "is too large: a count can be at most 1000, and the patterns of a "
        "schema "
        "can have ",
        kSchemaInstructionsMax,
        " instructions together (kSchemaInstructionsMax). Use + or * with "
        "minLength and maxLength instead of a counted repetition"));
  }

 private:
  int left_ = kSchemaInstructionsMax;
};

}  // namespace

absl::StatusOr<crdt::Pattern> CompileWithRe2(const std::string& pattern) {
  const TranslatedPattern translated =
      TranslatePattern(pattern).value_or(TranslatedPattern{pattern});
  auto compiled = CompileRe2(translated.re2);
  // Its translation may be larger.
  if (!compiled.ok() && translated.re2 != pattern)
    compiled = CompileRe2(pattern);
  DOVETAIL_RETURN_IF_ERROR(compiled.status());
  return [re2 = *compiled, least = translated.length_min,
          most = translated.length_max](absl::string_view text) {
    const auto length = static_cast<size_t>(std::ranges::count_if(
        text, [](char byte) { return (byte & 0xc0) != 0x80; }));
    return length >= least && length <= most &&
           RE2::PartialMatch({text.data(), text.size()}, *re2);
  };
}

absl::Status CheckNewSchema(absl::string_view text, bool has_older_nodes) {
  PatternBudget budget;
  int untranslated_left = kSchemaInstructionsMax;
  const auto check =
      [&](const std::string& pattern) -> absl::StatusOr<crdt::Pattern> {
    DOVETAIL_RETURN_IF_ERROR(budget.Charge(pattern));
    if (!has_older_nodes) return crdt::Pattern();
    // They would stop checking edits if they could not compile it.
    const auto as_is = CompileRe2(pattern, std::max(untranslated_left, 0));
    if (!as_is.ok() || absl::StrContains(pattern, "(?<")) {
      return absl::FailedPreconditionError(
          "cannot be checked by release 0.4.0; upgrade all nodes first");
    }
    untranslated_left -= (*as_is)->ProgramSize();
    return crdt::Pattern();
  };
  return crdt::JsonSchema::Parse(text, check).status();
}

}  // namespace dovetail::replica
