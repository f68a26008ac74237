// Asks for memory that is not in this core's cache, a little before it is read.
#ifndef DOVETAIL_NET_HOST_PREFETCH_H_
#define DOVETAIL_NET_HOST_PREFETCH_H_

#include <algorithm>
#include <cstddef>

namespace dovetail::net {

// Only the beginning of what is long: the processor finds the rest by itself.
inline void Prefetch(const void* begin, size_t bytes) {
  constexpr size_t kLineBytes = 64;
  if (bytes == 0) return;
  const char* const first = static_cast<const char*>(begin);
  const size_t last = std::min(bytes, 8 * kLineBytes) - 1;
  for (size_t i = 0; i < last; i += kLineBytes) __builtin_prefetch(first + i);
  __builtin_prefetch(first + last);
  // Or GCC 12 finds that the function has no effect, and drops its calls.
  asm volatile("");
}

// Of a string or a vector.
template <class Items>
void PrefetchItems(const Items& items) {
  Prefetch(items.data(), items.size() * sizeof(*items.data()));
}

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_HOST_PREFETCH_H_
