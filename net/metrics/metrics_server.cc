#include "net/metrics/metrics_server.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::net {

absl::StatusOr<std::unique_ptr<MetricsServer>> MetricsServer::Open(
    EventLoop& loop, const Endpoint& endpoint,
    const MetricsServerOptions& options, Collect collect,
    std::shared_ptr<Trust> trust, OtherPaths others) {
  auto server = std::make_unique<MetricsServer>();
  server->collect_ = std::move(collect);
  server->others_ = std::move(others);
  DOVETAIL_ASSIGN_OR_RETURN(
      server->http_,
      HttpServer::Open(loop, endpoint, options,
                       std::bind_front(&MetricsServer::Handle, server.get()),
                       std::move(trust)));
  return server;
}

void MetricsServer::Handle(const HttpRequest& request,
                           HttpServer::Respond respond) {
  if (request.path == "/live") return respond({200, "live\n"});
  const auto probe = [&](const char* state, const absl::Status& status) {
    if (status.ok()) return respond({200, absl::StrCat(state, "\n")});
    respond({503, absl::StrCat("not ", state, ": ", status.message(), "\n")});
  };
  if (request.path == "/ready" && others_.ready)
    return probe("ready", others_.ready());
  if (request.path == "/caught-up" && others_.caught_up)
    return probe("caught up", others_.caught_up());
  if (!request.admitted)
    return respond({403,
                    "this page needs HTTPS with a client certificate; for the "
                    "console, run `dovetail console`\n"});
  if (request.path == "/metrics") {
    return collect_([respond](std::string text) {
      respond(
          {200, std::move(text), "text/plain; version=0.0.4; charset=utf-8"});
    });
  }
  if (others_.console) return others_.console(request, std::move(respond));
  respond({404, "not found\n"});
}

}  // namespace dovetail::net
