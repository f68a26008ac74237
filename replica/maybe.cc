#include "replica/maybe.h"

#include "absl/strings/cord.h"
#include "absl/strings/string_view.h"
#include "replica/retry_after.h"

namespace dovetail::replica {
namespace {
constexpr absl::string_view kMaybeMark = "dovetail/may-have-taken-effect";
}  // namespace

absl::Status MarkMaybe(absl::Status status) {
  status.SetPayload(kMaybeMark, absl::Cord());
  return status;
}

bool MayHaveTakenEffect(const absl::Status& status) {
  return absl::IsDeadlineExceeded(status) ||
         status.GetPayload(kMaybeMark).has_value();
}

bool IsRefusedWrite(const absl::Status& status) {
  return !MayHaveTakenEffect(status) && !RetryAfterOf(status) &&
         (absl::IsPermissionDenied(status) || absl::IsInvalidArgument(status) ||
          absl::IsResourceExhausted(status));
}

}  // namespace dovetail::replica
