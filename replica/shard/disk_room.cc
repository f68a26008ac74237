#include "replica/shard/disk_room.h"

#include "absl/strings/str_cat.h"

namespace dovetail::replica {

void DiskRoom::Refresh(absl::Duration now) {
  is_short_ =
      now < refuses_until_ || !storage_.CheckSpace(SpaceUse::kNewData).ok();
}

void DiskRoom::OnCommitFailed(const absl::Status& why, absl::Duration now) {
  constexpr absl::Duration kPause = absl::Milliseconds(100);
  if (!absl::IsResourceExhausted(why)) return;
  is_short_ = true;
  refusal_ = why;
  refuses_until_ = now + kPause;
}

absl::Status DiskRoom::Check(SpaceUse use, absl::Duration now) const {
  if (!is_short_) return absl::OkStatus();
  if (now < refuses_until_) return refusal_;
  const absl::Status room = storage_.CheckSpace(use);
  if (room.ok()) return room;
  // The Redis port recognizes a full disk by this prefix.
  return {room.code(),
          absl::StrCat("the write could not be committed: ", room.message())};
}

SpaceUse DiskRoom::AdmittedAt(NodeId node) const {
  if (node != self_) {
    const auto peer = full_peers_.find(node);
    return peer == full_peers_.end() ? SpaceUse::kNewData : peer->second;
  }
  for (const SpaceUse use : {SpaceUse::kNewData, SpaceUse::kRepair}) {
    if (!is_short_ || storage_.CheckSpace(use).ok()) return use;
  }
  return SpaceUse::kRemoval;
}

}  // namespace dovetail::replica
