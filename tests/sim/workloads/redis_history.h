// A linearizability check for the Redis commands on one key, against a model of
// a single Redis server. After Wing and Gong (1993), with the memoization of
// Lowe (2017).
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_REDIS_HISTORY_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_REDIS_HISTORY_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/time/time.h"
#include "crdt/command_set.h"

namespace dovetail::sim {

// It takes one from a stock that is not empty, and otherwise answers -1.
inline constexpr char kSellScript[] =
    "if tonumber(redis.call('get', KEYS[1]) or 0) < 1 then return -1 end "
    "return redis.call('decr', KEYS[1])";

class RedisHistory {
 public:
  static constexpr size_t kCallsMax = 64;

  // Besides commands, {"cas", key, reply, value} stands for a transaction that
  // has set `value`, after a GET of the watched key gave `reply`.
  struct Call {
    crdt::Words words;
    std::optional<std::string> reply;  // nullopt: its outcome is unknown
    absl::Duration began;
    absl::Duration ended = absl::InfiniteDuration();
  };
  void Add(Call call) { calls_.push_back(std::move(call)); }

  // Whether some order agrees with the calls' times and replies. A call with an
  // unknown outcome takes effect at any time after it began, or never. A key
  // with a TTL from PEXPIRE may expire at any time.
  bool IsLinearizable() const;
  std::string ToString() const;

 private:
  struct Key {
    std::optional<std::string> text;
    std::deque<std::string> items;
    bool has_ttl = false;
    // As PEXPIREAT has set it, far ahead; empty if it may pass.
    std::string expires_at;

    bool exists() const { return text || !items.empty(); }
    // Returns the reply, or nullopt if the model cannot tell it.
    std::optional<std::string> Run(const crdt::Words& words);
    std::optional<std::string> RunOnTtl(const crdt::Words& words);
    friend auto operator<=>(const Key&, const Key&) = default;
  };
  using Visited = std::set<std::pair<uint64_t, Key>>;

  bool Search(uint64_t done, const Key& key, Visited& visited) const;

  std::vector<Call> calls_;
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_REDIS_HISTORY_H_
