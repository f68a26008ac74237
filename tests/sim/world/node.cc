#include "tests/sim/world/node.h"

#include <algorithm>

#include "tests/sim/drawing/plan.h"
#include "tests/sim/world/sim_control.h"

namespace dovetail::sim {

absl::Status DiskDoor::Commit(const replica::WriteBatch& batch,
                              replica::CommitMode mode) {
  if (full_ && !batch.empty()) {
    return absl::ResourceExhaustedError("the disk is full");
  }
  ++calls_.commits;
  ++commits_;
  if (mode == replica::CommitMode::kSynced) ++calls_.fsyncs;
  Rows leaving;
  for (const replica::WriteBatch::Entry& entry : batch.entries()) {
    if (entry.family != replica::Family::kLog || entry.value) continue;
    auto value = Get(entry.family, entry.key);
    if (value.ok() && *value) leaving.emplace_back(entry.key, **value);
  }
  DOVETAIL_RETURN_IF_ERROR(ForwardingStorage::Commit(batch, mode));
  truncated_.insert(truncated_.end(), leaving.begin(), leaving.end());
  return absl::OkStatus();
}

Process::Process(SimDisk& disk) : storage(disk), door(storage) {}
Process::~Process() = default;

uint64_t NodeClock::WallMs(int64_t now_us) const {
  const int64_t drift_us = now_us / 1'000'000 * drift_ppm;
  const int64_t wall = kEpochMs + offset_ms + (now_us + drift_us) / 1000;
  return static_cast<uint64_t>(std::max<int64_t>(wall, 0));
}

}  // namespace dovetail::sim
