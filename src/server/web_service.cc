#include "src/server/web_service.h"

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

absl::StatusOr<std::unique_ptr<web::WebPort>> OpenWebPort(
    net::EventLoop& loop, net::Node& node, const Config& config) {
  // A restore only hands off data.
  if (!config.web_endpoint || !config.restore.empty()) return nullptr;
  DOVETAIL_ASSIGN_OR_RETURN(
      auto port,
      web::WebPort::Open(
          loop, node.clients(),
          {*config.web_endpoint, config.web_certificate, config.web_origins,
           IssuerOf(config), [&node] { return node.CheckReady(); }}));
  spdlog::info("listening for end users on {}", ToString(port->url()));
  return port;
}

std::optional<net::TokenKeysReport> TokenKeysOf(
    const absl::StatusOr<std::unique_ptr<web::WebPort>>& port) {
  if (!port.ok() || *port == nullptr) return std::nullopt;
  return (*port)->token_keys();
}

}  // namespace dovetail::server
