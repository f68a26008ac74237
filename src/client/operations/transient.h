// The errors after which a long job repeats a request, instead of giving up.
#ifndef DOVETAIL_SRC_CLIENT_OPERATIONS_TRANSIENT_H_
#define DOVETAIL_SRC_CLIENT_OPERATIONS_TRANSIENT_H_

#include "absl/status/status.h"
#include "replica/retry_after.h"

namespace dovetail::internal {

// An outage, a timeout or overload. The request may have taken effect.
inline bool IsTransient(const absl::Status& error) {
  return absl::IsUnavailable(error) || absl::IsDeadlineExceeded(error) ||
         replica::RetryAfterOf(error).has_value();
}

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_OPERATIONS_TRANSIENT_H_
