// The JSON bodies of queries and of requests for changes.
#ifndef DOVETAIL_SRC_HTTP_BODIES_H_
#define DOVETAIL_SRC_HTTP_BODIES_H_

#include <cstdint>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "src/http/call.h"

namespace dovetail::http {

inline constexpr uint32_t kPageDefault = 100;
inline constexpr uint32_t kPageMax = 1000;

// Errors of all: InvalidArgument; ResourceExhausted.
absl::StatusOr<uint32_t> CheckPageSize(int64_t limit);
absl::Status ParseBody(absl::string_view body, QueryCall& call);
absl::Status ParseBody(absl::string_view body, ChangesCall& call);

}  // namespace dovetail::http

#endif  // DOVETAIL_SRC_HTTP_BODIES_H_
