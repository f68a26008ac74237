#include "replica/partition/partition_state.h"

#include <cstddef>

#include "absl/strings/str_cat.h"
#include "crdt/hooks.h"

namespace dovetail::replica {

Condition PartitionState::condition() const {
  if (emptying_) return Condition::kEmptying;
  if (quarantined_) return Condition::kQuarantined;
  if (progress_.mending) return Condition::kMending;
  return progress_.filling ? Condition::kFilling : Condition::kServing;
}

bool PartitionState::May(Use use) const {
  // By condition: kHold, kMint, kRead.
  static constexpr bool kAllowed[][3] = {
      {true, true, true},     // kServing
      {true, true, false},    // kFilling
      {true, false, false},   // kMending
      {false, false, false},  // kQuarantined
      {false, false, false},  // kEmptying
  };
  const Condition now = condition();
  return kAllowed[static_cast<size_t>(now)][static_cast<size_t>(use)] ||
         (use == Use::kRead && now < Condition::kQuarantined &&
          DOVETAIL_MUTANT("ranges: reads while it is being filled"));
}

absl::Status PartitionState::Allows(Use use) const {
  if (May(use)) return absl::OkStatus();
  const Condition now = condition();
  DOVETAIL_MARK_IF("mend: a write has to go elsewhere",
                   use == Use::kMint && now == Condition::kMending);
  DOVETAIL_MARK_IF("read: while it is being filled",
                   use == Use::kRead && now < Condition::kQuarantined);
  return Refusal(use, now);
}

absl::Status PartitionState::Refusal(Use use, Condition now) const {
  const std::string name = absl::StrCat("partition ", Index(id_));
  if (now == Condition::kEmptying) {
    return absl::UnavailableError(
        absl::StrCat(name,
                     " was handed off to its owners and is being removed from "
                     "this node; try again"));
  }
  if (now == Condition::kQuarantined) {
    return absl::DataLossError(absl::StrCat(
        name, " is quarantined on this node: ", quarantine_reason_));
  }
  if (use == Use::kRead) {
    return absl::UnavailableError(absl::StrCat(
        name, " is still bootstrapping on this node; try another owner"));
  }
  return absl::UnavailableError(
      absl::StrCat(name,
                   " is being repaired on this node after data corruption; "
                   "write to another owner"));
}

void PartitionState::Quarantine(const absl::Status& why, bool mendable) {
  if (quarantined_) return;
  DOVETAIL_MARK("partition: quarantined");
  quarantined_ = true;
  BeginLook();
  ++quarantines_;
  mendable_ = mendable;
  quarantine_reason_ = std::string(why.message());
}

}  // namespace dovetail::replica
