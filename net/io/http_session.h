// One connection of an HttpServer: reads its requests one after the other, and
// writes their responses.
#ifndef DOVETAIL_NET_IO_HTTP_SESSION_H_
#define DOVETAIL_NET_IO_HTTP_SESSION_H_

#include <cstddef>
#include <list>
#include <memory>

#include "absl/time/time.h"
#include "net/io/event_loop.h"
#include "net/io/http_message.h"
#include "net/tls/tls_context.h"

namespace dovetail::net {

class HttpSession;

// What the connections of a server share.
struct HttpSessions {
  using List = std::list<std::shared_ptr<HttpSession>>;

  EventLoop& loop;
  const HttpServerOptions options;
  HttpHandler handler;
  std::shared_ptr<Trust> trust = nullptr;
  List idle = {};  // the longest idle first
  List busy = {};
  List closed = {};  // whose handlers' state is about to be released
  size_t buffered_bytes = 0;
  bool drains = false;

  // Formatted once a second.
  const std::string& DateHeader();
  int64_t date_second = 0;
  std::string date_header = {};
};

class HttpSession : public HttpExchange {
 public:
  // Adds it to `all`, which owns it.
  static void Start(const std::shared_ptr<HttpSessions>& all, Channel channel);

  virtual void Close() = 0;
  virtual void CheckDeadline(absl::Duration now) = 0;
  // Closes it, unless the client is owed a response.
  virtual void Drain() = 0;
  virtual size_t buffered_bytes() const = 0;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_HTTP_SESSION_H_
