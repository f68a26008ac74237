// The web port and the HTTP port of a node, from its settings.
#ifndef DOVETAIL_SRC_SERVER_SERVICES_WEB_SERVICE_H_
#define DOVETAIL_SRC_SERVER_SERVICES_WEB_SERVICE_H_

#include <functional>
#include <memory>
#include <optional>

#include "absl/status/statusor.h"
#include "net/node.h"
#include "src/http/http_port.h"
#include "src/server/settings/config.h"
#include "src/server/system/process.h"
#include "src/web/web_port.h"

namespace dovetail::server {

// Reads the certificate and the key file, if there are any. Errors:
// InvalidArgument.
absl::Status CheckWebFiles(const Config& config);

// They must be destroyed before the node is stopped.
struct HttpPorts {
  std::unique_ptr<web::WebPort> web;     // null without web_listen
  std::unique_ptr<http::HttpPort> http;  // null without http_listen

  // As HttpServer::Drain, for both.
  void Drain(absl::Duration max, const std::function<void()>& done) const;
  // For Node::Hooks::token_keys.
  std::optional<net::TokenKeysReport> TokenKeys() const;
};

absl::StatusOr<HttpPorts> OpenHttpPorts(net::EventLoop& loop, net::Node& node,
                                        const Config& config,
                                        const DescriptorShares& shares,
                                        std::shared_ptr<net::Trust> trust);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SERVICES_WEB_SERVICE_H_
