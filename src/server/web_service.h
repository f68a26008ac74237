// The web port of a node, from its settings.
#ifndef DOVETAIL_SRC_SERVER_WEB_SERVICE_H_
#define DOVETAIL_SRC_SERVER_WEB_SERVICE_H_

#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "net/node.h"
#include "src/server/config.h"
#include "src/web/web_port.h"

namespace dovetail::server {

// Reads the certificate and the key file, if there are any. Errors:
// InvalidArgument.
absl::Status CheckWebFiles(const Config& config);

// Null without web_listen. It must be destroyed before the node is stopped.
absl::StatusOr<std::unique_ptr<web::WebPort>> OpenWebPort(net::EventLoop& loop,
                                                          net::Node& node,
                                                          const Config& config);

// For Node::Hooks::token_keys. `port` is a result of OpenWebPort.
std::optional<net::TokenKeysReport> TokenKeysOf(
    const absl::StatusOr<std::unique_ptr<web::WebPort>>& port);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_WEB_SERVICE_H_
