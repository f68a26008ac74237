// What the entry points of dovetail.h share.
#ifndef DOVETAIL_SRC_C_ENTRY_H_
#define DOVETAIL_SRC_C_ENTRY_H_

#include <utility>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "src/c/call.h"
#include "src/c/database.h"
#include "src/c/operations.h"
#include "src/c/options.h"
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

// Runs a function of operations.h. `keep` lets operations of several steps
// outlive the handle.
template <class Start, class... Arguments>
dovetail_call* Run(dovetail_db* db, Start start, Arguments... arguments) {
  return With(db, [&](Database& it, const CallPtr& call) {
    return start(it, arguments..., [call, keep = db->target](Outcome outcome) {
      call->Complete(std::move(outcome));
    });
  });
}

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_ENTRY_H_
