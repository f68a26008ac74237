// The busiest keys, partitions, buckets and identities of a cluster: the sums
// of what its nodes have sampled.
#ifndef DOVETAIL_SRC_CONSOLE_TRAFFIC_H_
#define DOVETAIL_SRC_CONSOLE_TRAFFIC_H_

#include <cstddef>
#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "replica/measure/traffic_row.h"

namespace dovetail::console {

class ClusterTraffic {
 public:
  using Kind = replica::TrafficRow::Kind;

  void Add(const std::vector<replica::TrafficRow>& of_node);
  // In descending order.
  std::vector<replica::TrafficRow> Busiest(Kind kind, size_t max) const;
  // A second, of all nodes.
  double requests() const;

 private:
  std::map<std::tuple<Kind, std::string, std::string>, replica::TrafficRow>
      sums_;
  // Keys that are not shown cannot be told apart, so they are not added up.
  std::vector<replica::TrafficRow> hidden_;
};

}  // namespace dovetail::console

#endif  // DOVETAIL_SRC_CONSOLE_TRAFFIC_H_
