// A scripted cluster that can vote, on machines that the test chooses.
#ifndef DOVETAIL_TESTS_AUTOPILOT_FIXTURE_H_
#define DOVETAIL_TESTS_AUTOPILOT_FIXTURE_H_

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
#include "absl/time/time.h"
#include "tests/sim/workloads/strict_reads.h"
#include "tests/sim/world/scripted_cluster.h"

namespace dovetail::autopilot {

using sim::Machine;
using Clients = sim::StrictClients;

inline replica::NodeId IdOf(size_t node) { return replica::NodeId{node}; }
inline size_t NumberOf(replica::NodeId id) { return Index(id); }
inline std::string NameOf(size_t node) { return absl::StrCat("n", node); }

class World : public sim::ScriptedCluster {
 public:
  struct Setup {
    uint64_t seed = 1;
    std::vector<Machine> founders = std::vector<Machine>(3);
    uint32_t partitions = 1;
    uint32_t replicas = 3;
    // With none, a node has no data, and is complete soon after each ring.
    uint32_t shards = 1;
    uint64_t partition_bytes = 0;  // as reported to the autopilot
    uint64_t transfer_rate = 0;    // likewise
    bool autopilot = false;        // the founders' setting
    double gossip_scale = 0.25;    // of its default periods
    absl::Duration round_trip = absl::ZeroDuration();  // between regions
  };

  explicit World(const Setup& setup);

  // Starts a new node as with --join, and returns its number.
  size_t Add(Machine added = {});
  void SetRoundTrip(absl::Duration between_regions);
  // Kills it, and erases its disk.
  void Wipe(size_t id);
  // Kills it and reverts its database. The next start accepts the loss.
  void LoseWritesSince(size_t id, sim::SimDisk image);

 private:
  absl::Duration round_trip_;
  size_t added_ = 0;
};

}  // namespace dovetail::autopilot

#endif  // DOVETAIL_TESTS_AUTOPILOT_FIXTURE_H_
