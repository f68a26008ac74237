// Checks and converts the options of dovetail.h.
#ifndef DOVETAIL_SRC_C_OPTIONS_H_
#define DOVETAIL_SRC_C_OPTIONS_H_

#include <cstdint>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "dovetail.h"
#include "src/client/types.h"

namespace dovetail::c_interface {

absl::Duration TimeoutOf(uint64_t ms);
// `given` may be null.
absl::StatusOr<WriteOptions> WriteOptionsOf(const dovetail_options* given);
absl::StatusOr<ReadOptions> ReadOptionsOf(const dovetail_options* given);

}  // namespace dovetail::c_interface

#endif  // DOVETAIL_SRC_C_OPTIONS_H_
