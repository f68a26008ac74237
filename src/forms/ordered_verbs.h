// The verbs of sorted sets and lists, as operations on their fields.
#ifndef DOVETAIL_SRC_FORMS_ORDERED_VERBS_H_
#define DOVETAIL_SRC_FORMS_ORDERED_VERBS_H_

#include <string>

#include "absl/status/statusor.h"
#include "absl/strings/string_view.h"
#include "absl/types/span.h"
#include "src/forms/operation.h"

namespace dovetail::forms {

// Whether it is about one member or item of what has that type.
bool IsVerbOfMember(Type type, absl::string_view verb);

// Both require that. Errors: InvalidArgument, which says how the verb is used.
absl::StatusOr<Arguments> ArgumentsOfMember(
    Type type, absl::string_view verb, absl::Span<const std::string> words);
absl::StatusOr<Mutation> MutationOfMember(const ObjectId& object,
                                          absl::string_view verb,
                                          const Arguments& arguments);

}  // namespace dovetail::forms

#endif  // DOVETAIL_SRC_FORMS_ORDERED_VERBS_H_
