#include "src/web/web_port.h"

#include <algorithm>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "src/http/problem.h"

namespace dovetail::web {
namespace {

constexpr absl::Duration kUpgradeTimeout = absl::Seconds(5);
constexpr size_t kIdleConnectionsMax = 256;

// Credentials are never ambient, so any origin that may connect may also read.
constexpr char kCorsHeaders[] =
    "Vary: Origin\r\n"
    "Access-Control-Expose-Headers: ETag, Retry-After, Dovetail-Session, "
    "Dovetail-Expires-Ms\r\n";
constexpr char kPreflightHeaders[] =
    "Access-Control-Allow-Methods: GET, HEAD, PUT, PATCH, DELETE, POST\r\n"
    "Access-Control-Allow-Headers: Authorization, *\r\n"
    "Access-Control-Max-Age: 7200\r\n";

}  // namespace

WebPort::WebPort(net::EventLoop& loop, net::RpcServer& server,
                 WebPortOptions options)
    : loop_(loop),
      server_(server),
      options_(std::move(options)),
      issuer_(std::make_shared<Issuer>(loop, options_.issuer)),
      log_(loop, [log = options_.issuer.log](
                     absl::string_view line) { log(std::string(line)); }),
      api_(loop, server, {std::bind_front(&Issuer::Verify, issuer_)}) {}

absl::StatusOr<std::unique_ptr<WebPort>> WebPort::Open(net::EventLoop& loop,
                                                       net::RpcServer& server,
                                                       WebPortOptions options) {
  std::unique_ptr<WebPort> port(new WebPort(loop, server, std::move(options)));
  if (const std::string& files = port->options_.certificate; !files.empty()) {
    port->certificate_files_.emplace(
        loop, net::IdentityFiles(files), port->options_.certificate_poll_period,
        std::bind_front(&WebPort::CheckCertificate, port.get()));
    DOVETAIL_ASSIGN_OR_RETURN(port->trust_, net::Trust::OpenForWeb(files));
  }
  net::HttpServerOptions limits = dovetail::http::ServerOptions();
  limits.idle_max = kIdleConnectionsMax;
  limits.connections_max = kIdleConnectionsMax + port->options_.users_max;
  DOVETAIL_ASSIGN_OR_RETURN(
      port->http_,
      net::HttpServer::Open(loop, port->options_.listen, limits,
                            std::bind_front(&WebPort::Handle, port.get()),
                            port->trust_));
  port->issuer_->Start();
  return port;
}

net::Endpoint WebPort::url() const {
  net::Endpoint url = http_->endpoint();
  url.scheme = trust_ == nullptr ? "ws" : "wss";
  return url;
}

void WebPort::Handle(const net::HttpRequest& request,
                     const net::HttpServer::Respond& respond) {
  const bool upgrades =
      absl::EqualsIgnoreCase(request.Header("upgrade"), "websocket");
  if (!upgrades && request.path.starts_with("/v1/"))
    return ServeApi(request, respond);
  if (request.method != "GET") {
    return respond({.status = 405,
                    .body = "the routes of the HTTP API begin with /v1/\n",
                    .headers = "Allow: GET, HEAD\r\n"});
  }
  if (!upgrades) {
    if (request.path != "/ready") {
      return respond(
          {426,
           "this is Dovetail's WebSocket port; a proxy must pass on the "
           "Upgrade and Connection headers, with HTTP/1.1\n"});
    }
    // The reason is on metrics_listen, which is not public.
    const bool is_ready =
        issuer_->CheckReady().ok() && options_.check_ready().ok();
    return respond(is_ready ? net::HttpResponse{200, "ready\n"}
                            : net::HttpResponse{503, "not ready\n"});
  }
  if (const absl::Status may = CheckAccess(request); !may.ok())
    return respond({403, absl::StrCat(may.message(), "\n")});
  if (request.take_channel == nullptr)
    return respond({400, "an upgrade cannot be pipelined\n"});
  Upgrade(request);
}

absl::Status WebPort::CheckAccess(const net::HttpRequest& request) {
  if (trust_ != nullptr && !request.channel.is_tls())
    return absl::PermissionDeniedError("this port needs wss:// or https://");
  // Only browsers send an origin.
  const std::string origin = absl::AsciiStrToLower(request.Header("origin"));
  if (origin.empty() || options_.origins.empty() ||
      std::ranges::count(options_.origins, origin) > 0)
    return absl::OkStatus();
  log_.Say("origin",
           absl::StrCat("refused a request from the origin ",
                        net::Shown(origin), ", which is not in web_origins"));
  return absl::PermissionDeniedError("this origin is not in web_origins");
}

void WebPort::ServeApi(const net::HttpRequest& request,
                       const net::HttpServer::Respond& respond) {
  if (const absl::Status may = CheckAccess(request); !may.ok())
    return respond(dovetail::http::Problem(may));
  net::HttpResponse cors{.status = 204, .body = "", .keep_alive = true};
  if (const std::string origin = request.Header("origin"); !origin.empty()) {
    cors.headers = kCorsHeaders;
    cors.AddHeader("Access-Control-Allow-Origin", origin);
  }
  if (request.method != "OPTIONS")
    return api_.Handle(request, std::move(cors.headers));
  cors.headers += kPreflightHeaders;
  respond(std::move(cors));
}

void WebPort::Upgrade(const net::HttpRequest& request) {
  net::WebSocket::Accept(
      loop_, request.take_channel(), request.headers, kUpgradeTimeout,
      [this,
       alive = std::weak_ptr(alive_)](absl::StatusOr<net::Channel> channel) {
        if (alive.expired()) return;
        if (!channel.ok())
          return log_.Say("upgrade", std::string(channel.status().message()));
        server_.AdmitWebSocket(*std::move(channel),
                               std::bind_front(&Issuer::Verify, issuer_));
      });
}

absl::Status WebPort::ReloadCertificate(net::FileWatch::Files files) {
  using Files = net::FileWatch::Files;
  if (files == Files::kMissing || files == Files::kStalled) {
    return absl::UnavailableError(absl::StrCat(
        "cannot reload ", options_.certificate, ": ",
        files == Files::kMissing ? "a file is missing or inaccessible"
                                 : "its disk does not respond"));
  }
  if (files == Files::kUnchanged && !has_reload_failed_)
    return absl::OkStatus();
  absl::Status reloaded = trust_->Reload();
  has_reload_failed_ = !reloaded.ok();
  return reloaded;
}

void WebPort::CheckCertificate(net::FileWatch::Files files) {
  const absl::Status now = ReloadCertificate(files);
  if (std::exchange(certificate_trouble_, now) != now && !now.ok())
    options_.issuer.warn(absl::StrCat("web_certificate: ", now.message()));
  const bool has_expired = trust_->context()->ends() < absl::Now();
  if (!std::exchange(has_expired_, has_expired) && has_expired) {
    options_.issuer.warn(
        "web_certificate: it has expired, so browsers cannot connect");
  }
}

}  // namespace dovetail::web
