// Cap'n Proto 0.9 relies on reversed comparisons that newer compilers no longer
// generate (C++ paper P2468R2). The build includes this before its headers.
#ifndef DOVETAIL_NET_WIRE_KJ_COMPAT_H_
#define DOVETAIL_NET_WIRE_KJ_COMPAT_H_

#include <concepts>

namespace kj {

class StringPtr;

bool operator==(const char* a, const std::same_as<StringPtr> auto& b) {
  return b.operator==(a);
}
bool operator!=(const char* a, const std::same_as<StringPtr> auto& b) {
  return b.operator!=(a);
}

}  // namespace kj

#endif  // DOVETAIL_NET_WIRE_KJ_COMPAT_H_
