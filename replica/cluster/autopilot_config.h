// The autopilot's part of the cluster configuration: last-writer-wins registers
// for its settings and for each node that must not be a member.
#ifndef DOVETAIL_REPLICA_CLUSTER_AUTOPILOT_CONFIG_H_
#define DOVETAIL_REPLICA_CLUSTER_AUTOPILOT_CONFIG_H_

#include <compare>
#include <cstdint>
#include <map>
#include <optional>
#include <string>

#include "absl/status/status.h"
#include "absl/time/time.h"
#include "crdt/codec.h"
#include "replica/cluster/stamp.h"
#include "replica/cluster/voted_ring.h"

namespace dovetail::replica {

inline constexpr absl::Duration kAutopilotTimeMin = absl::Seconds(1);
inline constexpr absl::Duration kAutopilotTimeMax = absl::Hours(24 * 365);

struct AutopilotSettings {
  Stamp changed;  // counter 0: the autopilot has never been on
  bool on = false;
  uint64_t steady_ms = 60'000;
  uint64_t dead_after_ms = 1'800'000;
  uint32_t disk_max_percent = 80;
  uint64_t hold_until_ms = 0;  // wall clock

  absl::Duration steady() const { return absl::Milliseconds(steady_ms); }
  absl::Duration dead_after() const {
    return absl::Milliseconds(dead_after_ms);
  }
  friend auto operator<=>(const AutopilotSettings&,
                          const AutopilotSettings&) = default;
};

// An operator's command. What is absent stays as it is.
struct SetAutopilot {
  bool on = true;
  std::optional<absl::Duration> steady = std::nullopt;
  std::optional<absl::Duration> dead_after = std::nullopt;
  std::optional<uint32_t> disk_max_percent = std::nullopt;
  std::optional<absl::Duration> hold = std::nullopt;  // absent: a hold ends
  friend bool operator==(const SetAutopilot&, const SetAutopilot&) = default;
};

// What the autopilot of one node is doing.
struct AutopilotStatus {
  std::string state = "off";  // or "on", "held"
  std::string next;           // the change that it is about to propose
  std::string reason;         // one word, for metrics; empty: it is not waiting
  std::string waiting;        // the same for people
  friend bool operator==(const AutopilotStatus&,
                         const AutopilotStatus&) = default;
};

class AutopilotConfig {
 public:
  // Who makes a change, and when.
  struct Author {
    NodeId node{};
    uint64_t wall_ms = 0;
  };

  const AutopilotSettings& settings() const { return settings_; }
  // Errors: InvalidArgument, FailedPrecondition; nothing has changed.
  absl::Status Set(const SetAutopilot& change, const Author& author);

  // An excluded node does not join; Drain also makes a member leave. The same
  // name on another disk is a new node. Only the latest kMembersMax entries are
  // kept.
  void Exclude(NodeId node, DiskId disk, const Author& author) {
    Mark(node, Rule::kExcluded, disk, author);
  }
  void Drain(NodeId node, DiskId disk, const Author& author) {
    Mark(node, Rule::kDrained, disk, author);
  }
  void Include(NodeId node, const Author& author);
  bool Excludes(NodeId node, DiskId disk, bool is_member) const;

  void Merge(const AutopilotConfig& theirs);
  bool unused() const { return *this == AutopilotConfig(); }

  // Grammar: docs/formats.md, "Cluster configuration".
  void AppendTo(crdt::Writer& out) const;
  static AutopilotConfig ReadFrom(crdt::Reader& in);

  friend bool operator==(const AutopilotConfig&,
                         const AutopilotConfig&) = default;

 private:
  enum class Rule : uint8_t { kNone, kDrained, kExcluded };
  struct Exclusion {
    Stamp changed;
    Rule rule = Rule::kNone;
    DiskId disk = 0;  // 0: any
    friend auto operator<=>(const Exclusion&, const Exclusion&) = default;
  };
  void Mark(NodeId node, Rule rule, DiskId disk, const Author& author);
  void DropOldest();

  AutopilotSettings settings_;
  std::map<NodeId, Exclusion> exclusions_;
};

}  // namespace dovetail::replica

#endif  // DOVETAIL_REPLICA_CLUSTER_AUTOPILOT_CONFIG_H_
