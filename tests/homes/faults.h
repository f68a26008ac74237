// The world of a seed, and what goes wrong in it.
#ifndef DOVETAIL_TESTS_HOMES_FAULTS_H_
#define DOVETAIL_TESTS_HOMES_FAULTS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <utility>

#include "tests/homes/world.h"

namespace dovetail::homes {

// README.md
enum class Kind : uint8_t { kSloppy, kStrict, kCut };
inline constexpr const char* kKindNames[] = {"sloppy", "strict", "cut"};

inline Kind KindOf(uint64_t seed) { return static_cast<Kind>(seed % 3); }

// After a fault, until the cluster can take the next as the only one: summaries
// have gone round, and logs are synced.
inline constexpr absl::Duration kRecovery = absl::Seconds(4);

World::Setup DrawSetup(uint64_t seed, Kind kind);

class Faults {
 public:
  // `send_one` has a client send something just when it hurts.
  Faults(World& world, Kind kind, std::function<void()> send_one)
      : world_(world),
        kind_(kind),
        send_one_(std::move(send_one)),
        frail_(Below(world.size())) {}

  // Until the last of them is over.
  void Play();
  // Empty if there were homes whenever the cluster had had time to recover.
  const std::string& finding() const { return finding_; }

 private:
  using Undo = std::function<void()>;

  size_t Below(size_t n) { return world_.random().Below(n); }
  size_t DrawVictim();
  void ExpectHomes();
  Undo Die(size_t node);
  Undo Fill(size_t node);
  Undo Cut(size_t node, size_t peers, bool both_ways);
  Undo BeginFault();

  World& world_;
  const Kind kind_;
  const std::function<void()> send_one_;
  // The one machine that loses power where faults come at once: what two owners
  // lose together is not promised.
  const size_t frail_;
  std::string finding_;
};

}  // namespace dovetail::homes

#endif  // DOVETAIL_TESTS_HOMES_FAULTS_H_
