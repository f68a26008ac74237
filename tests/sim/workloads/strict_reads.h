// Strict requests, and their invariant: a read shows every write that was
// acknowledged before it began, if their quorums overlap.
#ifndef DOVETAIL_TESTS_SIM_WORKLOADS_STRICT_READS_H_
#define DOVETAIL_TESTS_SIM_WORKLOADS_STRICT_READS_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "tests/sim/workloads/workload.h"

namespace dovetail::sim {

class StrictClients {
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

  explicit StrictClients(Driver& world) : world_(world) {}

  // Require that the node runs. A read that misses a write is a violation.
  void Write(const Request& request, const Done& done);
  void Read(const Request& request, const Done& done);
  // The same, running the world until the reply.
  absl::Status Write(const Request& request);
  absl::Status Read(const Request& request);

  // After an operator has accepted a loss.
  void ForgetWrites() {
    acknowledged_.clear();
    ++forgotten_;
  }
  // Asked when a read misses a write.
  std::function<bool()> is_excused = [] { return false; };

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

  Driver& world_;
  std::map<std::pair<Kind, std::string>, std::vector<Written>> acknowledged_;
  uint64_t next_value_ = 0;
  uint64_t forgotten_ = 0;  // calls of ForgetWrites
};

// Random requests of that kind, from when all nodes use a voted ring. After a
// forced commit it starts over.
class StrictReads final : public Workload {
 public:
  explicit StrictReads(Driver& world);
  void SendOne(size_t node) override;
  void Finish() override;

 private:
  static constexpr size_t kKeys = 3;
  bool IsPromised() const;
  size_t KindsInUse() const;

  Driver& world_;
  StrictClients clients_{world_};
  std::optional<uint64_t> unsafe_rings_;  // when it last started
};

}  // namespace dovetail::sim

#endif  // DOVETAIL_TESTS_SIM_WORKLOADS_STRICT_READS_H_
