// The data operations of dovetail.h, without its threads, so that the
// WebAssembly module shares them. Each checks and copies its arguments, and
// either returns an error or calls `done` once, possibly before it returns.
#ifndef DOVETAIL_SRC_C_OPERATIONS_H_
#define DOVETAIL_SRC_C_OPERATIONS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>

#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "src/c/outcome.h"
#include "src/client/handles.h"

namespace dovetail::c_interface {

using OnOutcome = absl::AnyInvocable<void(Outcome)>;

absl::Status StartWrite(internal::Submitter& it,
                        const dovetail_mutation* mutations, size_t count,
                        const dovetail_options* given, OnOutcome done);
// With an `element`, as dovetail_contains().
absl::Status StartRead(internal::Submitter& it, const dovetail_place* place,
                       const dovetail_page* page, const dovetail_bytes* element,
                       const dovetail_options* given, OnOutcome done);
absl::Status StartListInsert(internal::Submitter& it,
                             const dovetail_place* list, dovetail_bytes after,
                             int64_t index, dovetail_bytes value,
                             const dovetail_options* given, OnOutcome done);
enum class IfUnreadable : uint8_t { kFail, kName };
absl::Status StartScan(internal::Submitter& it, const dovetail_key_range* keys,
                       const dovetail_page* page, IfUnreadable if_unreadable,
                       const dovetail_options* given, OnOutcome done);
absl::Status StartFind(internal::Submitter& it, const dovetail_query* asked,
                       const dovetail_query_options* more,
                       const dovetail_options* given,
                       std::function<bool()> is_cancelled, OnOutcome done);
absl::Status StartIndexCall(internal::Submitter& it,
                            replica::IndexChange change,
                            const dovetail_index* index, OnOutcome done);
absl::Status StartJsonRead(internal::Submitter& it, const dovetail_place* place,
                           const dovetail_options* given, OnOutcome done);
absl::Status StartJsonConflicts(internal::Submitter& it,
                                const dovetail_place* place,
                                const dovetail_options* given, OnOutcome done);
absl::Status StartJsonSave(internal::Submitter& it, dovetail_bytes bytes,
                           const dovetail_json* edited,
                           const dovetail_options* given, OnOutcome done);
absl::Status StartJsonPrepare(internal::Submitter& it, dovetail_bytes bytes,
                              const dovetail_json* edited, OnOutcome done);

absl::Status CopyQuery(const dovetail_query* given,
                       const dovetail_query_options* more, std::string& bucket,
                       DocumentQuery& query);

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_OPERATIONS_H_
