// The listener `http_listen`: the HTTP API with the identities and rules of the
// client port. It is for programs, and keeps web pages out.
#ifndef DOVETAIL_SRC_HTTP_HTTP_PORT_H_
#define DOVETAIL_SRC_HTTP_HTTP_PORT_H_

#include <cstddef>
#include <memory>
#include <string>
#include <vector>

#include "absl/status/statusor.h"
#include "net/io/http_server.h"
#include "src/http/api.h"

namespace dovetail::http {

struct HttpPortOptions {
  net::Endpoint listen;
  // For plaintext requests, beside those that nobody can register.
  std::vector<std::string> host_names;
  size_t connections_max = 0;
  std::shared_ptr<net::Trust> trust;  // null: all connections are plain
  std::string local_group = {};       // as in net::EntranceOptions
};

// On the thread of its loop.
class HttpPort {
 public:
  // The references must outlive it. Errors: of Listener::Open.
  static absl::StatusOr<std::unique_ptr<HttpPort>> Open(
      net::EventLoop& loop, net::RpcServer& node, HttpPortOptions options);

  net::HttpServer& server() { return *server_; }

 private:
  HttpPort(net::EventLoop& loop, net::RpcServer& node, HttpPortOptions options);

  absl::Status CheckChannel(net::Channel& channel) const;
  absl::Status CheckIsNoPage(const net::HttpRequest& request) const;

  const HttpPortOptions options_;
  Api api_;
  std::unique_ptr<net::HttpServer> server_;
};

}  // namespace dovetail::http

#endif  // DOVETAIL_SRC_HTTP_HTTP_PORT_H_
