// The console on a node's `metrics_listen`. Its queries run with the node's
// identity, after the same authorization as the caller's own requests.
#ifndef DOVETAIL_SRC_SERVER_SERVICES_NODE_CONSOLE_H_
#define DOVETAIL_SRC_SERVER_SERVICES_NODE_CONSOLE_H_

#include <memory>

#include "net/node.h"
#include "src/console/console.h"
#include "src/server/joining/advertise.h"

namespace dovetail::server {

// Null without `metrics_listen`. The references must outlive it.
std::unique_ptr<console::Console> OpenConsole(net::EventLoop& loop,
                                              net::Node& node,
                                              const Config& config,
                                              const Advertised& advertised);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SERVICES_NODE_CONSOLE_H_
