// What the tests of expiry share.
#ifndef DOVETAIL_TESTS_REPLICA_EXPIRING_H_
#define DOVETAIL_TESTS_REPLICA_EXPIRING_H_

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>

#include "tests/replica/cluster.h"

namespace dovetail::replica::expiring {

inline crdt::Operation ExpireIn(crdt::Type type, std::string key,
                                absl::Duration in) {
  crdt::Operation operation = Op(type, crdt::Verb::kExpireIn, std::move(key));
  operation.amount = absl::ToInt64Milliseconds(in);
  return operation;
}
inline crdt::Operation Persist(crdt::Type type, std::string key) {
  return Op(type, crdt::Verb::kPersist, std::move(key));
}

inline crdt::ReadResult ReadSet(Cluster& cluster, uint32_t node,
                                std::string key) {
  crdt::ReadSpec spec;
  spec.object = {"b", std::move(key), crdt::Type::kSet};
  auto result = cluster.Read(node, spec);
  REQUIRE_MESSAGE(result.ok(), result.status().ToString());
  return *std::move(result);
}

// Writes at `node` and lets everybody have it, the clocks too.
inline void WriteEverywhere(Cluster& cluster, uint32_t node,
                            crdt::Operation operation) {
  REQUIRE(cluster.Write(node, std::move(operation)).ok());
  cluster.DeliverAll();
}
inline void WriteExpiring(Cluster& cluster, std::string key,
                          absl::Duration in) {
  WriteEverywhere(cluster, 0, AddTo(key, {"x", "y"}));
  WriteEverywhere(cluster, 0, ExpireIn(crdt::Type::kSet, key, in));
}

// Time with timers and messages, in steps of a second.
inline void Pass(Cluster& cluster, int seconds) {
  for (int i = 0; i < seconds; ++i) {
    cluster.Advance(absl::Seconds(1));
    cluster.DeliverAll();
  }
}

inline uint64_t Removed(Cluster& cluster) {
  uint64_t removed = 0;
  for (uint32_t node = 0; node < cluster.size(); ++node) {
    removed += cluster.at(node).stats().expired_removed;
  }
  return removed;
}

inline uint64_t RowsAt(Cluster& cluster, uint32_t node) {
  uint64_t rows = 0;
  for (const PartitionDigest& digest : cluster.at(node).Digests()) {
    rows += digest.row_entries;
  }
  return rows;
}

inline size_t ExpiryEntries(Cluster& cluster, uint32_t node) {
  size_t entries = 0;
  for (const auto& [key, value] : cluster.disk(node).keys(Family::kMeta)) {
    entries += key.starts_with('p') && key[3] == 'E' ? 1 : 0;
  }
  return entries;
}

}  // namespace dovetail::replica::expiring

#endif  // DOVETAIL_TESTS_REPLICA_EXPIRING_H_
