// What a node runs for clients of Redis: the door, if it has one, and in any
// case the sweep of parcels, since it may own what others were moving.
#ifndef DOVETAIL_SRC_SERVER_SERVICES_REDIS_SERVICE_H_
#define DOVETAIL_SRC_SERVER_SERVICES_REDIS_SERVICE_H_

#include <memory>

#include "absl/status/statusor.h"
#include "net/io/event_loop.h"
#include "net/node.h"
#include "src/redis/door.h"
#include "src/redis/multistep/parcel_sweep.h"
#include "src/server/settings/config.h"

namespace dovetail::server {

// It has to go before the node is stopped.
struct RedisService {
  std::unique_ptr<redis::Door> door;  // null: it takes no such clients
  std::shared_ptr<redis::ParcelSweep> sweep;
};

// `options` has what the configuration does not say. Errors: of Door::Open.
absl::StatusOr<RedisService> OpenRedisService(net::EventLoop& loop,
                                              net::Node& node,
                                              replica::Storage& storage,
                                              const Config& config,
                                              redis::DoorOptions options);

}  // namespace dovetail::server

#endif  // DOVETAIL_SRC_SERVER_SERVICES_REDIS_SERVICE_H_
