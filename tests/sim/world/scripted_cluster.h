// The simulator's cluster for tests that script each step. Nothing happens
// except in RunFor. Set DOVETAIL_TRACE to print the trace.
#ifndef DOVETAIL_TESTS_SIM_WORLD_SCRIPTED_CLUSTER_H_
#define DOVETAIL_TESTS_SIM_WORLD_SCRIPTED_CLUSTER_H_

#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <string>
#include <utility>

#include "absl/time/time.h"
#include "tests/sim/world/driver.h"

namespace dovetail::sim {

// What a Driver needs, and so must be constructed before it.
class ScriptedParts : public Observer {
 public:
  // The first broken invariant, such as two rings of one epoch.
  const std::string& violation() const { return violation_; }

 private:
  friend class ScriptedCluster;

  ScriptedParts(Plan plan, const SimCluster::Overrides& overrides)
      : plan_(std::move(plan)),
        nodes_(plan_, time_, log_, nullptr, *this, overrides) {}
  void OnViolation(std::string what) override {
    if (violation_.empty()) violation_ = std::move(what);
  }

  const Plan plan_;
  Scheduler time_{plan_.seed};
  dovetail::sim::Trace log_{
      std::getenv("DOVETAIL_TRACE") == nullptr ? UINT64_MAX : 0};
  std::string violation_;
  SimCluster nodes_;
};

class ScriptedCluster : public ScriptedParts, public Driver {
 public:
  // No node runs yet. The plan's events are ignored.
  ScriptedCluster(Plan plan, const SimCluster::Overrides& overrides)
      : ScriptedParts(std::move(plan), overrides),
        Driver(plan_.seed, nodes_, time_, log_, *this) {}

  // Without a configuration, it waits until it reaches another node.
  void Start(size_t id) {
    if (runs(id)) return;
    disk(id).ClearFaults();
    node(id).paused_until_us = 0;
    nodes_.Start(Seat(id));
  }
  // A machine that loses power loses what was not synced, and closes no link.
  void Kill(size_t id, bool power = false) {
    nodes_.Crash(Seat(id), power ? 1000 : 0, kForeverUs);
  }
  void Stop(size_t id) { nodes_.Stop(Seat(id), kForeverUs); }
  void Pause(size_t id, absl::Duration time) {
    nodes_.Pause(Seat(id), absl::ToInt64Microseconds(time));
  }
  // As the events of the same names, but without an end.
  void Freeze(size_t id) { node(id).freezes_for_us = kForeverUs; }
  void Starve(size_t id, bool starves) {
    node(id).starved_until_us = starves ? kForeverUs : 0;
  }
  // What `from` sends is lost; after a while both close the link.
  void Break(size_t from, size_t to) {
    nodes_.CutBetween(Seat(from), Seat(to), kForeverUs);
  }
  void Mend(size_t from, size_t to) { nodes_.Mend(Seat(from), Seat(to)); }
  // Both directions.
  void SetCut(size_t a, size_t b, bool cut) {
    cut ? Break(a, b) : Mend(a, b);
    cut ? Break(b, a) : Mend(b, a);
  }

 private:
  static constexpr int64_t kForeverUs = kNever / 8;
  static uint32_t Seat(size_t id) { return static_cast<uint32_t>(id); }
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_SCRIPTED_CLUSTER_H_
