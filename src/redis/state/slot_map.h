// Which node clients of Redis Cluster are sent to, for each partition. Any node
// serves any key, so a map that is wrong costs a hop and no error.
#ifndef DOVETAIL_SRC_REDIS_STATE_SLOT_MAP_H_
#define DOVETAIL_SRC_REDIS_STATE_SLOT_MAP_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <vector>

#include "net/io/endpoint.h"
#include "replica/cluster/ring.h"
#include "replica/ids.h"

namespace dovetail::redis {

inline constexpr size_t kSlots = 16'384;

struct SlotMap {
  struct Server {
    replica::NodeId id{};
    net::Endpoint endpoint;
  };
  struct Range {
    size_t first = 0;  // slots
    size_t last = 0;
    size_t server = 0;
  };

  // The first owner of each partition that has an endpoint, which is its home
  // unless that has failed once; without one, any server. `endpoint_of` has
  // none for a node that is out of reach, or takes no such clients.
  static SlotMap Of(
      const replica::Ring& ring, const Server& self,
      const std::function<std::optional<net::Endpoint>(replica::NodeId)>&
          endpoint_of);

  bool IsHere(replica::PartitionId partition) const {
    return of_partition[replica::Index(partition)] == self;
  }
  // In order, and as long as they can be.
  std::vector<Range> Ranges() const;

  std::vector<Server> servers;
  size_t self = 0;
  std::vector<size_t> of_partition;
  uint64_t epoch = 0;
};

}  // namespace dovetail::redis

#endif  // DOVETAIL_SRC_REDIS_STATE_SLOT_MAP_H_
