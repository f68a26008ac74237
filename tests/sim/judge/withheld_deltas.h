// Deltas that must not reach a node, however often they are sent.
#ifndef DOVETAIL_TESTS_SIM_JUDGE_WITHHELD_DELTAS_H_
#define DOVETAIL_TESTS_SIM_JUDGE_WITHHELD_DELTAS_H_

#include <algorithm>
#include <cstdint>
#include <optional>
#include <vector>

#include "crdt/dot.h"
#include "replica/ids.h"

namespace dovetail::sim {

class WithheldDeltas {
 public:
  // That of the first write that another node runs from `from_us` on.
  void Add(uint32_t peer, int64_t from_us) {
    all_.push_back({peer, from_us, {}, std::nullopt});
  }
  void Release() { all_.clear(); }
  bool empty() const { return all_.empty(); }

  void OnWrite(uint32_t node, replica::PartitionId partition,
               const crdt::DotRun& events, int64_t now_us) {
    for (Withheld& one : all_) {
      if (one.events || one.from_us > now_us || one.peer == node) continue;
      one.partition = partition;
      one.events = events;
    }
  }
  bool Contains(uint32_t peer, replica::PartitionId partition,
                const crdt::DotRun& events) const {
    return std::any_of(all_.begin(), all_.end(), [&](const Withheld& one) {
      return one.peer == peer && one.partition == partition &&
             one.events == events;
    });
  }

 private:
  struct Withheld {
    uint32_t peer = 0;
    int64_t from_us = 0;
    replica::PartitionId partition{};
    std::optional<crdt::DotRun> events;
  };
  std::vector<Withheld> all_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_JUDGE_WITHHELD_DELTAS_H_
