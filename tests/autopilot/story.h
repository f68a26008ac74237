// A world that a test scripts step by step.
#ifndef DOVETAIL_TESTS_AUTOPILOT_STORY_H_
#define DOVETAIL_TESTS_AUTOPILOT_STORY_H_

#include <doctest/doctest.h>

#include <cstddef>
#include <cstdint>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/match.h"
#include "absl/time/time.h"
#include "tests/autopilot/fixture.h"
#include "tests/sim/workloads/strict_reads.h"

namespace dovetail::autopilot {

using Nodes = std::set<size_t>;

class Story : public World {
 public:
  explicit Story(const Setup& setup, bool awaits_vote = true) : World(setup) {
    awaits_vote ? Settle(2) : RunFor(absl::Seconds(3));
  }
  ~Story() override { CHECK(violation() == ""); }

  absl::Status Set(const replica::SetAutopilot& change) {
    return Do(FirstRunning(), [&](auto& its, auto now) {
      return its.voting().Set(change, now);
    });
  }
  absl::Status DrainNode(size_t node) {
    return Do(FirstRunning(), [&](auto& its, auto now) {
      return its.voting().Drain(NameOf(node), now);
    });
  }
  absl::Status Stage(size_t at, const replica::NamedChange& change) {
    return Do(at,
              [&](auto& its, auto now) { return its.StageNamed(change, now); });
  }
  absl::Status StageJoin(size_t node) {
    return Do(FirstRunning(), [&](auto& its, auto now) {
      return its.StageJoins({NameOf(node)}, now).status();
    });
  }
  absl::Status Commit(size_t at,
                      replica::CommitRule rule = replica::CommitRule::kSafe) {
    absl::Status status =
        Do(at, [&](auto& its, auto now) { return its.Commit(0, now, rule); });
    RunFor(absl::Milliseconds(100));
    return status;
  }
  // Stages weights such that exactly `owners` may own anything.
  void StageOwners(size_t at, const Nodes& owners) {
    for (const size_t node : Members()) {
      if (cluster(at).config().staged.Effective().contains(IdOf(node)))
        continue;
      REQUIRE(
          Do(at, [&](auto& its, auto now) {
            return its.Stage(
                replica::SetWeight(IdOf(node), owners.contains(node) ? 100 : 0),
                now);
          }).ok());
    }
  }
  void MoveTo(size_t at, const Nodes& owners) {
    StageOwners(at, owners);
    REQUIRE(Commit(at) == absl::OkStatus());
  }
  void Settle(uint64_t epoch, absl::Duration limit = absl::Minutes(3)) {
    const bool settled =
        RunUntil([&] { return ring().epoch() >= epoch && IsSettled(); }, limit);
    REQUIRE_MESSAGE(settled, status().waiting);
    RunFor(absl::Seconds(2));
  }
  // Shards exchange messages only within a group; gossip and votes go on.
  void SplitData(const Nodes& group) {
    sim().drops = [group](size_t from, size_t to, const replica::Message&) {
      return group.contains(from) != group.contains(to);
    };
  }

  Nodes Members() const {
    Nodes members;
    for (const auto& member : ring().ring().members)
      members.insert(NumberOf(member.id));
    return members;
  }
  bool IsComplete(size_t node) { return shard(node).stats().incomplete == 0; }
  const replica::AutopilotStatus& status() const {
    return cluster(FirstRunning()).voting().status();
  }

  Clients clients{*this};

 private:
  size_t FirstRunning() const {
    size_t node = 0;
    while (!runs(node)) ++node;
    return node;
  }
};

// The first `owners` of them have a weight; the others only vote.
inline std::vector<Machine> Machines(size_t count, size_t owners = SIZE_MAX) {
  std::vector<Machine> machines(count);
  for (size_t i = owners; i < count; ++i) machines[i].weight = 0;
  return machines;
}

// One for each letter, which names its region.
inline std::vector<Machine> InRegions(const std::string& letters) {
  std::vector<Machine> machines;
  for (const char letter : letters) machines.push_back({.region = {letter}});
  return machines;
}

inline bool Mentions(const absl::Status& error, const char* text) {
  return absl::StrContains(error.message(), text);
}

}  // namespace dovetail::autopilot

#endif  // DOVETAIL_TESTS_AUTOPILOT_STORY_H_
