// What clients were told, held against one Redis.
//
//   INCR     no number twice; one that is asked for after another was given is
//            greater, and a GET shows no less
//   SCARD    the same, in a transaction that adds a member. An INCR makes up
//            for one that was lost before it, and this does not
//   SET NX   one winner, whom every later GET shows
//   SPOP     no member twice, and none that was not added
//
// In a cut with sloppy quorums none of that is promised but the last. Always:
// in the end a counter has each INCR that was answered, once, and none that was
// refused.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_REDIS_JUDGE_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_REDIS_JUDGE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "crdt/command_set.h"
#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

class Judge {
 public:
  // nullopt: nobody knows what became of it.
  using Heard = std::optional<absl::StatusOr<std::string>>;

  explicit Judge(Driver& world) : world_(world) {}

  // A command is sent. Returns what its answer is to be given to.
  std::function<void(const Heard&)> Begin(const crdt::Words& words);
  // What GET answers once all is quiet.
  void LookAtCounter(const std::string& key, const std::string& answer);

 private:
  struct Counter {
    std::set<int64_t> given;
    int64_t answered = 0;
    int64_t maybe = 0;
    int64_t greatest() const { return given.empty() ? 0 : *given.rbegin(); }
  };
  // What was settled when a command was sent.
  struct Before {
    int64_t number = 0;
    std::optional<std::string> winner;
  };

  void OnAnswer(const crdt::Words& words, const Before& before,
                const std::string& answer);
  void OfOneRedis(bool holds, const std::string& what);

  Driver& world_;
  std::map<std::string, Counter> counters_;
  std::map<std::string, std::string> winners_;
  std::set<std::string> added_;
  std::set<std::string> popped_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_REDIS_JUDGE_H_
