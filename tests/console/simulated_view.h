// The view of a healthy cluster of any size, for tests to damage.
#ifndef DOVETAIL_TESTS_CONSOLE_SIMULATED_VIEW_H_
#define DOVETAIL_TESTS_CONSOLE_SIMULATED_VIEW_H_

#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "net/client_types.h"
#include "replica/cluster/cluster_config.h"
#include "replica/ownership/copies.h"

namespace dovetail::console {

// Nodes n1, n2, ... take turns in `regions`, which have three zones each.
inline net::ClusterView SimulatedView(
    uint32_t nodes, uint32_t partitions = 16,
    const std::vector<std::string>& regions = {""}) {
  net::ClusterView view;
  view.cluster = "simulated";
  view.node = replica::NodeId{1};
  view.node_name = "n1";
  replica::RingSpec spec;
  spec.epoch = 1;
  spec.partitions = partitions;
  for (uint32_t i = 0; i < nodes; ++i) {
    net::ClusterMember& it = view.members.emplace_back();
    it.id = replica::NodeId{i + 1};
    it.name = absl::StrCat("n", i + 1);
    it.region = regions[i % regions.size()];
    it.zone = absl::StrCat("z", i / regions.size() % 3 + 1);
    it.peer_address = it.client_address = it.name + ".invalid:7101";
    it.reachable = it.in_ring = true;
    it.partitions = static_cast<uint32_t>(regions.size()) * partitions *
                    spec.replicas / nodes;
    it.load.emplace().epoch = 1;
    it.load->held = it.partitions;
    it.load->data_bytes = uint64_t{400 + i} << 30;
    net::HealthReport& health = it.health.emplace();
    health.uptime_ms = 86'400'000;
    health.disk_bytes = uint64_t{2} << 40;
    health.disk_free_bytes = health.disk_bytes - it.load->data_bytes;
    health.disk_reserve_bytes = health.memory_budget_bytes = 1 << 30;
    health.window_ms = health.writes = 10'000;
    health.reads = 40'000;
    health.p50_us = 400;
    health.p99_us = 3'000;
    spec.members.push_back(
        {.id = it.id, .zone = it.zone, .region = it.region, .name = it.name});
  }
  replica::ClusterConfig config;
  config.ring = replica::CommittedRing::Make(spec, view.node, {}).value();
  view.config = replica::EncodeClusterConfig(config);
  const auto ring = replica::ComputeShared(config.ring->ring());
  for (net::ClusterMember& it : view.members) {
    replica::CopyStates states(partitions);
    for (uint32_t p = 0; p < partitions; ++p) {
      if (ring->Owns(it.id, static_cast<replica::PartitionId>(p)))
        states[p] = replica::CopyState::kComplete;
    }
    it.health->safety.emplace().copies = replica::EncodeCopyStates(states);
  }
  return view;
}

inline void Disconnect(net::ClusterMember& member) {
  member.reachable = false;
  member.health.reset();
}

}  // namespace dovetail::console

#endif  // DOVETAIL_TESTS_CONSOLE_SIMULATED_VIEW_H_
