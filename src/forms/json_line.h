// A line of input as JSON. It is read more strictly than the library would: a
// member that is there twice is refused, where the library keeps the last and
// drops the others without a word. What is no JSON is explained: at which
// column, and what it looks like (another encoding, a table, half an object).
#ifndef DOVETAIL_SRC_FORMS_JSON_LINE_H_
#define DOVETAIL_SRC_FORMS_JSON_LINE_H_

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "crdt/limits.h"
#include "src/forms/json_tree.h"

namespace dovetail::forms {

// A batch holds operations, these lists of values, and a value may be an object
// of one member.
inline constexpr size_t kJsonDepthMax = 8;
// Of one object. An operation has no more than ten; ours are few enough to be
// compared one by one.
inline constexpr size_t kJsonMembersMax = 32;

// Errors: InvalidArgument; ResourceExhausted beyond `values_max`.
absl::StatusOr<Json> ParseJsonLine(absl::string_view line,
                                   size_t values_max = crdt::kJsonValuesMax);

}  // namespace dovetail::forms

#endif  // DOVETAIL_SRC_FORMS_JSON_LINE_H_
