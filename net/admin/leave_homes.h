// Before a node stops: its homes go to other owners (replica/commands/homes.h).
#ifndef DOVETAIL_NET_ADMIN_LEAVE_HOMES_H_
#define DOVETAIL_NET_ADMIN_LEAVE_HOMES_H_

#include <functional>

#include "absl/time/time.h"
#include "net/host/host.h"
#include "net/io/event_loop.h"

namespace dovetail::net {

// `done` runs once, on the loop's thread: when no commands come here any more,
// or after `max`. `host` must not go while the loop runs.
void LeaveHomes(EventLoop& loop, Host& host, absl::Duration max,
                std::function<void()> done);

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_ADMIN_LEAVE_HOMES_H_
