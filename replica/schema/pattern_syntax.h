// Translates regular expressions from ECMA-262, which JSON Schema prescribes
// and browsers use, into the syntax of RE2.
#ifndef DOVETAIL_REPLICA_SCHEMA_PATTERN_SYNTAX_H_
#define DOVETAIL_REPLICA_SCHEMA_PATTERN_SYNTAX_H_

#include <cstddef>
#include <limits>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"

namespace dovetail::replica {

// A string matches if it contains a match of `re2`, and has so many code
// points. RE2 would compile the class of ^[\p{L} ]{1,100}$ a hundred times, so
// such a count is taken out.
struct TranslatedPattern {
  std::string re2;
  size_t length_min = 0;
  size_t length_max = std::numeric_limits<size_t>::max();
};

// With the meaning of the flag `u`. Errors: InvalidArgument for what RE2 cannot
// do, or would read differently. It leaves other mistakes to RE2.
absl::StatusOr<TranslatedPattern> TranslatePattern(absl::string_view pattern);

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_SCHEMA_PATTERN_SYNTAX_H_
