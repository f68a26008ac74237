#include "src/server/system/ports.h"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <optional>
#include <system_error>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "net/io/event_loop.h"
#include "net/io/socket.h"
#include "net/rpc/rpc_server.h"
#include "src/server/data/node_file.h"
#include "src/web/web_port.h"

namespace dovetail::server {
namespace {

// Opening the database reports a directory that cannot be read.
uint64_t CountDataFiles(const std::filesystem::path& data_dir) {
  uint64_t count = 0;
  std::error_code error;
  for (std::filesystem::directory_iterator file(
           data_dir / std::string(kDatabaseDirectory), error);
       !error && file != end(file); file.increment(error)) {
    const auto extension = file->path().extension();
    if (extension == ".sst" || extension == ".blob") ++count;
  }
  return count;
}

}  // namespace

absl::Status CheckPorts(const Config& config) {
  const std::pair<const char*, std::optional<net::Endpoint>> ports[] = {
      {"", config.client_endpoint},
      {"", config.peer_endpoint},
      {"metrics_listen: ", config.metrics_endpoint},
      {"http_listen: ", config.http_endpoint},
      {"web_listen: ", config.web_endpoint},
      {"redis_listen: ", config.redis_endpoint},
      {"redis_cluster_listen: ", config.redis_cluster_endpoint}};
  net::EventLoop loop;
  // Open together: two of them may be the same.
  std::vector<std::unique_ptr<net::Listener>> open;
  for (const auto& [setting, endpoint] : ports) {
    if (!endpoint) continue;
    auto listener = net::Listener::Open(loop, *endpoint, [](net::Socket) {});
    if (!listener.ok()) {
      return {listener.status().code(),
              absl::StrCat(setting, listener.status().message())};
    }
    open.push_back(*std::move(listener));
  }
  return absl::OkStatus();
}

DescriptorShares ShareOutDescriptors(const Config& config) {
  const uint64_t descriptors = RaiseDescriptorLimit();
  const size_t wanted = net::RpcServerOptions().connections_max;
  const size_t ports =
      1 + (config.redis_endpoint ? 1 : 0) + (config.http_endpoint ? 1 : 0);
  const uint64_t files = CountDataFiles(config.data_dir);
  const size_t for_web =
      config.web_endpoint ? config.web_connections_max + web::kWebHandshakesMax
                          : 0;
  DescriptorShares shares =
      ShareDescriptors(descriptors, ports * wanted + for_web, files);
  // If the connections of end users do not fit, they get three quarters.
  constexpr size_t kOtherClientsMin = 500;
  const size_t all = shares.client_connections;
  const size_t web =
      for_web + kOtherClientsMin <= all
          ? for_web
          : std::min(for_web, all - std::min(ports * wanted, all / 4));
  shares.client_connections = (all - web) / ports;
  shares.user_connections = web - std::min(web::kWebHandshakesMax, web / 2);
  if (web < for_web) {
    spdlog::warn(
        "accepting at most {} end users at once, not {}: this process may open "
        "only {} files (ulimit -Hn)",
        shares.user_connections, config.web_connections_max, descriptors);
  } else {
    shares.user_connections = config.web_connections_max;
  }
  if (shares.client_connections < wanted) {
    spdlog::warn(
        "accepting at most {} clients at once, not {}: this process may open "
        "only {} files (ulimit -Hn)",
        shares.client_connections, wanted, descriptors);
  }
  return shares;
}

}  // namespace dovetail::server
