// The web console, as served by a node or by `dovetail console`. It is
// read-only.
//
// Requests are checked on the event loop. Queries then run on worker threads,
// which start with the first one.
#ifndef DOVETAIL_SRC_CONSOLE_CONSOLE_H_
#define DOVETAIL_SRC_CONSOLE_CONSOLE_H_

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "net/io/http_server.h"
#include "src/console/query_runner.h"

namespace dovetail::console {

// A cursor can be a whole set element, in hexadecimal.
inline constexpr size_t kRequestBytesMax = 256 << 10;

class Console {
 public:
  struct Options {
    std::vector<std::string> nodes;
    std::optional<std::string> identity;  // as in ClientOptions
    // Accepted in the Host header besides IP addresses and localhost. Any other
    // name could belong to a site that points it at this server (DNS
    // rebinding).
    std::vector<std::string> host_names;
    // Queries run with `identity`, so this decides who may make them.
    std::function<absl::Status(const net::HttpRequest&, Query&)> authorize;
  };

  // `loop` must outlive it.
  Console(net::EventLoop& loop, Options options);
  // Waits for running queries, which time out after a few seconds.
  ~Console();

  void Handle(const net::HttpRequest& request,
              net::HttpServer::Respond respond);
  // Errors: PermissionDenied, if another site may have made the request.
  absl::Status CheckSite(const net::HttpRequest& request) const;

 private:
  struct Workers;

  net::EventLoop& loop_;
  const Options options_;
  QueryRunner runner_;
  std::unique_ptr<Workers> workers_;
};

net::HttpResponse ErrorResponse(const absl::Status& error);

}  // namespace dovetail::console

#endif  // DOVETAIL_SRC_CONSOLE_CONSOLE_H_
