// The patterns of KEYS and SCAN: * ? [abc] [^a-c] and \ before any of these.
#ifndef DOVETAIL_SRC_REDIS_GLOB_H_
#define DOVETAIL_SRC_REDIS_GLOB_H_

#include <cstddef>
#include <string>

#include "absl/strings/string_view.h"

namespace dovetail::redis {

inline constexpr size_t kPatternBytesMax = 1 << 10;

// Cost: O(pattern × text) at the worst.
bool Matches(absl::string_view pattern, absl::string_view text);
// The same, which adds to `steps` about how many bytes it has compared.
bool Matches(absl::string_view pattern, absl::string_view text, size_t& steps);
// What all that match begin with.
std::string FrontOf(absl::string_view pattern);

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_GLOB_H_
