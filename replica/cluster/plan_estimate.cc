#include "replica/cluster/plan_estimate.h"

#include <algorithm>
#include <map>
#include <optional>
#include <vector>

#include "replica/measure/transfer_pace.h"

namespace dovetail::replica {
namespace {

std::optional<uint64_t> Mean(const std::vector<uint64_t>& values) {
  if (values.empty()) return std::nullopt;
  // The remainders apart, so that no sum overflows.
  uint64_t mean = 0;
  uint64_t rest = 0;
  for (const uint64_t value : values) {
    mean += value / values.size();
    rest += value % values.size();
  }
  return mean + rest / values.size();
}

// Transfers begin slowly (transfer_pace.h), and who has all says so in its next
// round of maintenance.
constexpr absl::Duration kBeginning = absl::Seconds(4);
// One node reads a row, then the other writes it, and that takes so long
// whatever the limit is (docs/benchmarks.md, "Moving data").
constexpr absl::Duration kRowTakes = absl::Microseconds(16);

// What one partition takes, or all that come to a node.
struct Cost {
  uint64_t bytes = 0;
  // As the pace counts them, to which a small row is as much as a larger one.
  uint64_t paced = 0;
  uint64_t rows = 0;
};

std::optional<Cost> Mean(const std::vector<Cost>& costs) {
  std::vector<uint64_t> bytes, paced, rows;
  for (const Cost& cost : costs) {
    bytes.push_back(cost.bytes);
    paced.push_back(cost.paced);
    rows.push_back(cost.rows);
  }
  if (costs.empty()) return std::nullopt;
  return Cost{*Mean(bytes), *Mean(paced), *Mean(rows)};
}

// What nodes said that they carry, spread over the partitions that they have.
class Costs {
 public:
  Costs(const Ring& ring, const LoadTable& loads) : ring_(ring) {
    std::map<NodeId, uint64_t> owned;
    for (uint32_t p = 0; p < ring.partitions(); ++p) {
      for (const NodeId owner : ring.Owners(static_cast<PartitionId>(p))) {
        ++owned[owner];
      }
    }
    for (const RingMember& member : ring.spec().members) {
      const LoadTable::Known* known = loads.Of(member.id);
      if (known == nullptr) continue;
      const NodeLoad& load = known->load;
      // Those in which nothing is as well: which one moves nobody asks. More,
      // while it has not let go of others.
      const uint64_t among =
          std::max<uint64_t>({1, load.held, owned[member.id]});
      // Entries first: their product could overflow.
      const uint64_t rows = std::min(load.entries / among, kRowsMax);
      const uint64_t bytes = load.data_bytes / among;
      each_[member.id] = {
          bytes, std::max(bytes, rows * TransferPace::kRowBytesMin), rows};
    }
  }

  std::optional<Cost> Of(PartitionId partition) const {
    std::vector<Cost> said;
    for (const NodeId owner : ring_.Owners(partition)) {
      const auto each = each_.find(owner);
      if (each != each_.end()) said.push_back(each->second);
    }
    return Mean(said);
  }
  std::optional<Cost> OfAny() const {
    std::vector<Cost> said;
    for (const auto& [node, each] : each_) said.push_back(each);
    return Mean(said);
  }

 private:
  static constexpr uint64_t kRowsMax = uint64_t{1} << 40;
  const Ring& ring_;
  std::map<NodeId, Cost> each_;
};

// How long the slowest takes.
std::optional<absl::Duration> TimeOf(const std::map<NodeId, Cost>& gained,
                                     const LoadTable& loads) {
  absl::Duration longest;
  for (const auto& [id, cost] : gained) {
    if (cost.paced == 0) continue;
    const LoadTable::Known* known = loads.Of(id);
    if (known == nullptr || known->load.transfer_rate_max == 0) {
      return std::nullopt;
    }
    const absl::Duration by_limit =
        absl::Seconds(static_cast<double>(cost.paced) /
                      static_cast<double>(known->load.transfer_rate_max));
    longest = std::max(
        {longest, by_limit, static_cast<double>(cost.rows) * kRowTakes});
  }
  if (longest == absl::ZeroDuration()) return std::nullopt;
  return longest + kBeginning;
}

uint64_t OwnersWanted(const Ring& ring) {
  uint64_t wanted = 0;
  for (const std::string& region : ring.regions()) {
    wanted += ring.replicas_wanted(region);
  }
  return wanted;
}

}  // namespace

PlanEstimate Estimate(const Plan& plan, const Ring& before,
                      const LoadTable& loads,
                      absl::FunctionRef<bool(NodeId)> is_there) {
  PlanEstimate estimate;
  const Costs costs(before, loads);
  const std::optional<Cost> other = costs.OfAny();
  std::map<NodeId, Cost> gained;
  const auto is_lost = [&](NodeId id) {
    return std::ranges::count(plan.gone, id) > 0;
  };
  for (const PartitionMove& move : plan.moves) {
    if (std::ranges::all_of(before.Owners(move.partition), is_lost)) continue;
    const std::optional<Cost> said = costs.Of(move.partition);
    estimate.unknown += said.has_value() ? 0 : 1;
    const Cost cost = said.value_or(other.value_or(Cost{}));
    for (const NodeId id : move.gains) {
      estimate.bytes[id].in += cost.bytes;
      gained[id].paced += cost.paced;
      gained[id].rows += cost.rows;
    }
    for (const NodeId id : move.losses) estimate.bytes[id].out += cost.bytes;
  }
  if (other) estimate.time = TimeOf(gained, loads);
  const uint64_t wanted = OwnersWanted(before);
  for (uint32_t p = 0; p < before.partitions(); ++p) {
    const auto owners = before.Owners(static_cast<PartitionId>(p));
    const auto there = std::count_if(owners.begin(), owners.end(), is_there);
    if (static_cast<uint64_t>(there) < wanted) ++estimate.below_n_meanwhile;
  }
  return estimate;
}

}  // namespace dovetail::replica
