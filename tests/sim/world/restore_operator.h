// Backs up every node of a plan, and later restores these backups one after the
// other, as `dovetail backup restore` does. The last node owns nothing: it
// starts on each backup in turn, and hands it off.
#ifndef DOVETAIL_TESTS_SIM_WORLD_RESTORE_OPERATOR_H_
#define DOVETAIL_TESTS_SIM_WORLD_RESTORE_OPERATOR_H_

#include <cstdint>
#include <vector>

#include "tests/sim/disks/sim_disk.h"
#include "tests/sim/world/driver.h"

namespace dovetail::sim {

class RestoreOperator {
 public:
  explicit RestoreOperator(Driver& world) : world_(world) {}

  // Does nothing unless the plan has the option `restores`.
  void Start();
  bool done() const { return done_; }

 private:
  uint32_t spare() const { return world_.sim().size() - 1; }
  void BackUp();
  void RestoreNext();
  bool HasHandedOff();
  void SetRestoring(bool restoring);
  void Replace(uint32_t node, SimDisk disk);

  Driver& world_;
  std::vector<SimDisk> backups_;  // that are still to be restored
  bool done_ = true;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORLD_RESTORE_OPERATOR_H_
