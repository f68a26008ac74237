// Errors as problem details (RFC 9457).
#ifndef DOVETAIL_SRC_HTTP_PROBLEM_H_
#define DOVETAIL_SRC_HTTP_PROBLEM_H_

#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "net/io/http_message.h"
#include "src/forms/json.h"

namespace dovetail::http {

// For an error that HTTP has a status code of its own for. `header` is a whole
// line, or empty.
absl::Status WithHttpStatus(unsigned code, absl::Status error,
                            absl::string_view header = "");

// Only a kMutation can have an unknown outcome.
net::HttpResponse Problem(const absl::Status& error,
                          forms::OperationKind kind = {});
// For HttpServerOptions::refusal.
net::HttpResponse Refusal(unsigned code, absl::string_view why);

}  // namespace dovetail::http

#endif  // DOVETAIL_SRC_HTTP_PROBLEM_H_
