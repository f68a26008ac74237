// What an HttpServer and its handler give each other.
#ifndef DOVETAIL_NET_IO_HTTP_MESSAGE_H_
#define DOVETAIL_NET_IO_HTTP_MESSAGE_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "absl/time/time.h"
#include "net/io/channel.h"

namespace dovetail::net {

struct HttpResponse {
  unsigned status = 200;
  std::string body;
  const char* type = "text/plain; charset=utf-8";
  std::string headers = {};  // whole lines
  bool keep_alive = false;

  // Requires: `value` has no line break.
  void AddHeader(absl::string_view name, absl::string_view value) {
    absl::StrAppend(&headers, name, ": ", value, "\r\n");
  }
};

struct HttpServerOptions {
  // For one more, the connection that has been idle longest is closed, so that
  // idle sockets keep nobody out; if none is idle, the new one is.
  size_t connections_max = 16;
  size_t request_bytes_max = 8 << 10;  // without the body
  // For the headers to arrive. Bodies and responses get a second more for each
  // 16 KiB.
  absl::Duration io_timeout = absl::Seconds(10);
  // For the handler, which then results in a 503: below Prometheus' own
  // patience of 10 s, so that it gets an answer that says why.
  absl::Duration collect_timeout = absl::Seconds(5);

  // If set, the handler gets all methods, and not only GET and HEAD. This makes
  // the response to a request that is malformed or too large. A connection
  // then counts as idle until its handler reads the body.
  HttpResponse (*refusal)(unsigned status, absl::string_view why) = nullptr;
  size_t idle_max = SIZE_MAX;
  // Between requests, and for a stream that is not read. Above the 60 s after
  // which load balancers close an idle connection themselves.
  absl::Duration idle_timeout = absl::Seconds(75);
  // Of all bodies and unsent responses. Beyond it, the connection with most is
  // closed.
  size_t buffered_bytes_max = 256 << 20;
  std::string local_group = {};  // as in EntranceOptions
};

// The current request of a connection. Callbacks never run inside a call, and
// not at all once the connection is closed.
class HttpExchange {
 public:
  virtual ~HttpExchange() = default;

  // A body that is malformed or too large is refused instead, with `headers`.
  virtual void ReadBody(size_t bytes_max, std::string headers,
                        std::function<void(std::string)> done) = 0;
  virtual void Respond(HttpResponse response) = 0;

  // In place of Respond(): a body in pieces, after which the connection ends.
  virtual void BeginStream(HttpResponse head) = 0;
  virtual void Send(absl::string_view bytes, std::function<void()> sent) = 0;
  virtual void EndStream() = 0;

  // It may only have stopped sending, and still read the response.
  virtual bool has_client_left() const = 0;
  virtual Channel& channel() = 0;

  // The handler's. It is released when the connection has ended, and never
  // inside one of the calls above.
  std::shared_ptr<void> state;
};

struct HttpRequest {
  std::string path;                            // still percent-encoded
  std::string query;                           // likewise
  std::map<std::string, std::string> headers;  // by lowercase name
  Channel& channel;  // valid during the handler's call
  // It has an identity, or uses plaintext where that is allowed.
  bool admitted = false;
  // For a protocol upgrade: the handler takes the connection, and does not
  // respond. Null for a pipelined request.
  std::function<Channel()> take_channel = nullptr;
  std::string method = "GET";  // also for HEAD
  // It lives at least as long as its `state`.
  HttpExchange* exchange = nullptr;

  std::string Header(const std::string& name) const {
    const auto found = headers.find(name);
    return found == headers.end() ? "" : found->second;
  }
};

// Call it on the loop's thread. It may be copied and destroyed on any thread.
using HttpRespond = std::function<void(HttpResponse)>;
using HttpHandler = std::function<void(const HttpRequest&, HttpRespond)>;

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_IO_HTTP_MESSAGE_H_
