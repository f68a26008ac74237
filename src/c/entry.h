// What the entry points of dovetail.h share.
#ifndef DOVETAIL_SRC_C_ENTRY_H_
#define DOVETAIL_SRC_C_ENTRY_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/c/call.h"
#include "src/c/resource.h"
#include "src/edge/c/conversions.h"

namespace dovetail::c_interface {

// `start` gets the target of the handle and the call.
template <class T, class Start>
dovetail_call* With(OpaqueHandle<T>* handle, Start start) {
  return StartCall([&](const CallPtr& call) -> absl::Status {
    if (handle == nullptr) return Null("the first argument");
    if (handle->fork.inherited())
      return absl::FailedPreconditionError(kInheritedMessage);
    return start(*handle->target, call);
  });
}

absl::Duration TimeoutOf(uint64_t ms);
// `given` may be null.
absl::StatusOr<WriteOptions> WriteOptionsOf(const dovetail_options* given);
absl::StatusOr<ReadOptions> ReadOptionsOf(const dovetail_options* given);

Outcome WriteOutcome(absl::StatusOr<Written> written);

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_ENTRY_H_
