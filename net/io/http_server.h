// A small HTTP/1.1 server, on the event loop.
//
// Boost.Beast parses the requests. The handler may respond later, so it never
// holds up the loop. A connection has one request at a time. Connections, sizes
// and buffered bytes are bounded, and slow clients are cut off.
#ifndef DOVETAIL_NET_IO_HTTP_SERVER_H_
#define DOVETAIL_NET_IO_HTTP_SERVER_H_

#include <functional>
#include <memory>

#include "absl/status/statusor.h"
#include "absl/time/time.h"
#include "net/io/endpoint.h"
#include "net/io/event_loop.h"
#include "net/io/http_message.h"
#include "net/tls/tls_context.h"

namespace dovetail::net {

class HttpServer {
 public:
  using Respond = HttpRespond;
  using Handler = HttpHandler;

  // `loop` must outlive it. Errors: of Listener::Open.
  static absl::StatusOr<std::unique_ptr<HttpServer>> Open(
      EventLoop& loop, const Endpoint& endpoint,
      const HttpServerOptions& options, Handler handler,
      std::shared_ptr<Trust> trust = nullptr);
  // Closes all connections; the handler is not called any more.
  ~HttpServer();
  HttpServer(const HttpServer&) = delete;
  HttpServer& operator=(const HttpServer&) = delete;

  // Takes no more connections or requests, and ends streams. Calls `done` when
  // the requests in progress are answered, or after `max`.
  void Drain(absl::Duration max, std::function<void()> done);

  // Where it listens: port 0 has become a number.
  const Endpoint& endpoint() const;

 private:
  class Impl;
  explicit HttpServer(std::shared_ptr<Impl> impl);
  std::shared_ptr<Impl> impl_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_HTTP_SERVER_H_
