// The port of browsers and other end users (docs/web.md). It answers /ready,
// passes WebSockets to the RPC server, where they must log in, and serves the
// HTTP API to those with a token.
#ifndef DOVETAIL_SRC_WEB_WEB_PORT_H_
#define DOVETAIL_SRC_WEB_WEB_PORT_H_

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "net/io/file_watch.h"
#include "net/io/http_server.h"
#include "net/io/repeated_log.h"
#include "net/rpc/rpc_server.h"
#include "src/http/api.h"
#include "src/web/issuer.h"

namespace dovetail::web {

// Connections that are in their TLS or HTTP handshake, or are about to be
// refused.
inline constexpr size_t kWebHandshakesMax = 600;

struct WebPortOptions {
  net::Endpoint listen;
  std::string certificate;  // as for Trust::OpenForWeb; empty: plaintext
  std::vector<std::string> origins;  // empty: any
  IssuerOptions issuer;
  std::function<absl::Status()> check_ready;
  absl::Duration certificate_poll_period = absl::Seconds(10);
  size_t users_max = net::UserOptions().connections_max;
};

// On the thread of its loop. Destroying it stops accepting connections.
class WebPort {
 public:
  // The references must outlive it. Errors: of Listener::Open and
  // Trust::OpenForWeb.
  static absl::StatusOr<std::unique_ptr<WebPort>> Open(net::EventLoop& loop,
                                                       net::RpcServer& server,
                                                       WebPortOptions options);

  net::HttpServer& server() { return *http_; }
  // ws:// or wss://, with the actual port.
  net::Endpoint url() const;
  net::TokenKeysReport token_keys() const { return issuer_->Health(); }

 private:
  WebPort(net::EventLoop& loop, net::RpcServer& server, WebPortOptions options);

  void Handle(const net::HttpRequest& request,
              const net::HttpServer::Respond& respond);
  absl::Status CheckAccess(const net::HttpRequest& request);
  void ServeApi(const net::HttpRequest& request,
                const net::HttpServer::Respond& respond);
  void Upgrade(const net::HttpRequest& request);
  absl::Status ReloadCertificate(net::FileWatch::Files files);
  void CheckCertificate(net::FileWatch::Files files);

  net::EventLoop& loop_;
  net::RpcServer& server_;
  const WebPortOptions options_;
  const std::shared_ptr<Issuer> issuer_;
  net::RepeatedLog log_;
  std::shared_ptr<net::Trust> trust_;  // null: plaintext
  std::optional<net::FileWatch> certificate_files_;
  absl::Status certificate_trouble_;
  bool has_reload_failed_ = false;
  bool has_expired_ = false;
  dovetail::http::Api api_;
  std::unique_ptr<net::HttpServer> http_;
  const std::shared_ptr<char> alive_ = std::make_shared<char>();
};

}  // namespace dovetail::web

#endif  // DOVETAIL_SRC_WEB_WEB_PORT_H_
