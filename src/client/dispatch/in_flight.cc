#include "src/client/dispatch/in_flight.h"

#include "absl/strings/str_cat.h"
#include "net/wire/frame.h"

namespace dovetail::internal {

absl::Status InFlight::Reserve(const Weight& weight) {
  // What RPC puts around an operation in its frame, with room to spare.
  constexpr size_t kFrameOverhead = 4 << 10;
  if (weight.bytes + kFrameOverhead > net::kClientFrameBytesMax) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "operation of ", weight.bytes,
        " bytes exceeds client_frame_bytes_max = ", net::kClientFrameBytesMax,
        "; split it"));
  }
  const size_t operations = operations_ += weight.operations;
  const size_t bytes = bytes_ += weight.bytes;
  if (operations <= operations_max_ && bytes <= bytes_max_) {
    return absl::OkStatus();
  }
  Release(weight);
  return absl::ResourceExhaustedError(absl::StrCat(
      "client has ", operations - weight.operations, " operations and ",
      bytes - weight.bytes, " bytes in flight; its limits are ",
      operations_max_, " and ", bytes_max_));
}

}  // namespace dovetail::internal
