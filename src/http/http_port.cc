#include "src/http/http_port.h"

#include <algorithm>
#include <boost/asio/ip/address.hpp>
#include <utility>

#include "absl/strings/ascii.h"
#include "absl/strings/match.h"
#include "absl/strings/str_cat.h"
#include "absl/time/clock.h"
#include "crdt/check.h"
#include "crdt/text.h"
#include "src/http/problem.h"

namespace dovetail::http {
namespace {

// Without the port.
std::string HostNameIn(const std::string& host) {
  auto endpoint = net::ParseEndpoint(host);
  if (!endpoint.ok()) endpoint = net::ParseEndpoint(host + ":0");
  return absl::AsciiStrToLower(endpoint.ok() ? endpoint->host : host);
}

// Nobody can register such a name, and point it at this machine.
bool IsOutsidePublicDns(const std::string& name) {
  if (!absl::StrContains(name, '.') || name.ends_with(".localhost"))
    return true;
  boost::system::error_code is_no_address;
  boost::asio::ip::make_address(name, is_no_address);
  return !is_no_address;
}

}  // namespace

HttpPort::HttpPort(net::EventLoop& loop, net::RpcServer& node,
                   HttpPortOptions options)
    : options_(std::move(options)),
      api_(loop, node,
           {.check = std::bind_front(&HttpPort::CheckChannel, this)}) {}

absl::StatusOr<std::unique_ptr<HttpPort>> HttpPort::Open(
    net::EventLoop& loop, net::RpcServer& node, HttpPortOptions options) {
  std::unique_ptr<HttpPort> port(new HttpPort(loop, node, std::move(options)));
  net::HttpServerOptions limits = ServerOptions();
  limits.local_group = port->options_.local_group;
  limits.connections_max = port->options_.connections_max;
  const auto handle = [&self = *port](const net::HttpRequest& request,
                                      const net::HttpRespond& respond) {
    const absl::Status may = self.CheckIsNoPage(request);
    may.ok() ? self.api_.Handle(request) : respond(Problem(may));
  };
  DOVETAIL_ASSIGN_OR_RETURN(
      port->server_, net::HttpServer::Open(loop, port->options_.listen, limits,
                                           handle, port->options_.trust));
  return port;
}

// Without this, a connection that has no identity could do everything.
absl::Status HttpPort::CheckChannel(net::Channel& channel) const {
  if (options_.trust == nullptr) return absl::OkStatus();
  const std::string objection = channel.Objection(*options_.trust, absl::Now());
  if (channel.peer() != nullptr) {
    return objection.empty() ? absl::OkStatus()
                             : absl::PermissionDeniedError(objection);
  }
  if (!channel.is_tls() && objection.empty()) return absl::OkStatus();
  return absl::PermissionDeniedError(
      "this port needs https:// with an identity as the client certificate "
      "(dovetail ca issue client NAME)");
}

absl::Status HttpPort::CheckIsNoPage(const net::HttpRequest& request) const {
  // "none" is a URL that the user has typed.
  const std::string site = request.Header("sec-fetch-site");
  if (request.headers.contains("origin") || (!site.empty() && site != "none")) {
    return absl::PermissionDeniedError(
        "this port does not serve web pages; they use the web port");
  }
  // A certificate for this node does not fit a rebound name.
  if (request.channel.is_tls()) return absl::OkStatus();
  const std::string name = HostNameIn(request.Header("host"));
  const auto is_name = [&name](const std::string& allowed) {
    return absl::EqualsIgnoreCase(allowed, name);
  };
  if (IsOutsidePublicDns(name) ||
      std::ranges::any_of(options_.host_names, is_name))
    return absl::OkStatus();
  return absl::PermissionDeniedError(absl::StrCat(
      "the host name ", crdt::QuoteJson(name),
      " is refused, as a guard against DNS rebinding; add it to http_hosts"));
}

}  // namespace dovetail::http
