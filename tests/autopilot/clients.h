// Strict requests, and their invariant: a read shows every write that was
// acknowledged before it began, if their quorums overlap.
#ifndef DOVETAIL_TESTS_AUTOPILOT_CLIENTS_H_
#define DOVETAIL_TESTS_AUTOPILOT_CLIENTS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tests/autopilot/world.h"

namespace dovetail::autopilot {

class Clients {
 public:
  // What is added, and how it is read.
  enum class Kind : uint8_t { kSetElement, kListedKey, kRedisMember };
  struct Request {
    size_t node = 0;
    Kind kind = Kind::kSetElement;
    replica::Level level = replica::Level::Quorum();  // Redis has only this one
    std::string key = "k";
    replica::Quorums quorums = replica::Quorums::kStrict;
  };
  using Done = std::function<void(const absl::Status&)>;

  explicit Clients(World& world) : world_(world) {}

  // Require that the node runs. A read that misses a write is a violation.
  void Write(const Request& request, const Done& done);
  void Read(const Request& request, const Done& done);
  // The same, running the world until the reply.
  absl::Status Write(const Request& request);
  absl::Status Read(const Request& request);

  // After an operator has accepted a loss.
  void ForgetWrites() { acknowledged_.clear(); }
  uint64_t reads_checked() const { return reads_checked_; }

 private:
  struct Written {
    std::string value;
    replica::Level::Kind level;
    std::string region;
  };
  // Gets the values that a read shows.
  using OnValues =
      std::function<void(absl::StatusOr<std::vector<std::string>>)>;
  // An empty `value` reads.
  void Send(const Request& request, const std::string& value,
            const OnValues& done);
  void SendCommand(const Request& request, const std::string& value,
                   const OnValues& done);
  absl::Status Await(const std::function<void(const Done&)>& start);

  World& world_;
  std::map<std::pair<Kind, std::string>, std::vector<Written>> acknowledged_;
  uint64_t next_value_ = 0;
  uint64_t reads_checked_ = 0;
};

}  // namespace dovetail::autopilot

#endif  // DOVETAIL_TESTS_AUTOPILOT_CLIENTS_H_
