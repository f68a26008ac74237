#include "src/console/traffic.h"

#include <algorithm>
#include <functional>

namespace dovetail::console {

using replica::TrafficRow;

void ClusterTraffic::Add(const std::vector<TrafficRow>& of_node) {
  for (const TrafficRow& row : of_node) {
    if (row.kind == Kind::kKey && row.key.empty()) {
      hidden_.push_back(row);
      continue;
    }
    const auto [sum, is_new] =
        sums_.try_emplace({row.kind, row.name, row.key}, row);
    if (is_new) continue;
    sum->second.reads += row.reads;
    sum->second.writes += row.writes;
  }
}

std::vector<TrafficRow> ClusterTraffic::Busiest(Kind kind, size_t max) const {
  std::vector<TrafficRow> rows =
      kind == Kind::kKey ? hidden_ : std::vector<TrafficRow>();
  for (const auto& [name, row] : sums_) {
    if (row.kind == kind) rows.push_back(row);
  }
  std::ranges::stable_sort(rows, std::greater(), &TrafficRow::requests);
  rows.resize(std::min(rows.size(), max));
  return rows;
}

double ClusterTraffic::requests() const {
  // Of buckets and identities, one is hardly ever cut off.
  std::map<Kind, double> totals;
  for (const auto& [name, row] : sums_) totals[row.kind] += row.requests();
  return std::max(totals[Kind::kBucket], totals[Kind::kIdentity]);
}

}  // namespace dovetail::console
