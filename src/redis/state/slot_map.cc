#include "src/redis/state/slot_map.h"

#include <algorithm>
#include <map>
#include <utility>

namespace dovetail::redis {

SlotMap SlotMap::Of(
    const replica::Ring& ring, const Server& self,
    const std::function<std::optional<net::Endpoint>(replica::NodeId)>&
        endpoint_of) {
  SlotMap map;
  map.epoch = ring.epoch();
  for (const replica::RingMember& member : ring.spec().members) {
    if (member.id == self.id) continue;
    if (auto endpoint = endpoint_of(member.id)) {
      map.servers.push_back({member.id, *std::move(endpoint)});
    }
  }
  // Members have to agree, and know nothing of a node that has not joined yet.
  const bool takes_slots = ring.Find(self.id) != nullptr || map.servers.empty();
  if (takes_slots) map.servers.push_back(self);
  std::ranges::sort(map.servers, {}, &Server::id);
  const size_t takers = map.servers.size();
  if (!takes_slots) map.servers.push_back(self);
  std::map<replica::NodeId, size_t> places;
  for (const Server& server : map.servers)
    places.emplace(server.id, places.size());
  map.self = places.at(self.id);
  for (uint32_t partition = 0; partition < ring.partitions(); ++partition) {
    const auto owners =
        ring.Owners(replica::PartitionId{static_cast<uint16_t>(partition)});
    const auto first = std::ranges::find_if(
        owners, [&](replica::NodeId owner) { return places.contains(owner); });
    map.of_partition.push_back(first != owners.end() ? places.at(*first)
                                                     : partition % takers);
  }
  return map;
}

std::vector<SlotMap::Range> SlotMap::Ranges() const {
  const size_t each = kSlots / of_partition.size();
  std::vector<Range> ranges;
  for (size_t i = 0; i < of_partition.size(); ++i) {
    if (ranges.empty() || ranges.back().server != of_partition[i]) {
      ranges.push_back({i * each, 0, of_partition[i]});
    }
    ranges.back().last = (i + 1) * each - 1;
  }
  return ranges;
}

}  // namespace dovetail::redis
