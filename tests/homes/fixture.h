// A scripted cluster whose owners the test chooses. It has no gossip.
#ifndef DOVETAIL_TESTS_HOMES_FIXTURE_H_
#define DOVETAIL_TESTS_HOMES_FIXTURE_H_

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <vector>

#include "absl/time/time.h"
#include "tests/sim/world/scripted_cluster.h"

namespace dovetail::homes {

using Owners = std::vector<std::vector<size_t>>;  // of each partition

class World : public sim::ScriptedCluster {
 public:
  struct Setup {
    uint64_t seed = 1;
    size_t nodes = 3;
    Owners owners = {{0, 1, 2}, {1, 2, 0}, {2, 0, 1}, {0, 2, 1}};
    bool strict = true;  // otherwise the database says that it is sloppy
    uint32_t w = 0;      // 0: a quorum
    // Lists and sorted sets have rows and deep trees with a few members.
    bool small_trees = false;
    absl::Duration home_back_after = replica::ShardOptions().home_back_after;
    absl::Duration timeout = replica::ShardOptions().request_timeout_default;
    // A few writers are enough for a fold, and for a wide counter.
    bool folds = false;
  };

  explicit World(const Setup& setup);
  ~World() override;

  // Nodes hear of it one by one. Requires: !moves().
  void ChangeRing(Owners owners);
  bool moves() const { return sim().placement().moves(); }
  const Owners& owners() const { return owners_; }
  // What differs between owners, or is left at others; empty if nothing.
  std::string Differences();

 private:
  void Announce(const Owners* before);
  void LookAtMove();

  Owners owners_;
  uint64_t epoch_ = 1;
  std::shared_ptr<const replica::Placement> announced_;
};

}  // namespace dovetail::homes

#endif  // DOVETAIL_TESTS_HOMES_FIXTURE_H_
