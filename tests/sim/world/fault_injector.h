// Does to the cluster what an event of the plan says.
#ifndef DOVETAIL_TESTS_SIM_WORLD_FAULT_INJECTOR_H_
#define DOVETAIL_TESTS_SIM_WORLD_FAULT_INJECTOR_H_

#include <cstdint>
#include <deque>

#include "tests/sim/judge/checker.h"
#include "tests/sim/workloads/foreign_node.h"
#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

class FaultInjector {
 public:
  // All references must outlive it.
  FaultInjector(const Plan& plan, Scheduler& scheduler, Driver& driver,
                Checker& checker, Workloads& workloads)
      : plan_(plan),
        scheduler_(scheduler),
        driver_(driver),
        cluster_(driver.sim()),
        checker_(checker),
        workloads_(workloads) {}

  void Inject(const PlanEvent& event);
  // Faults that repeat or have a later part do nothing more.
  void Stop() { stopped_ = true; }

 private:
  void StrikeProcess(const PlanEvent& event);
  void StopAfterPeers(const PlanEvent& event);
  void StrikeNetwork(const PlanEvent& event);
  void Split(uint64_t side, int64_t for_us);
  void CutOff(uint64_t place, const PlanEvent& event);
  void Flap(uint32_t node, uint32_t peer, int64_t period_us, int64_t until_us);
  void StrikeDisk(const PlanEvent& event);
  void DamageRow(Node& node);
  void SpoilRow(const PlanEvent& event);
  void ReplaceDisk(const PlanEvent& event);
  void StartForeignNode(const PlanEvent& event);
  void Hinder(const PlanEvent& event);
  void Operate(const PlanEvent& event);

  const Plan& plan_;
  Scheduler& scheduler_;
  Driver& driver_;
  SimCluster& cluster_;
  Checker& checker_;
  Workloads& workloads_;
  Stream chance_{plan_.seed, "faults-at-run-time"};
  bool stopped_ = false;
  std::deque<ForeignNode> foreigners_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_FAULT_INJECTOR_H_
