// The routes of the HTTP API, for a listener that knows who is asking: the HTTP
// port (http_port.h) or the web port.
#ifndef DOVETAIL_SRC_HTTP_API_H_
#define DOVETAIL_SRC_HTTP_API_H_

#include <functional>
#include <string>

#include "absl/status/status.h"
#include "absl/strings/string_view.h"
#include "net/access/user.h"
#include "net/io/event_loop.h"
#include "net/io/http_message.h"
#include "net/rpc/rpc_server.h"

namespace dovetail::http {

// Sessions of many partitions and tokens with many claims are long.
inline constexpr size_t kHeaderBytesMax = 64 << 10;

// The contents of openapi.json.
absl::string_view OpenApiDescription();

// Without the limits of connections.
net::HttpServerOptions ServerOptions();

struct Access {
  // If set, requests need a bearer token. If not, they have the identity of
  // their connection.
  net::VerifyToken verify = nullptr;
  // Why a connection may not go on. It is asked for each request, and every
  // second during a stream.
  std::function<absl::Status(net::Channel&)> check = nullptr;
};

// On the thread of its loop. It must outlive the HttpServer that it handles
// requests for, and the references must outlive it.
class Api {
 public:
  Api(net::EventLoop& loop, net::RpcServer& node, Access access)
      : loop_(loop), node_(node), access_(std::move(access)) {}

  // `headers` are added to the response.
  void Handle(const net::HttpRequest& request, std::string headers = "");

 private:
  class Connection;

  net::EventLoop& loop_;
  net::RpcServer& node_;
  const Access access_;
};

}  // namespace dovetail::http

#endif  // DOVETAIL_SRC_HTTP_API_H_
