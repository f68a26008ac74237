#include "replica/schema/schema_patterns.h"

#include <re2/re2.h>

#include <memory>

#include "absl/strings/str_cat.h"

namespace dovetail::replica {

absl::StatusOr<crdt::Pattern> CompileWithRe2(const std::string& pattern) {
  RE2::Options options(RE2::Quiet);
  options.set_never_capture(true);
  const auto compiled = std::make_shared<const RE2>(pattern, options);
  if (!compiled->ok()) {
    return absl::InvalidArgumentError(absl::StrCat(
        "is not a regular expression in RE2's syntax: ", compiled->error()));
  }
  return [compiled](absl::string_view text) {
    return RE2::PartialMatch({text.data(), text.size()}, *compiled);
  };
}

}  // namespace dovetail::replica
