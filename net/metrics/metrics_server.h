// The paths of `metrics_listen`: /metrics for Prometheus, /live, /ready and
// /caught-up for probes, and the console. Only the probes are open to every
// client.
#ifndef DOVETAIL_NET_METRICS_METRICS_SERVER_H_
#define DOVETAIL_NET_METRICS_METRICS_SERVER_H_

#include <functional>
#include <memory>
#include <string>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "net/io/http_server.h"

namespace dovetail::net {

using MetricsServerOptions = HttpServerOptions;

// Each may be empty; its paths are then not found.
struct OtherPaths {
  std::function<absl::Status()> ready;
  HttpServer::Handler console;
  std::function<absl::Status()> caught_up = nullptr;
};

class MetricsServer {
 public:
  // Calls `done` on the loop's thread, once or never, also inside the call. It
  // may be copied and destroyed on any thread.
  using Collect = std::function<void(std::function<void(std::string text)>)>;

  // `loop` must outlive it. Errors: of Listener::Open.
  static absl::StatusOr<std::unique_ptr<MetricsServer>> Open(
      EventLoop& loop, const Endpoint& endpoint,
      const MetricsServerOptions& options, Collect collect,
      std::shared_ptr<Trust> trust = nullptr, OtherPaths others = {});

  // Where it listens: port 0 has become a number.
  const Endpoint& endpoint() const { return http_->endpoint(); }

 private:
  void Handle(const HttpRequest& request, HttpServer::Respond respond);

  Collect collect_;
  OtherPaths others_;
  std::unique_ptr<HttpServer> http_;
};

}  // namespace dovetail::net

#endif  // DOVETAIL_NET_METRICS_METRICS_SERVER_H_
