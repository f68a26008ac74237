#include "replica/edge/learnt_clock.h"

#include <algorithm>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>

#include "crdt/check.h"
#include "crdt/codec.h"
#include "crdt/limits.h"

namespace dovetail::replica {
namespace {

constexpr char kContactKey[] = "et";

int64_t AsTime(uint64_t ms) {
  return static_cast<int64_t>(std::clamp<uint64_t>(ms, 1, crdt::kExpiresMsMax));
}

}  // namespace

absl::Status LearntClock::Open() {
  DOVETAIL_ASSIGN_OR_RETURN(const std::optional<std::string> kept,
                            storage_.Get(Family::kMeta, kContactKey));
  if (!kept) return absl::OkStatus();
  crdt::Reader in(*kept);
  in.ExpectVersion();
  contact_ms_ = AsTime(in.Varint());
  contact_wall_ms_ = AsTime(in.Varint());
  if (in.Finish().ok()) return absl::OkStatus();
  return absl::DataLossError("the stored time of last contact is corrupt");
}

absl::Status LearntClock::Learn(uint64_t time_ms, absl::Duration took,
                                uint64_t wall_ms) {
  if (time_ms == 0 || time_ms > crdt::kExpiresMsMax) return absl::OkStatus();
  const int64_t middle = AsTime(time_ms) + absl::ToInt64Milliseconds(took / 2);
  const auto may_be_true = [&](int64_t reading) {
    return absl::Milliseconds(std::abs(reading - middle)) <=
           took / 2 + kCloseEnough;
  };
  // A slow answer says less than a quick one has said before.
  const int64_t so_far = AsTime(TimeAt(wall_ms));
  contact_wall_ms_ = AsTime(wall_ms);
  const bool corrected = so_far != contact_wall_ms_;
  const bool stays = may_be_true(so_far) && (!corrected || took > kCloseEnough);
  contact_ms_ = stays                           ? so_far
                : may_be_true(contact_wall_ms_) ? contact_wall_ms_
                                                : middle;
  std::string kept;
  crdt::Writer out(&kept);
  out.Byte(crdt::kCodecVersion);
  out.Varint(static_cast<uint64_t>(contact_ms_));
  out.Varint(static_cast<uint64_t>(contact_wall_ms_));
  WriteBatch batch;
  batch.Put(Family::kMeta, kContactKey, std::move(kept));
  return storage_.Commit(batch, CommitMode::kWritten);
}

uint64_t LearntClock::TimeAt(uint64_t wall_ms) {
  if (contact_ms_ == 0) return wall_ms;
  const int64_t wall = AsTime(wall_ms);
  const int64_t since = wall - contact_wall_ms_;
  const int64_t since_if_right = wall - contact_ms_;
  const absl::Duration was_behind =
      absl::Milliseconds(contact_ms_ - contact_wall_ms_);
  const bool put_right = since_if_right >= 0 &&
                         (was_behind > kFarBehind || since_if_right < -since);
  if (put_right) return wall_ms;
  if (since < 0) contact_wall_ms_ = wall;
  return static_cast<uint64_t>(
      AsTime(static_cast<uint64_t>(contact_ms_ + wall - contact_wall_ms_)));
}

}  // namespace dovetail::replica
