#include "src/server/services/node_console.h"

#include <spdlog/spdlog.h>

#include <utility>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "crdt/check.h"
#include "replica/dispatch.h"
#include "src/server/system/process.h"

namespace dovetail::server {
namespace {

absl::Status AuthorizeQuery(net::RpcServer& clients, const Config& config,
                            const net::HttpRequest& request,
                            console::Query& query) {
  const net::IdentityName* const who = request.channel.peer();
  // An overloaded node still has to say that it is.
  if (!std::holds_alternative<console::OverviewQuery>(query)) {
    DOVETAIL_RETURN_IF_ERROR(
        clients.Admit(*clients.ShareOf(who), {.operations = 1}));
  }
  net::Gate gate = clients.GateOf(request.channel, who);
  gate.set_recorder({});  // the query itself is counted
  absl::Status allowed;
  if (who == nullptr && !config.console_data) {
    allowed = absl::PermissionDeniedError(
        "this node shows keys and values only to clients with an identity; run "
        "`dovetail console`, or set `console_data = true` on the node");
  }
  replica::DispatchOn(
      query,
      [&](console::OverviewQuery&) {
        allowed = gate.Pass(net::AskStatus()).status();
      },
      [&](console::EdgesQuery& edges) {
        edges.with_reasons = allowed.ok() && gate.MayReadAll();
        allowed = gate.Pass(net::AskStatus()).status();
      },
      [&](console::TrafficQuery& traffic) {
        traffic.may_read = gate.ReadableKeys();
        if (!allowed.ok()) traffic.may_read = [](auto, auto) { return false; };
        allowed = gate.Pass(net::AskStatus()).status();
      },
      [&](ListBuckets& list) {
        allowed.Update(gate.Pass(BucketRequest(list)).status());
      },
      [&](replica::ListRequest& list) {
        allowed.Update(gate.Pass(net::ListCall{{}, list}).status());
      },
      [&](console::FindQuery& find) {
        // The permissions of any listing of an index.
        replica::ListRequest list{find.bucket, find.query.prefix, std::nullopt};
        list.index.emplace();
        allowed.Update(gate.Pass(net::ListCall{{}, list}).status());
      },
      [&](replica::ReadRequest& read) {
        net::ExecuteCall call;
        call.operations.emplace_back(read);
        allowed.Update(gate.Pass(std::move(call))->operations.front().status());
      });
  return allowed;
}

}  // namespace

std::unique_ptr<console::Console> OpenConsole(net::EventLoop& loop,
                                              net::Node& node,
                                              const Config& config,
                                              const Advertised& advertised) {
  if (!advertised.metrics) return nullptr;
  net::Endpoint own = node.client_endpoint();
  if (net::IsWildcard(own))
    own.host = absl::StrContains(own.host, ':') ? "::1" : "127.0.0.1";
  const bool tls_only =
      !config.identity.empty() && config.plain == net::PlainFrom::kNowhere;
  spdlog::info("console: {}://{}/", tls_only ? "https" : "http",
               net::AdvertisedAddress(ToString(*advertised.metrics),
                                      node.metrics_endpoint()));
  return std::make_unique<console::Console>(
      loop, console::Console::Options{
                {ToString(own)},
                config.identity,
                {advertised.metrics->host, advertised.client.host,
                 config.metrics_endpoint->host, HostName()},
                std::bind_front(AuthorizeQuery, std::ref(node.clients()),
                                std::cref(config))});
}

}  // namespace dovetail::server
