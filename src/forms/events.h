// The events of a watch as lines of JSON (docs/http.md, "Changes"). Each ends
// with a newline.
#ifndef DOVETAIL_SRC_FORMS_EVENTS_H_
#define DOVETAIL_SRC_FORMS_EVENTS_H_

#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/client/types.h"
#include "src/client/watch.h"

namespace dovetail::forms {

// `values` has a read of each object, or is null.
std::string EventLines(const Changes& changes,
                       const std::vector<Result>* values);

// Cursors and sessions as text that is safe in URLs and headers.
std::string OpaqueText(absl::string_view bytes);
// Errors: InvalidArgument, which names it as `what`.
absl::StatusOr<std::string> ParseOpaque(absl::string_view text,
                                        absl::string_view what);

}  // namespace dovetail::forms

#endif  // DOVETAIL_SRC_FORMS_EVENTS_H_
