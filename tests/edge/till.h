// A device for unit tests: it runs, and its disk is in memory.
#ifndef DOVETAIL_TESTS_EDGE_TILL_H_
#define DOVETAIL_TESTS_EDGE_TILL_H_

#include <doctest/doctest.h>

#include <memory>
#include <string>
#include <utility>

#include "replica/store/removals.h"
#include "tests/edge/device.h"
#include "tests/replica/cluster.h"

namespace dovetail::replica {

inline constexpr uint64_t kNowMs = Cluster::kWallStartMs;

struct Till : sim::Device {
  explicit Till(uint64_t& actors)
      : Device(std::make_unique<sim::MemoryDisk>(), actors) {
    REQUIRE(Start().ok());
  }
  void Restart() {
    Stop();
    REQUIRE(Start().ok());
  }
  sim::SimDisk& medium() { return static_cast<sim::MemoryDisk&>(*disk).disk(); }

  WriteReply Do(crdt::Operation operation, uint64_t wall_ms = kNowMs) {
    const auto reply = Write({std::move(operation)}, wall_ms);
    REQUIRE_MESSAGE(reply.ok(), reply.status().ToString());
    return *reply;
  }
  // For a random operation: a removal may find nothing to remove.
  void Try(crdt::Operation operation, uint64_t wall_ms) {
    TryBatch({std::move(operation)}, wall_ms);
  }
  void TryBatch(const std::vector<crdt::Operation>& batch, uint64_t wall_ms) {
    const bool removes = IsRemoval(batch.front());
    const absl::Status status = Write(batch, wall_ms).status();
    REQUIRE_MESSAGE(
        (status.ok() || (removes && absl::IsFailedPrecondition(status))),
        status.ToString());
  }
  crdt::ReadResult Read(crdt::Type type, std::string key,
                        uint64_t wall_ms = kNowMs) {
    crdt::ReadSpec spec;
    spec.object = {"b", std::move(key), type};
    spec.want_token = true;
    auto read = mirror->Read(spec, wall_ms);
    REQUIRE(read.ok());
    return *std::move(read);
  }
  std::string Show(crdt::Type type, std::string key,
                   uint64_t wall_ms = kNowMs) {
    return crdt::ToString(Read(type, std::move(key), wall_ms).view);
  }
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_TESTS_EDGE_TILL_H_
