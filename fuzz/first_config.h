// The cluster of the target cluster_config, and of its seeds.
#ifndef DOVETAIL_FUZZ_FIRST_CONFIG_H_
#define DOVETAIL_FUZZ_FIRST_CONFIG_H_

#include <cstdint>
#include <string>

#include "replica/cluster/cluster.h"

namespace dovetail::fuzz {

inline constexpr uint32_t kConfigPartitions = 4;

inline replica::RingMember MemberNumber(uint32_t number) {
  replica::RingMember member;
  member.id = replica::NodeId{number};
  member.name = std::to_string(number);
  return member;
}

// Node 1 of 4, at time 0.
inline replica::Cluster NodeOfFirstConfig() {
  replica::RingSpec spec;
  spec.partitions = kConfigPartitions;
  for (uint32_t i = 1; i <= 4; ++i) spec.members.push_back(MemberNumber(i));
  replica::ClusterConfig config;
  config.ring = *replica::FirstRing(spec, {});
  replica::MemberInfo self;
  self.id = spec.members.front().id;
  self.name = spec.members.front().name;
  return replica::Cluster({}, self, 1, 1, config, {});
}

}  // namespace dovetail::fuzz

#endif  // DOVETAIL_FUZZ_FIRST_CONFIG_H_
