// Three owners and a fallback node, asked with the default levels.
#ifndef DOVETAIL_TESTS_REPLICA_DEFAULT_LEVELS_H_
#define DOVETAIL_TESTS_REPLICA_DEFAULT_LEVELS_H_

#include <doctest/doctest.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "replica/features.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {

struct DefaultLevels {
  using Operations = std::vector<crdt::Operation>;

  explicit DefaultLevels(bool has_protocol_5 = true) {
    cluster.SetFlags(
        {true, true, has_protocol_5 ? FeatureSet::All() : FeatureSet()});
    Pass(2);
  }

  void Pass(int seconds) {
    for (; seconds > 0; --seconds) {
      cluster.Advance(absl::Seconds(1));
      cluster.DeliverAll();
    }
  }

  RequestId Begin(uint32_t node, Operations operations) {
    return cluster.Begin(node, std::move(operations), {});
  }

  // Meanwhile, all messages to and from the `silent` nodes are lost.
  absl::StatusOr<WriteReply> Await(RequestId id,
                                   const std::vector<uint64_t>& silent = {}) {
    while (true) {
      cluster.DeliverAll([&](const Cluster::InFlight& it) {
        return std::ranges::contains(silent, Index(it.to)) ||
               std::ranges::contains(silent, Index(it.from));
      });
      cluster.network().clear();
      if (std::optional<ClientReply> reply = cluster.Take(id)) {
        if (!reply->body.ok()) return reply->body.status();
        return std::get<WriteReply>(*reply->body);
      }
      cluster.Advance(absl::Milliseconds(10));
    }
  }
  absl::StatusOr<WriteReply> Write(uint32_t node, Operations operations,
                                   const std::vector<uint64_t>& silent = {}) {
    return Await(Begin(node, std::move(operations)), silent);
  }

  // Once all replicas agree.
  crdt::ReadResult Settled(const crdt::ObjectId& object) {
    Pass(20);
    for (const uint32_t owner : {0, 1}) {
      REQUIRE(*cluster.at(owner).DumpRows(PartitionId{0}) ==
              *cluster.at(2).DumpRows(PartitionId{0}));
    }
    crdt::ReadSpec spec;
    spec.object = object;
    return cluster.Read(2, spec).value();
  }

  Cluster cluster{OwnedByThree(), {}};
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_TESTS_REPLICA_DEFAULT_LEVELS_H_
