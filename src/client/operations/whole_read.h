// Reads a collection of any size by joining its pages.
#ifndef DOVETAIL_SRC_CLIENT_OPERATIONS_WHOLE_READ_H_
#define DOVETAIL_SRC_CLIENT_OPERATIONS_WHOLE_READ_H_

#include <string>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "src/client/handles.h"

namespace dovetail::internal {

// Like Submit(), but map fields may have any size, and without `spec.limit` it
// reads on until nothing is left. The result is not a snapshot. Its token
// covers all pages. `submitter` must live until `done` runs.
void ReadWhole(Submitter& submitter, crdt::ReadSpec spec,
               const CallOptions& options,
               absl::AnyInvocable<void(Result)> done);

// The same, but a result of several pages is read again, up to three times,
// until two agree. `done` is told whether they did.
void ReadConsistently(Submitter& submitter, crdt::ReadSpec spec,
                      const CallOptions& options,
                      absl::AnyInvocable<void(Result, bool)> done);

// Reads the fields with these names, of any type, as one map with a token.
void ReadMembers(Submitter& submitter, const crdt::ReadSpec& map,
                 const std::vector<std::string>& sorted_names,
                 const CallOptions& options,
                 absl::AnyInvocable<void(Result)> done);

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_OPERATIONS_WHOLE_READ_H_
