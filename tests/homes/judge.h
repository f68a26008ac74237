// What clients were told, held against one Redis.
//
//   INCR     no number twice; one that is asked for after another was given is
//            greater, and a GET shows no less
//   SCARD    the same, in a transaction that adds a member. An INCR makes up
//   for
//            one that was lost before it, and this does not
//   SET NX   one winner, whom every later GET shows
//   SPOP     no member twice, and none that was not added
//
// In a cut with sloppy quorums none of that is promised but the last. Always:
// in the end a counter has each INCR that was answered, once, and none that was
// refused.
#ifndef DOVETAIL_TESTS_HOMES_JUDGE_H_
#define DOVETAIL_TESTS_HOMES_JUDGE_H_

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "absl/status/statusor.h"
#include "crdt/command_set.h"

namespace dovetail::homes {

class Judge {
 public:
  // nullopt: nobody knows what became of it.
  using Heard = std::optional<absl::StatusOr<std::string>>;

  explicit Judge(bool as_one_redis) : as_one_redis_(as_one_redis) {}

  // A command is sent. Returns what its answer is to be given to.
  std::function<void(const Heard&)> Begin(const crdt::Words& words);
  // What GET answers once all is quiet.
  void LookAtCounter(const std::string& key, const std::string& answer);

  void Fail(const std::string& what);
  // The first; empty if there is none.
  const std::string& finding() const { return finding_; }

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

  const bool as_one_redis_;
  std::map<std::string, Counter> counters_;
  std::map<std::string, std::string> winners_;
  std::set<std::string> added_;
  std::set<std::string> popped_;
  std::string finding_;
};

}  // namespace dovetail::homes

#endif  // DOVETAIL_TESTS_HOMES_JUDGE_H_
