// Each node misses a different addition to a wide counter, so that no replica
// has the right total, and a quorum read has to join their entries.
#include <cstdint>
#include <string>

#include "absl/strings/str_cat.h"
#include "tests/sim/drawing/draw.h"

namespace dovetail::sim {

void DrawDivergence(Plan& plan) {
  Stream chance(plan.seed, "divergence");
  const auto nodes = static_cast<uint32_t>(plan.options.nodes);
  if (nodes < 2 || chance.Half()) return;
  int64_t at = chance.Between(plan.options.duration_us / 4,
                              plan.options.duration_us * 3 / 4);
  const auto submit = [&](uint32_t node, const std::string& sentence) {
    at += chance.LogBetween(10 * kMs, 200 * kMs);
    AddOperation(plan, node, at, sentence,
                 WayOf(WayLevel::kQuorum) + kWayForward, 2 * kS);
  };
  int64_t id = 1'000'000;  // above those of other operations
  // No sum of other additions can make up for one of these.
  const auto add = [&](uint32_t node) {
    submit(node, absl::StrCat("op=", id++, " counter add exact 100000 w=1"));
  };
  for (int64_t i = 0; i <= plan.options.narrow_entries_max; ++i)
    add(chance.Below32(nodes));
  for (uint32_t misses = 0; misses < nodes; ++misses) {
    add((misses + 1) % nodes);
    AddFault(plan, EventKind::kWithhold, misses, misses, 0, 0);
    plan.events.back().value = at;
  }
  for (uint32_t i = 0; i < 3 * nodes; ++i) {
    submit(i % nodes, "counter read exact r=1");
    if (chance.OneIn(3)) add(chance.Below32(nodes));
  }
}

}  // namespace dovetail::sim
