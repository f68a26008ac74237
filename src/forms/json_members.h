// Reads the members of a JSON object as typed values.
#ifndef DOVETAIL_SRC_FORMS_JSON_MEMBERS_H_
#define DOVETAIL_SRC_FORMS_JSON_MEMBERS_H_

#include <cstdint>
#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "src/forms/json_tree.h"

namespace dovetail::forms {

// InvalidArgument: "limit" must be 0 or greater.
absl::Status Wrong(absl::string_view member, absl::string_view must_be);

// `json` is the value of that member. Errors: Wrong().
absl::StatusOr<std::string> BytesIn(const Json& json, absl::string_view member);
absl::StatusOr<int64_t> IntegerIn(const Json& json, absl::string_view member);
absl::StatusOr<bool> FlagIn(const Json& json, absl::string_view member);

}  // namespace dovetail::forms

#endif  // DOVETAIL_SRC_FORMS_JSON_MEMBERS_H_
