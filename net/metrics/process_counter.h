// A counter of the process around a node, for its metrics.
#ifndef DOVETAIL_NET_METRICS_PROCESS_COUNTER_H_
#define DOVETAIL_NET_METRICS_PROCESS_COUNTER_H_

#include <cstdint>

namespace dovetail::net {

// The strings are literals.
struct ProcessCounter {
  const char* name = "";
  const char* help = "";
  uint64_t value = 0;
  const char* kind = nullptr;  // a label, unless it is null
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_METRICS_PROCESS_COUNTER_H_
