// Time that never jumps, for deadlines and measurements.
#ifndef DOVETAIL_SRC_CLIENT_CONNECTION_STEADY_CLOCK_H_
#define DOVETAIL_SRC_CLIENT_CONNECTION_STEADY_CLOCK_H_

#include "net/io/steady_now.h"

namespace dovetail::internal {

using net::SteadyNow;

}  // namespace dovetail::internal

#endif  // DOVETAIL_SRC_CLIENT_CONNECTION_STEADY_CLOCK_H_
