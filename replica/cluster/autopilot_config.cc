#include "replica/cluster/autopilot_config.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/string_view.h"
#include "crdt/check.h"
#include "replica/cluster/config_fields.h"

namespace dovetail::replica {
namespace {

absl::Status SetAutopilotTime(absl::string_view name,
                              std::optional<absl::Duration> time,
                              uint64_t& ms) {
  if (!time) return absl::OkStatus();
  if (*time < kAutopilotTimeMin || *time > kAutopilotTimeMax) {
    return absl::InvalidArgumentError(absl::StrCat(
        name, " must be from ", absl::FormatDuration(kAutopilotTimeMin), " to ",
        absl::FormatDuration(kAutopilotTimeMax), ", not ",
        absl::FormatDuration(*time)));
  }
  ms = static_cast<uint64_t>(absl::ToInt64Milliseconds(*time));
  return absl::OkStatus();
}

uint64_t ReadMilliseconds(crdt::Reader& in) {
  const uint64_t ms = in.Varint();
  if (ms > kWallMsMax) in.Fail("a time of the autopilot is out of range");
  return ms;
}

Stamp ReadRegisterStamp(crdt::Reader& in) {
  const Stamp stamp = ReadStamp(in);
  if (stamp.counter > kCounterMax) in.Fail("a stamp is out of range");
  return stamp;
}

}  // namespace

absl::Status AutopilotConfig::Set(const SetAutopilot& change,
                                  const Author& author) {
  if (change.hold && !settings_.on) {
    return absl::FailedPreconditionError(
        "the autopilot is off, so there is nothing to hold");
  }
  AutopilotSettings next = settings_;
  uint64_t hold_ms = 0;
  DOVETAIL_RETURN_IF_ERROR(
      SetAutopilotTime("steady", change.steady, next.steady_ms));
  DOVETAIL_RETURN_IF_ERROR(
      SetAutopilotTime("dead-after", change.dead_after, next.dead_after_ms));
  DOVETAIL_RETURN_IF_ERROR(SetAutopilotTime("a hold", change.hold, hold_ms));
  next.disk_max_percent =
      change.disk_max_percent.value_or(next.disk_max_percent);
  if (next.disk_max_percent < 1 || next.disk_max_percent > 100) {
    return absl::InvalidArgumentError("disk-max must be from 1 to 100 percent");
  }
  next.on = change.on;
  next.hold_until_ms =
      change.hold ? std::min(author.wall_ms + hold_ms, kWallMsMax) : 0;
  next.changed = StampAfter(next.changed, author.node, author.wall_ms);
  settings_ = next;
  return absl::OkStatus();
}

void AutopilotConfig::Mark(NodeId node, Rule rule, DiskId disk,
                           const Author& author) {
  Exclusion& entry = exclusions_[node];
  entry = {StampAfter(entry.changed, author.node, author.wall_ms), rule, disk};
  DropOldest();
}

void AutopilotConfig::Include(NodeId node, const Author& author) {
  if (exclusions_.contains(node)) Mark(node, Rule::kNone, 0, author);
}

bool AutopilotConfig::Excludes(NodeId node, DiskId disk, bool is_member) const {
  const auto found = exclusions_.find(node);
  if (found == exclusions_.end()) return false;
  const Exclusion& entry = found->second;
  return (is_member ? entry.rule == Rule::kDrained
                    : entry.rule != Rule::kNone) &&
         (entry.disk == 0 || entry.disk == disk);
}

void AutopilotConfig::DropOldest() {
  while (exclusions_.size() > kMembersMax) {
    exclusions_.erase(std::ranges::min_element(
        exclusions_, {}, [](const auto& entry) { return entry.second; }));
  }
}

void AutopilotConfig::Merge(const AutopilotConfig& theirs) {
  settings_ = std::max(settings_, theirs.settings_);
  for (const auto& [node, exclusion] : theirs.exclusions_) {
    Exclusion& mine = exclusions_[node];
    mine = std::max(mine, exclusion);
  }
  DropOldest();
}

void AutopilotConfig::AppendTo(crdt::Writer& out) const {
  AppendStamp(out, settings_.changed);
  out.Varint(settings_.on ? 1 : 0);
  out.Varint(settings_.steady_ms);
  out.Varint(settings_.dead_after_ms);
  out.Varint(settings_.disk_max_percent);
  out.Varint(settings_.hold_until_ms);
  out.Varint(exclusions_.size());
  for (const auto& [node, exclusion] : exclusions_) {
    AppendId(out, node);
    AppendStamp(out, exclusion.changed);
    out.Varint(static_cast<uint8_t>(exclusion.rule));
    out.Fixed64(exclusion.disk);
  }
}

AutopilotConfig AutopilotConfig::ReadFrom(crdt::Reader& in) {
  AutopilotConfig config;
  config.settings_ = {.changed = ReadRegisterStamp(in),
                      .on = ReadUint32(in, 1) == 1,
                      .steady_ms = ReadMilliseconds(in),
                      .dead_after_ms = ReadMilliseconds(in),
                      .disk_max_percent = ReadUint32(in, 100),
                      .hold_until_ms = ReadMilliseconds(in)};
  if (config.settings_.changed.counter == 0 &&
      config.settings_ != AutopilotSettings())
    in.Fail("autopilot settings without a stamp");
  ReadByNode(in, kMembersMax, [&](NodeId node) {
    config.exclusions_[node] = {ReadRegisterStamp(in),
                                static_cast<Rule>(ReadUint32(in, 2)),
                                in.Fixed64()};
  });
  return config;
}

}  // namespace dovetail::replica
