// The requests that edges and clients have in common.
#ifndef DOVETAIL_SRC_JS_WASM_DATA_REQUESTS_H_
#define DOVETAIL_SRC_JS_WASM_DATA_REQUESTS_H_

#include <optional>

#include "absl/status/status.h"
#include "src/c/operations.h"
#include "src/js/wasm/arguments.h"

namespace dovetail::js {

// As the functions of src/c/operations.h. Nullopt: it is no such request.
std::optional<absl::Status> StartDataRequest(internal::Submitter& db,
                                             absl::string_view method,
                                             Arguments& in,
                                             c_interface::OnOutcome done);

}  // namespace dovetail::js

#endif  // DOVETAIL_SRC_JS_WASM_DATA_REQUESTS_H_
