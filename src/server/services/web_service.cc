#include "src/server/services/web_service.h"

#include <spdlog/spdlog.h>

#include <string>

#include "absl/strings/str_cat.h"
#include "crdt/check.h"

namespace dovetail::server {
namespace {

web::IssuerOptions IssuerOf(const Config& config) {
  return {{config.jwt_issuer, config.jwt_audience, config.jwt_audience_claim,
           config.jwt_other_issuers},
          config.jwks,
          absl::StrCat(config.data_dir, "/JWKS"),
          [](const std::string& line) { spdlog::info("{}", line); },
          [](const std::string& line) { spdlog::warn("{}", line); }};
}

}  // namespace

absl::Status CheckWebFiles(const Config& config) {
  if (!config.web_endpoint) return absl::OkStatus();
  if (const absl::Status keys = web::CheckKeySource(IssuerOf(config));
      !keys.ok()) {
    return Wrong(
        "jwks",
        absl::StrCat(config.jwks.empty()
                         ? "is required, because discovery is not possible: "
                         : "",
                     keys.message()));
  }
  if (config.web_certificate.empty()) return absl::OkStatus();
  const absl::Status read =
      net::Trust::OpenForWeb(config.web_certificate).status();
  return read.ok() ? absl::OkStatus()
                   : Wrong("web_certificate", read.message());
}

absl::StatusOr<HttpPorts> OpenHttpPorts(net::EventLoop& loop, net::Node& node,
                                        const Config& config,
                                        const DescriptorShares& shares,
                                        std::shared_ptr<net::Trust> trust) {
  HttpPorts ports;
  if (!config.restore.empty()) return ports;  // it only hands off data
  if (config.web_endpoint) {
    DOVETAIL_ASSIGN_OR_RETURN(
        ports.web, web::WebPort::Open(
                       loop, node.clients(),
                       {.listen = *config.web_endpoint,
                        .certificate = config.web_certificate,
                        .origins = config.web_origins,
                        .issuer = IssuerOf(config),
                        .check_ready = [&node] { return node.CheckReady(); },
                        .users_max = shares.user_connections}));
    spdlog::info("listening for end users on {}", ToString(ports.web->url()));
  }
  if (config.http_endpoint) {
    DOVETAIL_ASSIGN_OR_RETURN(
        ports.http,
        http::HttpPort::Open(
            loop, node.clients(),
            {*config.http_endpoint, config.http_hosts,
             shares.client_connections, std::move(trust), config.local_group}));
    spdlog::info("listening for HTTP clients on {}",
                 ToString(ports.http->server().endpoint()));
  }
  return ports;
}

void HttpPorts::Drain(absl::Duration max,
                      const std::function<void()>& done) const {
  const auto ended = [done, left = std::make_shared<int>(2)] {
    if (--*left == 0) done();
  };
  web ? web->server().Drain(max, ended) : ended();
  http ? http->server().Drain(max, ended) : ended();
}

std::optional<net::TokenKeysReport> HttpPorts::TokenKeys() const {
  if (web == nullptr) return std::nullopt;
  return web->token_keys();
}

}  // namespace dovetail::server
