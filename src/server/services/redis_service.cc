#include "src/server/services/redis_service.h"

#include <spdlog/spdlog.h>

#include <string>
#include <utility>
#include <vector>

#include "crdt/check.h"
#include "replica/hash.h"
#include "src/server/system/log_output.h"
#include "src/server/system/memory.h"

namespace dovetail::server {
namespace {

redis::ParcelSweep::Ways WaysOf(net::EventLoop& loop, net::CommandPort& port) {
  constexpr uint64_t kNoClient = 0;
  return {[&port] { return port.is_enabled(); },
          [&port](const std::string& key) { return port.PartitionOf(key); },
          [&port](net::CommandPort::Run run) {
            std::vector<net::CommandPort::Run> one;
            one.push_back(std::move(run));
            port.Submit(std::move(one), kNoClient);
          },
          [&port](auto call, auto done) {
            port.List(std::move(call), kNoClient, std::move(done));
          },
          [&loop](absl::Duration pause, std::function<void()> task) {
            loop.After(pause, std::move(task));
          },
          [](const std::string& line) { spdlog::info("{}", line); }};
}

}  // namespace

absl::StatusOr<RedisService> OpenRedisService(net::EventLoop& loop,
                                              net::Node& node,
                                              replica::Storage& storage,
                                              const Config& config,
                                              redis::DoorOptions options) {
  RedisService service;
  service.sweep = redis::ParcelSweep::Start(WaysOf(loop, node.commands()));
  if (!config.redis_endpoint) return service;
  options.listen = *config.redis_endpoint;
  options.cluster_listen = config.redis_cluster_endpoint;
  options.password_file = config.redis_password_file;
  if (config.redis_password_file.empty())
    options.local_group = config.local_group;
  options.cluster = config.cluster;
  options.node = replica::NodeIdOf(config.cluster, config.node);
  options.warn = [](absl::string_view line) {
    LogLine(spdlog::level::warn, line);
  };
  options.memory_used = MemoryInUse;
  options.storage = &storage;
  options.may_flush = config.redis_flush;
  options.receipts = config.redis_receipts;
  DOVETAIL_ASSIGN_OR_RETURN(service.door,
                            redis::Door::Open(loop, node, std::move(options)));
  spdlog::info("listening for Redis clients on {}",
               ToString(service.door->endpoint()));
  if (config.redis_cluster_endpoint) {
    spdlog::info("listening for Redis Cluster clients on {}",
                 ToString(*config.redis_cluster_endpoint));
  }
  return service;
}

}  // namespace dovetail::server
