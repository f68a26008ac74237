// Limits the operations that a client has accepted and not answered.
#ifndef DOVETAIL_SRC_CLIENT_DISPATCH_IN_FLIGHT_H_
#define DOVETAIL_SRC_CLIENT_DISPATCH_IN_FLIGHT_H_

#include <atomic>
#include <cstddef>

#include "absl/status/status.h"
#include "src/client/client.h"
#include "src/client/dispatch/packing.h"

namespace dovetail::internal {

// Safe for use from any thread.
class InFlight {
 public:
  explicit InFlight(const ClientOptions& options)
      : operations_max_(options.operations_in_flight_max),
        bytes_max_(options.bytes_in_flight_max) {}

  // Errors: ResourceExhausted, also if it would never fit a frame.
  absl::Status Reserve(const Weight& weight);
  void Release(const Weight& weight) {
    operations_ -= weight.operations;
    bytes_ -= weight.bytes;
  }

 private:
  const size_t operations_max_;
  const size_t bytes_max_;
  std::atomic<size_t> operations_ = 0;
  std::atomic<size_t> bytes_ = 0;
};

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_DISPATCH_IN_FLIGHT_H_
