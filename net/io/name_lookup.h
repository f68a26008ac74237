// Which addresses does a name have? The system's resolver blocks, for half a
// minute where name servers are silent, and cannot be called off. So each
// lookup has a thread of its own, for which nobody waits: not other lookups,
// and not the end of the loop or of the process. (Asio's resolver has one
// thread for all, and joins it.)
#ifndef DOVETAIL_NET_IO_NAME_LOOKUP_H_
#define DOVETAIL_NET_IO_NAME_LOOKUP_H_

#include <boost/asio/ip/address.hpp>
#include <cstddef>
#include <functional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "net/io/event_loop.h"

namespace dovetail::net {

// Names that one loop looks up at once. Who asks for a name that is being
// looked up waits for that answer, so these are as many names.
inline constexpr size_t kLookupsMax = 64;

// On the loop's thread. `done` runs once, there, and never inside the call; it
// is destroyed unrun if the loop is. At least one address, in the order in
// which they are to be tried.
// Errors: Unavailable (no such name, no answer), ResourceExhausted (more than
// kLookupsMax at once, or the system has no thread left).
using Addresses = std::vector<boost::asio::ip::address>;
void LookUp(EventLoop& loop, const std::string& host,
            std::function<void(const absl::StatusOr<Addresses>&)> done);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_NAME_LOOKUP_H_
